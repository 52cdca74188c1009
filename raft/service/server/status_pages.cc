#include <coracle/raft/service/server/status_pages.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <optional>
#include <string_view>
#include <vector>

#include <coracle/raft/client_service.h>
#include <coracle/raft/node/internals.h>
#include <coracle/raft/service/ask/server_status.h>
#include <coracle/raft/service/elections/account_feed.h>
#include <coracle/raft/service/server/read_options.h>
#include <coracle/raft/service/view/counted.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/shielded.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task_group.h>
#include <coracle/runtime/timeout.h>

namespace coracle::raft::service_detail {
namespace {

using net::HttpRequest;
using net::HttpResponse;

// Probes usually wait for a second or more, and prefer an answer to a timeout.
constexpr Duration kReadyTimeout = std::chrono::milliseconds(900);

// A browser costs a connection to each member.
constexpr int kBrowsersMax = 16;

// Anyone may ask for the tasks, which costs a look at each of them, or a connection to a member.
constexpr Duration kTasksEvery = std::chrono::milliseconds(50);
constexpr Duration kTasksWaitMax = std::chrono::seconds(1);

// What the page in the browser links to.
const std::vector<PageLink> kOthers{
    {.path = "metrics", .content = "numbers for Prometheus"},
    {.path = "status", .content = "term, role, leader and log of this server, as JSON"},
    {.path = "tasks", .content = "what each task of this server waits for"},
    {.path = "healthz", .content = "200 as long as this server runs"},
    {.path = "readyz", .content = "200 if this server can answer a read, else 503"},
};

Task<> try_a_read(Node& node, std::optional<ReadBounds> local) {
  if (local) {
    co_await node.read_local_state([] {}, *local);
  } else {
    co_await node.read_barrier();
  }
}

Task<HttpResponse> readiness_of(Node& node, std::optional<ReadBounds> local) {
  try {
    co_await with_timeout(kReadyTimeout, try_a_read(node, local));
    co_return HttpResponse("ready\n");
  } catch (const TimedOut&) {
    co_return HttpResponse(503,
                           "not ready: a read takes over a second: there is no leader with a "
                           "majority, or this server has much to apply\n");
  } catch (const Error& error) {
    co_return HttpResponse(503, std::string("not ready: ") + error.what() + "\n");
  }
}

// The two differ after a renewal that browsers accept, but peers would refuse.
std::int64_t first_second(const StatusPagesSetup& setup,
                          WallTime (net::Encryption::*date)() const) {
  std::optional<WallTime> first;
  for (const net::Encryption* each : {setup.encryption, setup.http_encryption}) {
    if (each != nullptr) first = std::min(first.value_or(WallTime::max()), (each->*date)());
  }
  return std::chrono::floor<std::chrono::seconds>(first.value_or(WallTime()))
      .time_since_epoch()
      .count();
}

}  // namespace

void add_health_checks(net::HttpServer& server, Node& node) {
  server.get("/healthz", [](HttpRequest& /*request*/) { return HttpResponse("ok\n"); });
  server.get("/readyz",
             [&node](HttpRequest& request) { return readiness_of(node, bounds_in_url(request)); });
}

StatusPages::StatusPages(Node& node, net::Metrics& metrics, const StatusPagesSetup& setup)
    : node_(node), setup_(setup), metrics_(metrics) {
  metrics_.add([setup](net::MetricWriter& out) {
    out.gauge("coracle_certificate_expiry_timestamp_seconds",
              "When this server's certificate expires: seconds since 1970; 0 without --tls",
              first_second(setup, &net::Encryption::expires));
    out.gauge("coracle_certificate_renewal_timestamp_seconds",
              "When this server begins to warn of that: seconds since 1970; 0 without --tls",
              first_second(setup, &net::Encryption::renewal_due));
  });

  server_.get("/", [](HttpRequest& /*request*/) { return page_response(); });
  server_.get("/events", [this](HttpRequest& /*request*/, net::HttpResponseStream& browser) {
    return show_cluster(browser);
  });
  server_.get("/tasks/{id}", [this](HttpRequest& request) { return show_tasks(request); });
  server_.get("/metrics", [this](HttpRequest& /*request*/) {
    HttpResponse response(metrics_.text());
    response.set_header("Content-Type", net::kMetricsContentType);
    return response;
  });
  server_.get("/status", [this](HttpRequest& /*request*/) {
    return HttpResponse::json(to_json(status_of(node_)));
  });
  server_.get("/tasks", [this](HttpRequest& /*request*/) { return show_own_tasks(); });
  add_health_checks(server_, node);
}

Task<> StatusPages::serve(net::TcpListener& listener, net::ServeOptions options) {
  co_await when_all(server_.serve(listener, options), announce_end());
}

// Browsers never leave by themselves, and would use up the time that other requests have to finish.
Task<> StatusPages::announce_end() {
  coracle::Event never;
  co_await with_cleanup(never.wait(), [this]() -> Task<> {
    stopping_.set();
    co_return;
  });
}

std::string StatusPages::reached_address_of(ServerId server) const {
  return NodeInternals::of(node_).reached_address_of(server);
}

// --members may name a server that has been removed since, or has moved. A member is asked where it
// has answered, or else where --members says, or else at its recorded address.
void StatusPages::follow_members(LiveView& view) const {
  const NodeInternals& internals = NodeInternals::of(node_);
  std::vector<MemberInfo> members = members_of(internals.members());
  for (const auto& [id, address] : setup_.members) {
    const bool is_member = std::ranges::count(members, id, &MemberInfo::id) > 0;
    if (is_member || members.empty() || id == internals.identity().self) view.follow(id, address);
  }
  for (const MemberInfo& member : members) {
    const auto reached = net::HostPort::parse(reached_address_of(member.id));
    if (reached && member.id != internals.identity().self) view.follow(member.id, *reached);
  }
  view.follow_members(members);
}

// Each browser has a view of its own: nobody is asked while nobody looks.
Task<> StatusPages::show_cluster(net::HttpResponseStream& browser) {
  if (browsers_ >= kBrowsersMax) throw net::HttpError(503, "too many browsers show this page");
  const Counted counted(browsers_);
  AccountFeed accounts;
  LiveView view({.follows_members = true,
                 .links = kOthers,
                 .encryption = setup_.encryption,
                 .on_answer = std::bind_front(&AccountFeed::take, &accounts),
                 .address_of = std::bind_front(&StatusPages::reached_address_of, this),
                 .cluster = [this] { return NodeInternals::of(node_).identity().cluster; }});
  follow_members(view);
  co_await task_group([&](TaskGroup& group) -> Task<> {
    group.spawn("view", &LiveView::run, &view);
    group.spawn("accounts", &AccountFeed::run, &accounts, std::ref(view));
    co_await when_any(view.show(browser), stopping_.wait());
    group.cancel();
  });
}

Task<> StatusPages::turn_for_tasks() {
  const TimePoint turn = std::max(now(), next_tasks_);
  if (turn - now() > kTasksWaitMax) throw net::HttpError(503, "too many requests for tasks");
  next_tasks_ = turn + kTasksEvery;
  co_await sleep_until(turn);
}

Task<HttpResponse> StatusPages::show_own_tasks() {
  co_await turn_for_tasks();
  co_return HttpResponse(without_addresses(tasks_as_text()));
}

Task<HttpResponse> StatusPages::show_tasks(HttpRequest& request) {
  co_await turn_for_tasks();
  LiveView view({.encryption = setup_.encryption});
  follow_members(view);
  co_return co_await view.answer_tasks(request);
}

}  // namespace coracle::raft::service_detail
