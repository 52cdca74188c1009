// One connection of libpq, from its opening to its end: sends a statement, receives its result, or
// stops it. Mechanism of postgres.h.
#pragma once

#include <dlfcn.h>
#include <libpq-fe.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <chrono>
#include <cstdlib>
#include <memory>
#include <new>
#include <optional>
#include <string>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include <coracle/net/postgres/servers.h>
#include <coracle/net/postgres_result.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/core/waiting_for.h>
#include <coracle/runtime/descriptor.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/oneshot.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/timeout.h>

namespace coracle::net::postgres_detail {

class Link {
 public:
  // Connects to one address.
  //   Throws     PostgresError.
  //   Requires   that it is closed.
  [[nodiscard]] Task<> open(Options options) {
    Handle opening(start_connection(options), Finish{getpid()});
    PQsetNoticeProcessor(opening.get(), log_notice, nullptr);
    auto next =
        PQstatus(opening.get()) == CONNECTION_BAD ? PGRES_POLLING_FAILED : PGRES_POLLING_WRITING;
    for (; next != PGRES_POLLING_OK; next = PQconnectPoll(opening.get())) {
      if (next == PGRES_POLLING_FAILED) throw PostgresError(PQerrorMessage(opening.get()));
      // In each step, libpq may close its socket and open another one.
      Descriptor socket = Descriptor::borrow(PQsocket(opening.get()));
      if (next == PGRES_POLLING_READING) {
        co_await readable(opening.get(), socket);
      } else {
        co_await socket.writable();
      }
    }
    PQsetnonblocking(opening.get(), 1);
    socket_ = Descriptor::borrow(PQsocket(opening.get()));
    connection_ = std::move(opening);
    user_timeout_ms_ = std::atoi(option_of(options, "tcp_user_timeout").c_str());
    has_user_timeout_ = true;
  }

  // The server rolls back what was not committed.
  void close() {
    socket_.close();
    connection_.reset();
    last_ = PostgresResult();
    has_refused_write_ = is_resetting_ = false;
  }

  // Has the server drop all that belongs to this session, and does not wait for that.
  //   Requires   is_idle().
  void begin_reset() {
    set_user_timeout(true);
    is_resetting_ = PQsendQuery(raw(), "discard all") != 0 && PQflush(raw()) == 0;
    has_refused_write_ = false;
    if (!is_resetting_) close();
  }
  // Takes the server's answer if it has arrived, and closes the connection unless it is a success.
  //   Returns    whether that answer is still missing.
  bool is_resetting() {
    if (is_resetting_ && (!is_own() || PQconsumeInput(raw()) == 0)) close();
    while (is_resetting_ && PQisBusy(raw()) == 0) {
      const PostgresResult next(PQgetResult(raw()));
      if (next.raw() == nullptr) {
        is_resetting_ = false;
      } else if (PQresultStatus(next.raw()) != PGRES_COMMAND_OK) {
        close();
      }
    }
    return is_resetting_;
  }
  [[nodiscard]] Task<> finish_reset() {
    const runtime_detail::WaitingFor step("a result from PostgreSQL");
    while (is_resetting()) co_await readable(raw(), socket_);
  }

  // Notices that the server has closed the connection meanwhile, however much it has said before.
  [[nodiscard]] bool is_usable() {
    if (!is_own()) return false;
    if (PQstatus(raw()) != CONNECTION_OK || PQconsumeInput(raw()) == 0) return false;
    pollfd end{.fd = PQsocket(raw()), .events = POLLRDHUP, .revents = 0};
    return poll(&end, 1, 0) <= 0 && PQstatus(raw()) == CONNECTION_OK && !is_active();
  }
  // Whether a statement has failed because its transaction, its session or the server is read-only.
  [[nodiscard]] bool has_refused_write() const { return has_refused_write_; }
  // Returns    nothing for servers before version 14, and for some proxies.
  [[nodiscard]] std::optional<bool> is_writable() const {
    for (const char* name : {"in_hot_standby", "default_transaction_read_only"}) {
      const char* const value = PQparameterStatus(raw(), name);
      if (value == nullptr) return std::nullopt;
      if (std::string_view(value) == "on") return false;
    }
    return true;
  }
  // Whether a statement has results that nobody has read.
  [[nodiscard]] bool is_active() const { return PQtransactionStatus(raw()) == PQTRANS_ACTIVE; }
  [[nodiscard]] bool is_idle() const { return PQtransactionStatus(raw()) == PQTRANS_IDLE; }
  [[nodiscard]] bool is_in_transaction() const {
    const PGTransactionStatusType status = PQtransactionStatus(raw());
    return status == PQTRANS_INTRANS || status == PQTRANS_INERROR;
  }

