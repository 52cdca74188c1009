#include <coracle/raft/client.h>

#include <set>

#include <coracle/net/rpc_fault.h>
#include <coracle/raft/client/client_watches.h>
#include <coracle/raft/client/dispatcher.h>
#include <coracle/raft/client_service.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/condition.h>
#include <coracle/runtime/core/forks.h>
#include <coracle/runtime/core/waiting_for.h>
#include <coracle/runtime/mutex.h>
#include <coracle/runtime/timeout.h>

namespace coracle::raft {
namespace {

using client_detail::Call;
using client_detail::Operation;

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

// The leader answers before the client's deadline, with what it has by then. A leader that falls
// silent may be held up by its image, so that call is not repeated.
class VerifyCall final : public Call {
 public:
  explicit VerifyCall(Duration timeout)
      : deadline_(deadline_after(now(), std::min<Duration>(timeout, std::chrono::hours(24)))) {}

  Task<> send(net::RpcClient& server, const SessionCommand& /*once*/) override {
    if (has_begun_) throw net::RpcError(kBadCommand, "the leader has stopped answering meanwhile");
    try {
      const LeaderInfo info = co_await ask_who_leads(server, std::nullopt);
      has_begun_ = info.leader == info.server;
      // Not by its bare name, which may be a method of the service.
      found =
          co_await server.call<StateVerification>("coracle.verify", (deadline_ - now()) / 10 * 9);
    } catch (const net::RpcError& refusal) {
      has_begun_ = false;
      if (refusal.fault().code != net::kUnknownMethod) throw;
      throw net::RpcError(kBadCommand,
                          "a server is older than Coracle 0.4, and cannot be compared");
    }
  }

  StateVerification found;

 private:
  const TimePoint deadline_;
  bool has_begun_ = false;
};

}  // namespace

class Client::Core {
 public:
  Core(const std::vector<net::HostPort>& servers, const ClientOptions& options)
      : options_(options),
        dispatcher_(servers, options_, [this] { session_.reset(); }),
        watches_(servers, dispatcher_) {}

  Task<> read(Call& call, std::string name) {
    const WaitingFor step("an answer of the cluster");
    Operation operation(std::move(name), false, deadline_after(now(), options_.timeout));
    co_await dispatcher_.persist(operation, call);
  }

  // If the session has expired and every attempt was answered, the write was not applied, so it may
  // be repeated in a new session. If an attempt was not answered, the outcome is unknown.
  Task<> write(Call& call, std::string name) {
    const WaitingFor step("an answer of the cluster");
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

  [[nodiscard]] Duration timeout() const { return options_.timeout; }
  [[nodiscard]] bool has_sent_write() const { return dispatcher_.has_sent_write(); }
  [[nodiscard]] client_detail::ClientWatches& watches() { return watches_; }

  Task<> connect_in_background() { return dispatcher_.servers().connect_in_background(); }

  Task<> close() {
    const WaitingFor step("an answer of the cluster");
    const std::shared_ptr<Session> session = std::exchange(session_, nullptr);
    if (!session || session->owner != lineage()) co_return;
    CORACLE_CHECK(session->open.empty(), "all writes must end before close() is called");
    Operation closing("close a session", false, deadline_after(now(), options_.attempt_timeout));
    ServiceCall<void, std::uint64_t> call("close_session", session->id);
    try {
      co_await dispatcher_.persist(closing, call);
    } catch (const Error&) {
      co_return;  // it expires
    }
  }

 private:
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
      const bool done =
          co_await dispatcher_.attempt(operation, dispatcher_.servers().target(), call, once);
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
      co_await dispatcher_.persist(opening, call);
      session_ = std::make_shared<Session>(call.take(), opening.cluster);
    } catch (const TimedOut&) {
      write.failed_with(opening);
      write.give_up();
    }
    co_return session_;
  }

  const ClientOptions options_;
  client_detail::Dispatcher dispatcher_;
  client_detail::ClientWatches watches_;
  std::shared_ptr<Session> session_;
  Mutex opening_;
};

Client::Client(const std::vector<net::HostPort>& servers, const ClientOptions& options)
    : core_(std::make_unique<Core>(servers, options)) {}

Client::~Client() = default;

Task<> Client::carry_out(Call& call, std::string operation, bool writes) {
  if (writes) return core_->write(call, std::move(operation));
  return core_->read(call, std::move(operation));
}

Task<WatchBatch> Client::watch(WatchPosition after, std::string prefix) {
  return core_->watches().next(after, std::move(prefix));
}

bool Client::has_sent_write() const { return core_->has_sent_write(); }

Task<> Client::connect_in_background() { return core_->connect_in_background(); }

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

Task<StateVerification> Client::verify() {
  VerifyCall call(core_->timeout());
  co_await carry_out(call, "verify", /*writes=*/false);
  co_return std::move(call.found);
}

Task<std::vector<MemberInfo>> Client::members() {
  using Call =
      client_detail::CallOf<std::vector<MemberInfo>, client_detail::CallKind::service_read>;
  return Call::run(*this, Call("members"), "list the members");
}

}  // namespace coracle::raft
