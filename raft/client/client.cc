#include <coracle/raft/client.h>

#include <algorithm>
#include <cerrno>
#include <set>

#include <coracle/net/rpc_fault.h>
#include <coracle/raft/client/attempt_watch.h>
#include <coracle/raft/client/known_servers.h>
#include <coracle/raft/client_service.h>
#include <coracle/raft/proposal_errors.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/condition.h>
#include <coracle/runtime/core/forks.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/mutex.h>
#include <coracle/runtime/random.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/timeout.h>

namespace coracle::raft {
namespace {

using namespace std::chrono_literals;
using client_detail::Call;

// The pause between two attempts. There is none if a server named the leader, or a connection was
// lost: another server can probably answer. But only a few attempts in a row may follow at once.
constexpr Duration kShortestPause = 10ms;
constexpr Duration kLongestPause = 50ms;
constexpr int kAtOnceInARow = 3;
// After several servers in a row have not answered in time, there are probably too many clients: so
// each waits for a random time, which grows.
constexpr Duration kLongestRest = 4s;
constexpr int kDoublingsMax = 4;

// How often a client that is in use asks who the members are, and how much longer the operation may
// take that is carried out meanwhile.
constexpr Duration kLearnEvery = 5s;
constexpr Duration kLearnWithin = 100ms;

constexpr std::size_t kWatchesPerConnection = 16;

struct Session {
  const SessionId id;
  const ClusterId cluster;         // that has opened it; 0 if that is not known
  std::uint64_t last = 0;          // the last sequence number that was used
  std::set<std::uint64_t> open{};  // the numbers of writes that still wait for a result
  Condition closed{};              // one of them no longer waits
  // After a fork(), both processes would use the same numbers, and lose each other's writes.
  const unsigned owner = lineage();

  [[nodiscard]] bool is_full() const {
    return !open.empty() && last + 1 - *open.begin() >= Sessions::kWindow;
  }
};

// The number of a write in its session, as long as the write waits for its result.
class Number {
 public:
  explicit Number(Session& session) : session_(session), value_(++session.last) {
    session_.open.insert(value_);
  }
  Number(const Number&) = delete;
  Number& operator=(const Number&) = delete;
  ~Number() {
    session_.open.erase(value_);
    session_.closed.notify_all();
  }

  [[nodiscard]] SessionCommand command() const {
    return {
        .session = session_.id, .sequence = value_, .lowest_unanswered = *session_.open.begin()};
  }

 private:
  Session& session_;
  const std::uint64_t value_;
};

// An operation, and the results of its attempts so far.
class Operation {
 public:
  Operation(std::string name, bool writes, TimePoint deadline)
      : writes_(writes), name_(std::move(name)), deadline_(deadline) {}

  [[nodiscard]] TimePoint deadline() const { return deadline_; }
  [[nodiscard]] bool writes() const { return writes_; }

  // An attempt failed: what a server says explains more than another one's silence after it. The
  // last attempt has only the time that is left: so its timeout explains less than what came
  // before.
  enum class Reason : std::uint8_t { no_answer, no_leader, refusal };
  void failed(std::string why, Reason reason = Reason::no_answer) {
    const bool was_cut_short =
        reason == Reason::no_answer && now() >= deadline_ && !trouble_.empty();
    if (reason < reason_ || was_cut_short) return;
    reason_ = reason;
    trouble_ = std::move(why);
  }
  void failed_with(const Operation& other) { trouble_ = other.trouble_; }
  void be_more_patient() { doublings = std::min(doublings + 1, kDoublingsMax); }
  // Waits before the next attempt.
  //   Throws     TimedOut or OutcomeUnknown when there is no time for one.
  Task<> rest() {
    if (now() < deadline_ && goes_on_at_once && in_a_row_++ < kAtOnceInARow) co_return;
    in_a_row_ = 0;
    Duration longest = kLongestPause;
    if (silent_in_a_row > 1) longest = std::min<Duration>((silent_in_a_row - 1) * 1s, kLongestRest);
    const Duration pause = rng().between(kShortestPause, longest);
    if (now() < deadline_) co_await sleep_until(std::min(deadline_, deadline_after(now(), pause)));
    if (now() >= deadline_) give_up();
  }
  [[noreturn]] void give_up() const {
    const std::string last = trouble_.empty() ? "" : "; " + trouble_;
    if (may_have_effect) {
      throw OutcomeUnknown(name_, "(it may have taken effect, or may still do so" + last + ")");
    }
    const char* const outcome =
        reason_ == Reason::refusal ? "(not done in time" : "(no leader answered";
    throw TimedOut(name_, (writes_ ? "(nothing was done" : outcome) + last + ")");
  }

