// The clients of a simulated service that use HTTP (docs/reference/service-api.md).
#include <spdlog/fmt/fmt.h>
#include <xxhash.h>

#include <algorithm>

#include <coracle/net/json.h>
#include <coracle/raft/service/sim/crash_report.h>
#include <coracle/raft/service/sim/report.h>
#include <coracle/raft/service/sim/service_clients.h>
#include <coracle/raft/service_server.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/timeout.h>

namespace coracle::raft::service_detail {
namespace {

using namespace std::chrono_literals;

constexpr std::string_view kSeal = "Simulation-Seal";
constexpr std::string_view kCaller = "Simulation-Caller";
constexpr Duration kHttpPatience = 10s;  // for all attempts
constexpr Duration kHttpPause = 50ms;    // between them

struct ErrorBody {
  std::string error;
  std::string message;
};
CORACLE_FIELDS(ErrorBody, error, message)

Refused refusal_in(const net::HttpResponse& response) try {
  const auto body = net::parse_json<ErrorBody>(response.body(), net::UnknownFields::skip);
  return Refused(body.error, body.message, response.status());
} catch (const net::JsonError&) {
  return Refused("", "", response.status());
}

std::string seal_of(const net::HttpResponse& response) {
  return fmt::format("{} {:016x}", response.status(),
                     XXH3_64bits(response.body().data(), response.body().size()));
}

// Returns    nothing if a fault has prevented an answer.
Task<std::optional<net::HttpResponse>> attempt(net::HttpClient& client,
                                               net::HttpClientRequest request, Duration timeout) {
  try {
    net::HttpResponse response = co_await with_timeout(timeout, client.send(std::move(request)));
    const int status = response.status();
    if (status != 408 && status != 503 && status != 504 && status != 507) co_return response;
  } catch (const Error& error) {
    if (error.code() == std::errc::invalid_argument) throw;  // a malformed request
  }
  co_return std::nullopt;
}

Task<> read_for(Duration span, Task<> following) {
  try {
    co_await with_timeout(span, std::move(following));
  } catch (const Error&) {  // NOLINT(bugprone-empty-catch): it connects again
  }
}

}  // namespace

void add_status(LowestStatuses& statuses, const std::string& kind, int status) {
  int& lowest = statuses.try_emplace(kind, status).first->second;
  lowest = std::min(lowest, status);
}

void ServiceClients::seal(const net::HttpRequest& /*request*/, net::HttpResponse& response) {
  response.set_header(kSeal, seal_of(response));
  response.set_header(kCaller, net::print_json(ServiceServer::caller().to_string()));
}

// Only the limits of the servers count.
net::HttpClientOptions ServiceClients::http_options() {
  return {.body_bytes_max = std::size_t{1} << 30};
}

std::optional<std::string> ServiceClients::json_of(const Operation& operation) try {
  const Type& type = operation.method->request;
  std::string json = to_text(operation.request, type.shape());
  const Object read = checked_request(to_packed(json, type.shape()), *operation.method);
  if (Value(type, read.get()).packed() != operation.request) return std::nullopt;
  return json;
} catch (const std::runtime_error&) {
  return std::nullopt;
}

const net::HostPort& ServiceClients::any_api() const {
  return plan_.apis[rng().below(plan_.apis.size())];
}

net::HttpClientRequest ServiceClients::addressed(const net::HttpClientRequest& request,
                                                 const net::HostPort& api,
                                                 const std::string& token) const {
  if (!request.url().starts_with('/'))
    throw Mistake("the URL " + quote(request.url()) + " must be a path, such as /report");
  net::HttpClientRequest whole(request.method(), "http://" + api.to_string() + request.url(),
                               request.body());
  if (request.body_source()) whole.set_body(request.body_source());
  if (!token.empty()) whole.set_header("Authorization", "Bearer " + token);
  for (const net::HttpHeaders headers : {plan_.headers.view(), request.headers()}) {
    for (const net::HttpHeader& header : headers) whole.set_header(header.name, header.value);
  }
  return whole;
}

// Its first attempts are impatient, so that they overlap.
Task<std::optional<ServiceClients::Answer>> ServiceClients::call_by_http(net::HttpClient& client,
                                                                         std::size_t number,
                                                                         std::string json) {
  const Operation operation = history_.operation(number);
  net::HttpClientRequest request("POST", "/" + operation.method->name, std::move(json));
  request.set_header("Content-Type", "application/json");
  if (!operation.key.empty()) request.set_header("Idempotency-Key", operation.key);
  std::optional<net::HttpResponse> response;
  const TimePoint end = now() + kHttpPatience;
  for (Duration timeout = 100ms; !response; timeout = std::min<Duration>(2 * timeout, 2s)) {
    if (now() >= end) co_return std::nullopt;
    response = co_await attempt(client, addressed(request, any_api(), operation.token), timeout);
    if (!response) co_await sleep_for(kHttpPause);
  }
  add_status(statuses_, "a command or query over HTTP", response->status());
  if (response->header(kSeal) != seal_of(*response)) co_return std::nullopt;
  if (response->status() == 200) {
    history_.identified(
        number, Caller::parse(net::parse_json<std::string>(response->header(kCaller).value())));
    Answer answer{.reply = response->body().substr(0, response->body().find('\n'))};
    if (const auto position = response->header("Watch-Position"))
      answer.read = WatchPosition::parse(*position).value().index;
    co_return answer;
  }
  const Refused refusal = refusal_in(*response);
  if (refusal.code() == "reply_dropped") co_return std::nullopt;
  if (refusal.code() == "content_too_large") note_limit(*operation.method, refusal.message(), true);
  if (refusal.code() == "idempotency_key_reused")
    history_.note("not linearizable: the idempotency key of " +
                  name_of(*operation.method, operation.request) + " counts as reused");
  const Answer answer = refused(operation, refusal);
  // The model does not know what middleware or permissions refuse.
  if (operation.key.empty() && history_.has_own_code()) co_return std::nullopt;
  co_return answer;
}

// The log of a server tells of the exceptions of its routes.
Task<> ServiceClients::use_routes(const SimulationPlan::RouteRequests& routes, Duration pause) {
  net::HttpClient client(http_options());
  net::HttpClientRequest request("GET", "/");
  const std::function draw_request = [&](const StateMachine& machine) {
    request = routes.draw(machine, rng());
  };
  while (!stopped_) {
    co_await with_state("random_http_request()", draw_request);
    const std::string name = quote(request.method() + " " + request.url() +
                                   (request.body().empty() ? "" : " " + request.body()));
    try {
      const CrashReport::Activity activity(name);
      const std::string token = any_of(plan_.tokens);
      const auto response = co_await attempt(client, addressed(request, any_api(), token), 5s);
      add_status(statuses_, "random_http_request()", response ? response->status() : kNoAnswer);
      const bool has_thrown =
          response && response->status() == 500 && refusal_in(*response).code() == kThrew;
      if (has_thrown ||
          (response && routes.is_expected && !routes.is_expected(request, *response))) {
        history_.note(fmt::format("the request {} has got an unexpected response: {} {}", name,
                                  response->status(), quote(response->body())));
      }
    } catch (const std::exception& thrown) {
      history_.note("the request " + name + " has failed: " + quote(thrown.what()));
    }
    co_await rest(pause);
  }
}

// It changes its server when the stream ends or stalls, and now and then without a reason: also
// between the events of one command. If it is denied, it tries another token and prefix.
Task<> ServiceClients::follow_events(bool has_prefix) {
  const std::vector<WatchEvent>& events = history_.events();
  while (has_prefix && events.empty() && !stopped_) co_await rest(1s);
  const auto add_follower = [&](std::size_t prefix_bytes) {
    const std::string prefix = events.empty() ? "" : events.back().key.substr(0, prefix_bytes);
    return &followers_.emplace_back(EventFollower(*service_.event, history_, prefix),
                                    any_of(plan_.tokens));
  };
  auto* current = add_follower(has_prefix ? 1 : 0);
  net::HttpClient client(http_options());
  while (!stopped_) {
    if (current->first.is_denied() && !events.empty())
      current = add_follower(rng().below(events.back().key.size() + 1));
    EventFollower& follower = current->first;
    const std::size_t enough = events.size() + 1 + rng().below(50);
    Task<> following = follower.follow(
        client, addressed(follower.next_request(), any_api(), current->second), enough);
    co_await read_for(5s, std::move(following));
    if (follower.status() != 0) add_status(statuses_, "GET /events", follower.status());
    co_await rest(rng().chance(0.2) ? 2s : kHttpPause);
  }
}

Task<> ServiceClients::finish(std::vector<net::HostPort> apis) {
  const std::size_t published = history_.events().size();
  const TimePoint end = now() + kHttpPatience;
  net::HttpClient client(http_options());
  for (auto& each : followers_) {
    EventFollower& follower = each.first;
    while (follower.lacks_some_of(published) && !follower.is_denied() && history_.is_open()) {
      if (now() >= end) history_.note("the event stream does not reach the last event");
      const net::HostPort& api = apis[rng().below(apis.size())];
      co_await read_for(
          3s,
          follower.follow(client, addressed(follower.next_request(), api, each.second), published));
      co_await sleep_for(kHttpPause);
    }
  }
}

}  // namespace coracle::raft::service_detail
