#include <coracle/raft/service/demo/demo_page.h>

#include <spdlog/fmt/fmt.h>

#include <cstdlib>
#include <memory>
#include <utility>

#include <coracle/raft/service/page/page.h>
#include <coracle/runtime/completion.h>
#include <coracle/runtime/core/back_end.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/process.h>
#include <coracle/runtime/random.h>

namespace coracle::raft::service_detail {
namespace {

constexpr std::size_t kCommandMax = std::size_t{64} << 10;

std::string make_token() {
  return fmt::format("{:016x}", Loop::current().back_end().secret_seed(rng()));
}

// Compares without telling by its duration how much was right.
bool are_equal(std::string_view one, std::string_view other) {
  if (one.size() != other.size()) return false;
  unsigned char difference = 0;
  for (std::size_t at = 0; at < one.size(); ++at) {
    difference |= static_cast<unsigned char>(one[at] ^ other[at]);
  }
  return difference == 0;
}

}  // namespace

DemoPage::DemoPage(LiveView& view, TaskGroup& group, Execute execute)
    : group_(group),
      execute_(std::move(execute)),
      token_(make_token()),
      listener_(net::TcpListener::listen(ports_.take())) {
  view.add_to(server_, [this](const net::HttpRequest& request) { check_host(request); });
  server_.get("/lessons/{file}", [this](net::HttpRequest& request) {
    check_host(request);
    const std::optional<std::string> page = lesson_page(request.parameter("file"));
    if (!page) throw net::HttpError(404, "there is no such lesson");
    return net::HttpResponse(*page).set_header("Content-Type", "text/html; charset=utf-8");
  });
  server_.post("/command", [this](net::HttpRequest& request) { return carry_out(request); });
}

std::string DemoPage::link() const {
  return fmt::format("http://{}/#token={}", listener_.local_address().to_string(), token_);
}

Task<> DemoPage::serve() { return server_.serve(listener_); }

// A page of another site can have its own host name point to this machine (DNS rebinding). Its
// requests then reach this server, but still name that host.
void DemoPage::check_host(const net::HttpRequest& request) const {
  const std::string port = ":" + std::to_string(listener_.local_address().port());
  const std::string_view host = request.header("Host").value_or("");
  if (host == "127.0.0.1" + port || host == "localhost" + port) return;
  throw net::HttpError(403, "open the link that the demo has printed");
}

void DemoPage::check_sender(const net::HttpRequest& request) const {
  check_host(request);
  const std::string_view host = request.header("Host").value_or("");
  const std::string own = "http://" + std::string(host);
  if (request.header("Origin").value_or(own) != own) {
    throw net::HttpError(403, "commands are accepted only from the demo's own page");
  }
  if (!are_equal(request.header("Authorization").value_or(""), "Bearer " + token_)) {
    throw net::HttpError(401, "open the link that the demo has printed: it contains a token");
  }
}

Task<net::HttpResponse> DemoPage::carry_out(net::HttpRequest& request) {
  check_sender(request);
  std::string command = co_await request.body();
  if (command.size() > kCommandMax) throw net::HttpError(413, "the command is too long");
  const auto done = std::make_shared<Completion<std::string>>();
  group_.spawn(
      "command",
      [](const DemoPage* page, std::string line,
         std::shared_ptr<Completion<std::string>> answered) -> Task<> {
        std::string answer = co_await page->execute_(std::move(line));
        answered->complete(std::move(answer));
      },
      this, std::move(command), done);
  std::string answer = co_await done->wait();
  co_return answer;
}

namespace {

Task<> run_browser(std::string link) {
  ProcessOptions options("xdg-open", {link});
  options.input = options.output = options.error = ChildStream::null;
  options.own_group = true;
  try {
    Process browser = Process::spawn(options);
    co_await browser.wait();
  } catch (const Error&) {  // NOLINT(bugprone-empty-catch): the link is on the terminal, too
  }
}

}  // namespace

void open_in_browser(const std::string& link, TaskGroup& group) {
  const bool has_desktop =
      std::getenv("DISPLAY") != nullptr || std::getenv("WAYLAND_DISPLAY") != nullptr;
  if (has_desktop) group.spawn("browser", run_browser, link);
}

}  // namespace coracle::raft::service_detail