  ClusterId cluster = 0;         // of its session; without one, of the server that has answered
  bool may_have_effect = false;  // an attempt to write got no answer
  bool expired = false;          // the last attempt found that the session has expired
  bool goes_on_at_once = false;  // another server can probably answer
  int silent_in_a_row = 0;       // attempts that ended without any answer in time
  int doublings = 0;             // of its timeouts (attempt_watch.h)

 private:
  const bool writes_;
  const std::string name_;
  const TimePoint deadline_;
  std::string trouble_;
  Reason reason_ = Reason::no_answer;
  int in_a_row_ = 0;
};

// A server may answer these before it looks at the session, as with an older binary or lower
// limits. So they say nothing about an earlier attempt. (R4)
bool refuses_only_this_attempt(const net::RpcFault& fault) {
  return fault.code == net::kUnknownMethod || fault.code == net::kBadParams ||
         fault.code == net::kBadMessage || fault.code == kBadCommand;
}

// A call of a method of ClientService.
template <class Result, class... Args>
using ServiceCall = client_detail::CallOf<Result, client_detail::CallKind::service, Args...>;

// Asks the leader to hand over to any other server. If that takes long, the call is repeated, and
// the next leader must not hand over, too.
class TransferToAnother final : public Call {
 public:
  Task<> send(net::RpcClient& server, const SessionCommand& /*once*/) override {
    std::optional<LeaderInfo> info;
    try {
      info = co_await ask_who_leads(server, std::nullopt);
    } catch (const net::RpcError& refusal) {
      if (refusal.fault().code != net::kUnknownMethod) throw;  // a server of 0.2 cannot say
    }
    if (info && asked_ && info->term > asked_->term && info->leader != asked_->server) {
      if (info->leader == kNobody) throw net::RpcError(kNotLeader, "");
      leader_ = info->leader;
      co_return;
    }
    if (info && info->leader == info->server) asked_ = info;
    leader_ = co_await server.call_reserved<ServerId>("transfer_leadership", kNobody);
  }

  [[nodiscard]] ServerId leader() const { return leader_; }

 private:
  std::optional<LeaderInfo> asked_;  // the leader that is to be replaced
  ServerId leader_ = kNobody;
};

class WatchCall final : public Call {
 public:
  WatchCall(WatchPosition after, std::string prefix) : after_(after), prefix_(std::move(prefix)) {}

  Task<> send(net::RpcClient& server, const SessionCommand& /*once*/) override {
    const std::string method = net::reserved_name("watch");
    held_until = now() + wait_max();
    batch = co_await server.call<WatchBatch>(method, after_, prefix_, wait_max());
  }
  [[nodiscard]] bool is_read() const override { return true; }
  [[nodiscard]] Duration wait_max() const override {
    return waits && after_ != WatchPosition() ? 1s : 0s;
  }

  [[nodiscard]] ClusterId cluster() const { return after_.cluster; }

  WatchBatch batch;
  bool waits = true;
  TimePoint held_until{};  // by the server, at most

 private:
  WatchPosition after_;
  std::string prefix_;
};

// A server of 0.2 lacks the method.
bool lacks_events(const net::RpcFault& fault) {
  return fault.code == kWatchExpired || fault.code == net::kUnknownMethod;
}

}  // namespace

class Client::Core {
 public:
  Core(const std::vector<net::HostPort>& servers, const ClientOptions& options)
      : options_(options), given_(servers), servers_(servers) {}

  Task<> read(Call& call, std::string name) {
    Operation operation(std::move(name), false, deadline_after(now(), options_.timeout));
    co_await persist(operation, call);
  }