  // Begins a statement.
  //   Throws     PostgresError.
  void send(const std::string& sql, const std::vector<PostgresValue>& values) {
    std::size_t bytes = 0;
    const auto checked = [&bytes](const std::string& text) {
      if (text.find('\0') != text.npos)
        throw PostgresError("text must not contain a zero byte", "22021");
      bytes += text.size();
      return text.c_str();
    };
    std::vector<const char*> texts;
    for (const PostgresValue& value : values) texts.push_back(value ? checked(*value) : nullptr);
    const char* const statement = checked(sql);
    set_user_timeout(bytes <= kFitsInWindowBytes);
    if (PQsendQueryParams(raw(), statement, static_cast<int>(texts.size()), nullptr, texts.data(),
                          nullptr, nullptr, /*resultFormat: text*/ 0) == 0) {
      throw last_error();
    }
  }

  // Sends the rest of the statement, and waits for its result.
  //   Throws     PostgresError.
  //   Canceled   loses nothing: it can be called again.
  [[nodiscard]] Task<PostgresResult> receive() {
    const runtime_detail::WaitingFor step("a result from PostgreSQL");
    while (const int left = PQflush(raw())) {
      if (left < 0) throw last_error();
      // The server may wait until we read its notices and notifications.
      co_await when_any(socket_.readable(), socket_.writable());
      consume();
    }
    for (;;) {
      while (PQisBusy(raw()) != 0) {
        co_await readable(raw(), socket_);
        consume();
      }
      PostgresResult next(PQgetResult(raw()));
      if (next.raw() == nullptr) break;
      const ExecStatusType status = PQresultStatus(next.raw());
      if (status == PGRES_COPY_IN || status == PGRES_COPY_OUT || status == PGRES_COPY_BOTH) {
        close();  // libpq would report this result again and again
        throw PostgresError("COPY is not supported");
      }
      last_ = std::move(next);
    }
    drop_notifications();
    PostgresResult result = std::exchange(last_, PostgresResult());
    if (PQresultStatus(result.raw()) != PGRES_FATAL_ERROR) co_return result;
    const char* sqlstate = PQresultErrorField(result.raw(), PG_DIAG_SQLSTATE);
    const char* severity = PQresultErrorField(result.raw(), PG_DIAG_SEVERITY_NONLOCALIZED);
    // With FATAL, the server ends the connection, perhaps after the commit.
    const bool is_refusal = sqlstate != nullptr && (severity == nullptr || severity[0] == 'E');
    has_refused_write_ |= is_refusal && std::string_view(sqlstate) == "25006";
    throw PostgresError(PQresultErrorMessage(result.raw()), is_refusal ? sqlstate : "");
  }

  // Tells the server to stop the statement, and reads what it still sends. If that takes long, it
  // closes the connection: a late request would stop the next statement.
  //   Requires   a scope that is not canceled.
  [[nodiscard]] Task<> stop() {
    constexpr Duration kPatience = std::chrono::seconds(2);
    if (!is_active()) co_return;
    bool has_stopped = false;
    if (PQflush(raw()) == 0) {  // otherwise the server waits for the rest of a long statement
      const std::optional<bool> stopped = co_await try_for(kPatience, ask_until_stopped());
      has_stopped = stopped.value_or(false);
    }
    if (!has_stopped) close();
  }

