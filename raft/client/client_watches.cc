#include <coracle/raft/client/client_watches.h>

#include <algorithm>

#include <coracle/net/rpc_fault.h>
#include <coracle/raft/client_service.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/core/waiting_for.h>

namespace coracle::raft::client_detail {

using runtime_detail::ScopeGuard;

namespace {

using namespace std::chrono_literals;

constexpr std::size_t kWatchesPerConnection = 16;

class WatchCall final : public Call {
 public:
  WatchCall(WatchPosition after, std::string prefix, Duration wait)
      : after_(after), prefix_(std::move(prefix)), wait_(wait) {}

  Task<> send(net::RpcClient& server, const SessionCommand& /*once*/) override {
    const std::string method = net::reserved_name("watch");
    held_until = now() + wait_max();
    batch = co_await server.call<WatchBatch>(method, after_, prefix_, wait_max());
  }
  [[nodiscard]] bool is_read() const override { return true; }
  [[nodiscard]] Duration wait_max() const override {
    return waits && after_ != WatchPosition() ? wait_ : 0s;
  }

  [[nodiscard]] ClusterId cluster() const { return after_.cluster; }

  WatchBatch batch;
  bool waits = true;
  TimePoint held_until{};  // by the server, at most

 private:
  WatchPosition after_;
  std::string prefix_;
  Duration wait_;
};

// As Dispatcher::attempt(), but sets `lack` if the server does not have the events.
Task<bool> attempt_watch(Dispatcher& dispatcher, Operation& operation, KnownServer& server,
                         WatchCall& call, std::optional<net::RpcFault>& lack,
                         TimePoint until = kNever) {
  const SessionCommand none;
  try {
    co_return co_await dispatcher.attempt(operation, server, call, none, until);
  } catch (const net::RpcError& refusal) {
    if (refusal.fault().code != kWatchExpired) throw;
    lack = refusal.fault();
  }
  co_return false;
}

// Asks all other servers, and once more those that cannot tell. After an expiry, it does not wait
// for them any longer: a server may be down for days, and the reader can begin with the state.
Task<> watch_elsewhere(Dispatcher& dispatcher, Operation& operation, WatchCall& call,
                       const KnownServer& first, const net::RpcFault& expiry) {
  call.waits = false;
  std::vector<KnownServer*> left = dispatcher.servers().in_order();
  std::erase(left, &first);
  const bool is_restored = first.cluster_id() != 0 && first.cluster_id() != call.cluster();
  if (is_restored) left.clear();  // a server of the old cluster may still run
  const int doublings = operation.doublings;
  for (int round = 0; round < 2 && !left.empty(); ++round) {
    if (round > 0) co_await sleep_until(std::min(now() + kLongestPause, operation.deadline()));
    const std::vector<KnownServer*> asked = std::exchange(left, {});
    auto shares = std::ssize(asked);  // a server that hangs must leave time for the others
    for (KnownServer* const server : asked) {
      const TimePoint time = now();
      const TimePoint until = deadline_after(time, (operation.deadline() - time) / shares--);
      // One server's silence says nothing about the next one.
      operation.doublings = std::min(doublings + round, kDoublingsMax);
      operation.silent_in_a_row = 0;
      std::optional<net::RpcFault> lack;
      bool done = false;
      if (time < until)
        done = co_await attempt_watch(dispatcher, operation, *server, call, lack, until);
      if (done) {
        dispatcher.watch_target = server;
        co_return;
      }
      if (!lack) left.push_back(server);
    }
  }
  throw WatchExpired(expiry.text);
}

Task<> persist_in_watch(Dispatcher& dispatcher, Operation& operation, WatchCall& call) {
  for (;;) {
    KnownServer& server = dispatcher.watch_target != nullptr ? *dispatcher.watch_target
                                                             : dispatcher.servers().target();
    std::optional<net::RpcFault> fault;
    const bool done = co_await attempt_watch(dispatcher, operation, server, call, fault);
    if (done) co_return;
    if (dispatcher.watch_target == &server) dispatcher.watch_target = nullptr;
    if (fault) co_return co_await watch_elsewhere(dispatcher, operation, call, server, *fault);
    co_await operation.rest();
  }
}

}  // namespace

ClientWatches::ClientWatches(std::vector<net::HostPort> servers, Dispatcher& shared)
    : given_(std::move(servers)), shared_(shared) {}

Task<WatchBatch> ClientWatches::next(WatchPosition after, std::string prefix, Duration wait_max) {
  const runtime_detail::WaitingFor step("the next events");
  Lane& lane = lane_with_room();
  const ScopeGuard at_end([&lane] { --lane.watches; });
  ++lane.watches;
  Dispatcher& dispatcher = lane.own ? *lane.own : shared_;
  WatchCall call(after, std::move(prefix), std::clamp<Duration>(wait_max, 0s, kLongestPoll));
  Operation operation("watch", false,
                      deadline_after(now() + call.wait_max(), shared_.options().timeout));
  try {
    co_await persist_in_watch(dispatcher, operation, call);
  } catch (const Canceled&) {
    lane.canceled.push_back(call.held_until);
    throw;
  }
  co_return std::move(call.batch);
}

ClientWatches::Lane& ClientWatches::lane_with_room() {
  if (first_.has_room()) return first_;
  const auto found =
      std::ranges::find_if(more_, [](Lane& each) { return each.watches == 0 || each.has_room(); });
  Lane& lane = found != more_.end() ? *found : more_.emplace_back();
  if (!lane.own || !lane.has_room()) {  // canceled watches end with their connection
    lane.own = std::make_unique<Dispatcher>(given_, shared_.options());
    lane.canceled.clear();
  }
  if (lane.watches == 0) lane.own->servers().learn_from(shared_.servers());
  return lane;
}

bool ClientWatches::Lane::has_room() {
  std::erase_if(canceled, [](TimePoint until) { return until <= now(); });
  return watches + canceled.size() < kWatchesPerConnection;
}

}  // namespace coracle::raft::client_detail