  Task<WatchBatch> watch(WatchPosition after, std::string prefix) {
    Core& core = core_for_watch();
    const ScopeGuard at_end([&core] { --core.watches_; });
    ++core.watches_;
    WatchCall call(after, std::move(prefix));
    Operation operation("watch", false, deadline_after(now() + call.wait_max(), options_.timeout));
    try {
      co_await core.persist_in_watch(operation, call);
    } catch (const Canceled&) {
      core.canceled_watches_.push_back(call.held_until);
      throw;
    }
    co_return std::move(call.batch);
  }

  // If the session has expired and every attempt was answered, the write was not applied, so it may
  // be repeated in a new session. If an attempt was not answered, the outcome is unknown.
  Task<> write(Call& call, std::string name) {
    Operation operation(std::move(name), true, deadline_after(now(), options_.timeout));
    for (;;) {
      const std::shared_ptr<Session> session = co_await session_for(operation);
      const bool done = co_await write_in(*session, operation, call);
      if (done) co_return;
      if (session_ == session) session_.reset();
      if (operation.may_have_effect) operation.give_up();
      operation.expired = false;
    }
  }

  [[nodiscard]] bool has_sent_write() const { return has_sent_write_; }

  Task<> close() {
    const std::shared_ptr<Session> session = std::exchange(session_, nullptr);
    if (!session || session->owner != lineage()) co_return;
    CORACLE_CHECK(session->open.empty(), "all writes must end before close() is called");
    Operation closing("close a session", false, deadline_after(now(), options_.attempt_timeout));
    ServiceCall<void, std::uint64_t> call("close_session", session->id);
    try {
      co_await persist(closing, call);
    } catch (const Error&) {
      co_return;  // it expires
    }
  }

 private:
  // A server runs only so many calls of one connection, and a watch takes its place for long.
  Core& core_for_watch() {
    if (has_room_for_watch()) return *this;
    auto found = std::ranges::find_if(for_more_watches_, [](const std::unique_ptr<Core>& core) {
      return core->watches_ == 0 || core->has_room_for_watch();
    });
    if (found == for_more_watches_.end()) found = for_more_watches_.emplace(found);
    std::unique_ptr<Core>& core = *found;
    // Canceled watches end with their connection.
    if (!core || !core->has_room_for_watch()) core = std::make_unique<Core>(given_, options_);
    if (core->watches_ == 0) core->servers_.learn_from(servers_);
    return *core;
  }

  // A server is not told when a call is canceled.
  bool has_room_for_watch() {
    std::erase_if(canceled_watches_, [](TimePoint until) { return until <= now(); });
    return watches_ + canceled_watches_.size() < kWatchesPerConnection;
  }

  // Returns false when the session has expired.
  Task<bool> write_in(Session& session, Operation& operation, Call& call) {
    while (session.is_full()) {
      const bool closed = co_await session.closed.wait_until(operation.deadline());
      if (!closed) operation.give_up();
    }
    const Number number(session);
    operation.cluster = session.cluster;
    for (;;) {
      const SessionCommand once = number.command();
      const bool done = co_await attempt(operation, servers_.target(), call, once);
      if (done) co_return true;
      if (operation.expired) co_return false;
      co_await operation.rest();
    }
  }

  // Opening a session twice does no harm: the first one expires. If it fails, the write has not
  // begun yet.
  Task<std::shared_ptr<Session>> session_for(Operation& write) {
    if (session_ && session_->owner != lineage()) session_.reset();
    if (session_) co_return session_;
    std::optional<Mutex::Guard> turn;
    try {
      turn.emplace(co_await with_deadline(write.deadline(), opening_.lock()));
    } catch (const TimedOut&) {
      write.give_up();
    }
    if (session_) co_return session_;
    Operation opening("open a session", false, write.deadline());
    ServiceCall<std::uint64_t, std::int64_t> call("open_session",
                                                  options_.session_idle_max.count());
    try {
      co_await persist(opening, call);
      session_ = std::make_shared<Session>(call.take(), opening.cluster);
    } catch (const TimedOut&) {
      write.failed_with(opening);
      write.give_up();
    }
    co_return session_;
  }

  Task<> persist(Operation& operation, Call& call) {
    const SessionCommand none;
    for (;;) {
      const bool done = co_await attempt(operation, servers_.target(), call, none);
      if (done) co_return;
      co_await operation.rest();
    }
  }