 private:
  struct Finish {
    // After a fork(), PQfinish() would end the connection for the process that has opened it, too.
    // So the new process gives up the little memory that it takes.
    void operator()(PGconn* connection) const {
      if (getpid() == opener) return PQfinish(connection);
      ::close(PQsocket(connection));
    }
    pid_t opener;
  };
  using Handle = std::unique_ptr<PGconn, Finish>;

  static constexpr std::size_t kFitsInWindowBytes = std::size_t{16} << 10;

  [[nodiscard]] PGconn* raw() const { return connection_.get(); }
  [[nodiscard]] bool is_own() const { return connection_.get_deleter().opener == getpid(); }
  [[nodiscard]] PostgresError last_error() const { return PostgresError(PQerrorMessage(raw())); }

  static void log_notice(void* /*context*/, const char* text) {
    log_info("postgres_notice text={}", quote(text));
  }

  // The timeout also counts while a healthy server does not read, as when it waits for a lock. That
  // can only hold up a large statement. (tcp(7), TCP_USER_TIMEOUT)
  void set_user_timeout(bool is_on) {
    if (std::exchange(has_user_timeout_, is_on) == is_on) return;
    const int value = is_on ? user_timeout_ms_ : 0;
    setsockopt(PQsocket(raw()), IPPROTO_TCP, TCP_USER_TIMEOUT, &value, sizeof(value));
  }

  void consume() {
    if (PQconsumeInput(raw()) == 0) throw last_error();
    drop_notifications();
  }
  void drop_notifications() {
    while (PGnotify* const notification = PQnotifies(raw())) PQfreemem(notification);
  }

  // libpq may leave the rest of a large TLS record in OpenSSL, where the kernel does not see it.
  // The function that tells is looked up, so that programs need not link OpenSSL themselves.
  static Task<> readable(PGconn* connection, Descriptor& socket) {
    static const auto pending =
        reinterpret_cast<int (*)(const void*)>(dlsym(RTLD_DEFAULT, "SSL_pending"));
    const void* const tls = PQsslStruct(connection, "OpenSSL");
    if (tls != nullptr && pending == nullptr) {  // linked statically
      co_await try_for(std::chrono::milliseconds(50), socket.readable());
    } else if (tls == nullptr || pending(tls) == 0) {
      co_await socket.readable();
    }
  }

  // A server that has not begun the statement yet ignores the request, so this repeats it.
  //   Returns    false if the server cannot be asked.
  Task<bool> ask_until_stopped() {
    for (;;) {
      const bool is_asked = co_await ask_to_stop();
      if (!is_asked) co_return false;
      try {
        const auto result = co_await try_for(std::chrono::milliseconds(200), receive());
        if (result) co_return true;
      } catch (const PostgresError&) {
        co_return !is_active();
      }
    }
  }

  // PQcancel() connects once more, and waits for the server without a limit. So it runs on a thread
  // for which nothing has to wait.
  Task<bool> ask_to_stop() {
    constexpr int kThreadsMax = 256;
    static std::atomic<int> threads = 0;
    std::unique_ptr<PGcancel, void (*)(PGcancel*)> request(PQgetCancel(raw()), PQfreeCancel);
    if (request == nullptr || threads >= kThreadsMax) co_return false;
    Oneshot<bool> answer;
    ++threads;
    try {
      std::thread([own = std::move(request), sender = answer.sender()]() mutable {
        ::pthread_setname_np(::pthread_self(), "coracle-pg-stop");
        std::array<char, 256> why{};
        const bool is_sent = PQcancel(own.get(), why.data(), static_cast<int>(why.size())) != 0;
        own.reset();
        --threads;
        sender.complete(is_sent);
      }).detach();
    } catch (const std::system_error&) {
      --threads;
      co_return false;
    }
    co_return co_await answer.receive();
  }

  Handle connection_{nullptr, Finish{0}};
  Descriptor socket_;    // after connection_, because it borrows its socket
  PostgresResult last_;  // of a statement whose end has not arrived
  int user_timeout_ms_ = 0;
  bool has_user_timeout_ = true;
  bool has_refused_write_ = false;
  bool is_resetting_ = false;
};

}  // namespace coracle::net::postgres_detail
