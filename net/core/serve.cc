#include <coracle/net/serve.h>

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <utility>

#include <coracle/net/core/back_end.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/log_throttle.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/run/limit_reports.h>
#include <coracle/runtime/shielded.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/timeout.h>

namespace coracle::net::serve_detail {
namespace {

// How long to wait when no connection can be accepted.
constexpr Duration kPause = std::chrono::milliseconds(20);
// More than a queue holds. A stop must end even if new clients keep coming.
constexpr int kQueuedMax = 16384;

class Server {
 public:
  Server(Listener& listener, Handler& handler, ServeOptions options)
      : listener_(listener), handler_(handler), options_(options) {}

  Task<> run() {
    co_await task_group([this](TaskGroup& group) { return accept_and_serve(group); });
    co_await yield();  // throws Canceled: without an Error, only cancellation ends accept()
  }

 private:
  struct EndOfConnection {
    void operator()(Server* server) const {
      --server->open_;
      server->one_ended_.notify_all();
    }
  };
  // What the task of one connection calls. Not a coroutine, because of the memory: many connections
  // may be idle.
  struct Connection {
    static constexpr bool kHandlesFailure = true;  // spawned.h

    std::unique_ptr<Server, EndOfConnection> server;
    Stream stream;

    Task<> operator()() { return server->handle(std::move(stream)); }
    void failed() const { server->handle_failure(); }
  };

  // Two groups: cancellation reaches the accepting task at once. The connections are shielded from
  // it; hold() cancels them when their time to drain is over.
  Task<> accept_and_serve(TaskGroup& group) {
    accepting_ = &group;
    group.spawn("accept " + listener_.name(), &Server::accept, this);
    co_await shielded(Duration::max(),
                      task_group([this](TaskGroup& connections) { return hold(connections); }));
  }

  Task<> hold(TaskGroup& connections) {
    connections_ = &connections;
    Fiber::running().scope().mark_as_serving();
    co_await accepting_ended_.wait();
    const TimePoint deadline = deadline_after(now(), options_.drain);
    const bool is_used_by_others = listener_.servers() > 0 || listener_.is_accepting();
    if (now() < deadline && !is_used_by_others) take_queued_and_close();
    while (open_ > 0 && now() < deadline) co_await one_ended_.wait_until(deadline);
    connections.cancel();
  }

  Task<> accept() {
    ++listener_.servers();
    const runtime_detail::ScopeGuard at_end([this] {
      --listener_.servers();
      accepting_ended_.set();
    });
    for (;;) {
      if (open_ >= options_.connections_max) co_await room();
      Stream stream = co_await accept_one();
      begin(std::move(stream));
    }
  }

  Task<> room() {
    if (const std::uint64_t count = pauses_.count()) {
      log_warn("cannot_accept connections={} error=\"connections_max is reached\" count={}", open_,
               count);
    }
    const LimitWait wait("connections_max", listener_.name());
    while (open_ >= options_.connections_max) {
      BackEnd::current().silent_clients().make_room();
      co_await one_ended_.wait_until(deadline_after(now(), kPause));
    }
  }

  // Clients in the queue may have sent a request. Nothing else runs in between, because closing
  // resets those that arrive after the last accept.
  void take_queued_and_close() {
    for (int taken = 0; taken < kQueuedMax; ++taken) {
      Stream next = listener_.accept_queued();
      if (!next.connected()) break;
      begin(std::move(next));
    }
    listener_.stop_listening();
  }

  void begin(Stream stream) {
    ++open_;
    const std::string name = stream.peer_name();
    connections_->adopt(spawned::Child<std::tuple<Connection>>::make(
        {*connections_, name}, Connection{{this, {}}, std::move(stream)}));
  }

  Task<Stream> accept_one() {
    bool logged = false;
    for (std::optional<LimitWait> paused;;) {
      try {
        Stream stream = co_await listener_.accept();
        if (logged) log_info("accepts_again connections={}", open_);
        co_return stream;
      } catch (const Error& error) {
        const bool may_pass = is_forbidden(error) && error.operation() != "listen";
        if (!is_shortage(error) && !may_pass) throw;
        if (is_shortage(error)) BackEnd::current().silent_clients().make_room();
        if (!paused) {
          logged = report_pause(error);
          paused.emplace("descriptors", listener_.name());
        }
      }
      co_await sleep_for(kPause);
    }
  }

  // After both kinds of errors, a later accept may succeed.
  static bool is_shortage(const Error& error) {
    return error.code() == std::errc::too_many_files_open ||            // EMFILE: this process's
           error.code() == std::errc::too_many_files_open_in_system ||  // ENFILE
           error.code() == std::errc::not_enough_memory ||
           error.code() == std::errc::no_buffer_space ||
           error.code() == std::errc::no_stream_resources;
  }
  static bool is_forbidden(const Error& error) {
    return error.code() == std::errc::operation_not_permitted ||
           error.code() == std::errc::permission_denied;
  }

  Task<> handle(Stream stream) {
    Fiber::running().set_works_for_client();
    if (options_.encryption != nullptr) return encrypt_and_handle(std::move(stream));
    return handler_.handle(std::move(stream), accepting_ended_);
  }
  Task<> encrypt_and_handle(Stream stream) {
    stream =
        co_await options_.encryption->accept_unless_silent(std::move(stream), accepting_ended_);
    if (stream.connected()) co_await handler_.handle(std::move(stream), accepting_ended_);
  }

  // Called while the exception of a connection is being handled.
  void handle_failure() {
    try {
      throw;
    } catch (const Error& error) {
      report(error);
    } catch (const Canceled&) {
      throw;
    } catch (...) {
      if (options_.stop_on_bugs) throw;
      report_bug();
    }
  }

  // Returns whether it was logged.
  bool report_pause(const Error& error) {
    const std::uint64_t count = pauses_.count();
    if (count == 0) return false;
    log_warn("cannot_accept connections={} error={} count={}", open_, quote(error.what()), count);
    return true;
  }
  // A connection that is about to be canceled may still see its client leave.
  void report(const Error& error) {
    if (accepting_->canceled() && Duration(options_.drain) <= Duration::zero()) return;
    const std::uint64_t count = failures_.count();
    if (count > 0) log_info("connection_failed error={} count={}", quote(error.what()), count);
  }
  void report_bug() {
    const std::uint64_t count = bugs_.count();
    if (count == 0) return;
    log_error("handler_threw error={} count={}",
              quote(describe_exception(std::current_exception())), count);
  }

  Listener& listener_;
  Handler& handler_;
  ServeOptions options_;
  TaskGroup* accepting_ = nullptr;
  TaskGroup* connections_ = nullptr;
  std::size_t open_ = 0;
  Event accepting_ended_;
  Condition one_ended_;
  LogThrottle pauses_;    // with too many clients, each one that leaves ends a pause
  LogThrottle failures_;  // anyone can cause them, by resetting connections
  LogThrottle bugs_;      // counted separately, so that resets do not hide them
};

}  // namespace

Task<> serve_with(Listener& listener, Handler& handler, ServeOptions options) {
  Server server(listener, handler, options);
  co_await server.run();
}

}  // namespace coracle::net::serve_detail

namespace coracle::net {

Task<> ConnectionServer::serve(Stream stream) {
  Event never;
  co_await serve(std::move(stream), never);
}

}  // namespace coracle::net