  Task<> persist_in_watch(Operation& operation, WatchCall& call) {
    for (;;) {
      KnownServer& server = watch_target_ != nullptr ? *watch_target_ : servers_.target();
      std::optional<net::RpcFault> fault;
      bool done = co_await attempt_watch(operation, server, call, fault);
      if (done) co_return;
      if (watch_target_ == &server) watch_target_ = nullptr;
      if (fault) done = co_await watch_elsewhere(operation, call, server, *fault);
      if (done) co_return;
      co_await operation.rest();
    }
  }

  // Asks all other servers, and once more those that cannot tell. After an expiry, it does not wait
  // for them any longer: a server may be down for days, and the reader can begin with the state.
  Task<bool> watch_elsewhere(const Operation& operation, WatchCall& call, const KnownServer& first,
                             net::RpcFault fault) {
    call.waits = false;
    std::vector<KnownServer*> left = servers_.in_order();
    std::erase(left, &first);
    const bool is_restored = fault.code == kWatchExpired && first.cluster_id() != 0 &&
                             first.cluster_id() != call.cluster();
    if (is_restored) left.clear();  // a server of the old cluster may still run
    for (int round = 0; round < 2 && !left.empty(); ++round) {
      if (round > 0) co_await sleep_until(std::min(now() + kLongestPause, operation.deadline()));
      const std::vector<KnownServer*> asked = std::exchange(left, {});
      auto shares = std::ssize(asked);  // a server that hangs must leave time for the others
      for (KnownServer* const server : asked) {
        Operation part("watch", false, now() + (operation.deadline() - now()) / shares--);
        std::optional<net::RpcFault> lack;
        bool done = false;
        if (now() < part.deadline()) done = co_await attempt_watch(part, *server, call, lack);
        if (done) {
          watch_target_ = server;
          co_return true;
        }
        if (!lack) left.push_back(server);
        if (lack && fault.code != kWatchExpired) fault = *lack;
      }
    }
    if (fault.code == kWatchExpired) throw WatchExpired(fault.text);
    if (left.empty()) throw net::RpcError(fault, first.address.to_string());
    co_return false;
  }

  // As attempt(), but sets `lack` if the server does not have the events.
  Task<bool> attempt_watch(Operation& operation, KnownServer& server, WatchCall& call,
                           std::optional<net::RpcFault>& lack) {
    const SessionCommand none;
    try {
      co_return co_await attempt(operation, server, call, none);
    } catch (const net::RpcError& refusal) {
      if (!lacks_events(refusal.fault())) throw;
      lack = refusal.fault();
    }
    co_return false;
  }

  // Tries once.
  //   Returns    whether there is a result; if not, `operation` records why.
  //   Throws     net::RpcError when it is no use to try again.
  Task<bool> attempt(Operation& operation, KnownServer& server, Call& call,
                     const SessionCommand& once) {
    Attempt attempt{.server = server,
                    .began = now() + call.wait_max(),
                    .deadline = operation.deadline(),
                    .doublings = operation.doublings,
                    .is_read = call.is_read()};
    operation.goes_on_at_once = false;
    std::shared_ptr<net::RpcClient> client;
    try {
      const auto ended =
          co_await when_any(send(operation, attempt, client, call, once), watch_.watch(attempt));
      if (const std::optional<bool>& is_done = std::get<0>(ended.results)) co_return *is_done;
      give_up(operation, attempt, client, std::get<1>(ended.results)->value());
    } catch (const net::RpcError& refusal) {
      server.heard_at = now();
      operation.silent_in_a_row = 0;
      refused(operation, server, refusal.fault());
    } catch (const Error& error) {
      if (error.code() == std::errc::message_size) {  // nothing was sent, and never will be
        throw net::RpcError(kBadCommand, error.what());
      }
      if (attempt.is_sent && operation.writes()) operation.may_have_effect = true;
      if (server.client == client) server.client.reset();
      const bool was_turned_away = client != nullptr &&
                                   error.code() == std::errc::connection_reset &&
                                   options_.encryption == nullptr && !was_served_;
      operation.failed(std::string(error.what()) +
                       (was_turned_away ? "; does the server need TLS?" : ""));
      const bool is_late = error.code() == std::errc::timed_out;
      operation.goes_on_at_once = !is_late;
      operation.silent_in_a_row = is_late ? operation.silent_in_a_row + 1 : 0;
      if (is_late) operation.be_more_patient();
      servers_.leave(server);
    }
    co_return false;
  }

