#include <coracle/raft/client.h>

#include <set>

#include <coracle/net/rpc_fault.h>
#include <coracle/raft/client/client_watches.h>
#include <coracle/raft/client/dispatcher.h>
#include <coracle/raft/client_service.h>
#include <coracle/raft/machine/sessions.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/condition.h>
#include <coracle/runtime/core/forks.h>
#include <coracle/runtime/core/waiting_for.h>
#include <coracle/runtime/mutex.h>
#include <coracle/runtime/timeout.h>

namespace coracle::raft {

using runtime_detail::WaitingFor;

namespace {

using client_detail::Call;
using client_detail::Operation;

struct Session {
  const SessionId id;
  const ClusterId cluster;         // that has opened it; 0 if that is not known
  std::uint64_t last = 0;          // the last sequence number that was used
  std::set<std::uint64_t> open{};  // the numbers of writes that still wait for a result
  Condition closed{};              // one of them no longer waits
  Mutex line{};                    // of the writes that have no number yet: only the first is woken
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
    session_.closed.notify_one();
  }

  [[nodiscard]] SessionCommand command() const {
    return {
        .session = session_.id, .sequence = value_, .lowest_unanswered = *session_.open.begin()};
  }

 private:
  Session& session_;
  const std::uint64_t value_;
};

Task<Mutex::Guard> await_turn(Mutex& line, const Operation& operation) {
  try {
    co_return co_await with_deadline(operation.deadline(), line.lock());
  } catch (const TimedOut&) {
    operation.give_up();
  }
}

// A call of a method of ClientService.
template <class Result, class... Args>
using ServiceCall = client_detail::CallOf<Result, client_detail::CallKind::service, Args...>;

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
    std::optional<Mutex::Guard> turn = session.line.try_lock();
    if (!turn) turn.emplace(co_await await_turn(session.line, operation));
    while (session.is_full()) {
      const bool closed = co_await session.closed.wait_until(operation.deadline());
      if (!closed) operation.give_up();
    }
    const Number number(session);
    turn.reset();
    operation.cluster = session.cluster;
    for (;;) {
      const SessionCommand once = number.command();
      const bool done =
          co_await dispatcher_.attempt(operation, dispatcher_.server_for(operation), call, once);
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
    const Mutex::Guard turn = co_await await_turn(opening_, write);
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

Client::Client(const ClientSetup& setup) : encryption_(setup.encryption) {
  ClientOptions options = setup.options;
  if (encryption_ != nullptr) options.encryption = encryption_.get();
  core_ = std::make_unique<Core>(setup.servers, options);
}

Client::~Client() = default;

Task<> Client::carry_out(Call& call, std::string operation, bool writes) {
  if (writes) return core_->write(call, std::move(operation));
  return core_->read(call, std::move(operation));
}

Task<> client_detail::Call::read_with(Client& client, std::string operation) {
  return client.carry_out(*this, std::move(operation), /*writes=*/false);
}

Task<> client_detail::Call::write_with(Client& client, std::string operation) {
  return client.carry_out(*this, std::move(operation), /*writes=*/true);
}

Task<WatchBatch> Client::watch(WatchPosition after, std::string prefix, Duration wait_max) {
  return core_->watches().next(after, std::move(prefix), wait_max);
}

bool Client::has_sent_write() const { return core_->has_sent_write(); }

Task<> Client::connect_in_background() { return core_->connect_in_background(); }

Task<> Client::close() { return core_->close(); }

Duration Client::operation_timeout() const { return core_->timeout(); }

Task<std::vector<MemberInfo>> Client::members() {
  using Call =
      client_detail::CallOf<std::vector<MemberInfo>, client_detail::CallKind::service_read>;
  return Call::run(*this, Call("members"), "list the members");
}

}  // namespace coracle::raft