  // Returns    false if the server must not be asked.
  Task<bool> send(Operation& operation, Attempt& attempt, std::shared_ptr<net::RpcClient>& client,
                  Call& call, const SessionCommand& once) {
    KnownServer& server = attempt.server;
    co_await server.connect(options_, watch_.dial_until(attempt), client);
    if (!admits(operation, server)) co_return false;
    attempt.is_sent = true;
    const ScopeGuard at_end([&server] { --server.in_flight; });
    ++server.in_flight;
    has_sent_write_ = has_sent_write_ || operation.writes();
    if (is_due_to_learn(server)) {
      co_await when_all(call.send(*client, once), learn_from(client, server.cluster_id()));
    } else {
      co_await call.send(*client, once);
    }
    server.heard_at = now();
    if (server.is_crowded()) server.progressed_at = now();
    if (call.wait_max() == 0s) watch_.succeeded_in(server.heard_at - attempt.began);
    was_served_ = true;
    attempt.answered.set();
    co_return true;
  }

  // The next attempt is more patient, unless this server is the only one that seems to be slow.
  void give_up(Operation& operation, const Attempt& attempt,
               const std::shared_ptr<net::RpcClient>& client, const GivingUp& verdict) {
    KnownServer& server = attempt.server;
    const bool is_silent = verdict.why == GivingUp::Why::silent;
    const bool is_alive = verdict.why == GivingUp::Why::no_result;
    if (attempt.is_sent && operation.writes()) operation.may_have_effect = true;
    // It may be dead without an error.
    if (!is_alive && server.client == client) server.client.reset();
    const char* const step = client == nullptr ? "connect" : "wait for";
    operation.failed(TimedOut(step, server.address.to_string()).what());
    operation.goes_on_at_once = !is_silent;
    operation.silent_in_a_row = is_silent ? operation.silent_in_a_row + 1 : 0;
    if (!is_silent || verdict.informant == nullptr) operation.be_more_patient();
    if (!verdict.leader.empty())
      return servers_.turn_to(server, verdict.leader, *verdict.informant);
    is_alive ? servers_.pass(server) : servers_.leave(server);
  }

  // A restored cluster may know the session, but not what was done in it since the backup.
  bool admits(Operation& operation, KnownServer& server) {
    const KnownServers::Admission admission = servers_.admit(server);
    if (admission == KnownServers::Admission::foreign) {
      operation.failed(server.address.to_string() + " does not belong to this cluster",
                       Operation::Reason::refusal);
      server.client.reset();
      servers_.leave(server);
      return false;
    }
    if (admission == KnownServers::Admission::new_cluster) {
      session_.reset();
      watch_target_ = nullptr;
    }
    const ClusterId cluster = server.cluster_id();
    if (!operation.writes()) operation.cluster = cluster;
    operation.expired = operation.cluster != 0 && cluster != 0 && cluster != operation.cluster;
    if (operation.expired)
      operation.failed(server.address.to_string() + " has another cluster now");
    return !operation.expired;
  }

  // A client that is used only for a moment need not know the members.
  bool is_due_to_learn(const KnownServer& server) {
    const bool is_first = served_by_ == nullptr;
    const bool is_another =
        &server != watch_target_ && std::exchange(served_by_, &server) != &server;
    if (!is_first && !is_another && now() - learned_at_ < kLearnEvery) return false;
    learned_at_ = now();
    return !is_first;
  }

  Task<> learn_from(std::shared_ptr<net::RpcClient> client, ClusterId cluster) {
    std::vector<MemberInfo> members;
    try {
      members = co_await with_timeout(kLearnWithin,
                                      client->call_reserved<std::vector<MemberInfo>>("members"));
    } catch (const Error&) {
      co_return;  // the operation tells whether something is wrong
    }
    std::vector<net::HostPort> addresses;
    for (const MemberInfo& member : members) {
      const auto address = net::HostPort::parse(member.address);
      if (address) addresses.push_back(*address);
    }
    const bool is_ours = cluster == 0 || cluster == servers_.cluster();
    if (is_ours && !addresses.empty()) servers_.learn(addresses);
  }

  // After some refusals another server, or another attempt, may succeed. All others are final. For
  // a repeated write, the service's own codes are the answer to the first attempt.
  void refused(Operation& operation, KnownServer& server, const net::RpcFault& fault) {
    std::string answer = server.address.to_string() + " says " + fault.code;
    if (!fault.text.empty()) {
      answer += ": " + fault.text;
    } else if (fault.code == kNotLeader) {
      answer +=
          " (it knows of no leader: does a majority run? Start the servers; if they are lost for "
          "good, see docs/operate/restore.md)";
    }
    using enum Operation::Reason;
    if (fault.code == kNotLeader) {
      operation.failed(answer, fault.text.empty() ? no_leader : no_answer);
      operation.goes_on_at_once = servers_.follow(server, fault.text);
      return;
    }
    operation.failed(answer, refusal);
    if (fault.code == kSessionExpired && operation.writes()) {
      operation.expired = true;
      return;
    }
    if (operation.may_have_effect && refuses_only_this_attempt(fault)) operation.give_up();
    const bool may_help_later = fault.code == kOutcomeUnknown || fault.code == net::kBusy ||
                                fault.code == net::kFailed ||
                                (fault.code == kDiskFull && operation.may_have_effect);
    const bool is_too_large = fault.code == net::kTooLarge;  // the result, every time
    if (!may_help_later && !is_too_large) throw net::RpcError(fault, server.address.to_string());
    if (options_.on_delay && std::exchange(delayed_by_, answer) != answer)
      options_.on_delay(answer);
    if (operation.writes()) operation.may_have_effect = true;
    if (is_too_large && operation.writes()) operation.give_up();
    if (is_too_large) throw net::RpcError(fault, server.address.to_string());
    servers_.pass(server);
  }

  const ClientOptions options_;
  const std::vector<net::HostPort> given_;
  KnownServers servers_;
  AttemptWatch watch_{servers_, options_};
  std::shared_ptr<Session> session_;
  Mutex opening_;
  bool has_sent_write_ = false;
  bool was_served_ = false;
  std::string delayed_by_;
  const KnownServer* served_by_ = nullptr;
  TimePoint learned_at_{};
  std::size_t watches_ = 0;
  std::vector<TimePoint> canceled_watches_;  // until when the server holds each
  KnownServer* watch_target_ = nullptr;      // if the server for other operations lacked events
  std::vector<std::unique_ptr<Core>> for_more_watches_;
};

Client::Client(const std::vector<net::HostPort>& servers, const ClientOptions& options)
    : core_(std::make_unique<Core>(servers, options)) {}

Client::~Client() = default;

Task<> Client::carry_out(Call& call, std::string operation, bool writes) {
  if (writes) return core_->write(call, std::move(operation));
  return core_->read(call, std::move(operation));
}

Task<WatchBatch> Client::watch(WatchPosition after, std::string prefix) {
  return core_->watch(after, std::move(prefix));
}

bool Client::has_sent_write() const { return core_->has_sent_write(); }

Task<> Client::close() { return core_->close(); }

// ---- For operators ----

Task<ServerId> Client::transfer_leadership(ServerId to) {
  const std::string operation = "transfer leadership";
  if (to == kNobody) {
    TransferToAnother call;
    co_await carry_out(call, operation, /*writes=*/false);
    co_return call.leader();
  }
  ServiceCall<ServerId, ServerId> call("transfer_leadership", to);
  co_await carry_out(call, operation, /*writes=*/false);
  co_return call.take();
}

Task<> Client::add_server(ServerId id, std::string address) {
  using Call = ServiceCall<void, ServerId, std::string>;
  return Call::run(*this, Call("add_server", id, std::move(address)),
                   "add server " + std::to_string(id));
}

Task<> Client::remove_server(ServerId id) {
  using Call = ServiceCall<void, ServerId>;
  return Call::run(*this, Call("remove_server", id), "remove server " + std::to_string(id));
}

Task<std::vector<MemberInfo>> Client::members() {
  using Call =
      client_detail::CallOf<std::vector<MemberInfo>, client_detail::CallKind::service_read>;
  return Call::run(*this, Call("members"), "list the members");
}

}  // namespace coracle::raft
