// PostgreSQL on an event loop, with its client library libpq. To use it in your project, copy this
// file and link libpq (Debian package libpq-dev).
//
//   PostgresPool database("host=db.example.com dbname=shop user=shop password=...");
//   const PostgresResult found =
//       co_await database.query("select id, email from customers where name = $1", name);
//   for (int row = 0; row < found.rows(); ++row) std::cout << *found.at(row, "id") << "\n";
//
// Always pass values as parameters. Text that becomes part of the SQL itself can change what it
// does.
#pragma once

#include <libpq-fe.h>
#include <unistd.h>

#include <array>
#include <charconv>
#include <concepts>
#include <cstdlib>
#include <map>
#include <memory>
#include <new>
#include <optional>
#include <sstream>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include <coracle/net/resolve.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/descriptor.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/mutex.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/run_blocking.h>
#include <coracle/runtime/semaphore.h>
#include <coracle/runtime/shielded.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/timeout.h>

namespace coracle {

// The server has refused a statement or a connection, or the connection was lost.
class PostgresError final : public Error {
 public:
  explicit PostgresError(std::string_view text, std::string_view sqlstate = "")
      : Error(EREMOTEIO, "use", "PostgreSQL"),
        text_(text.substr(0, text.find_last_not_of('\n') + 1)),
        sqlstate_(sqlstate) {}

  // What the server or libpq says: `ERROR:  relation "x" does not exist`, with details.
  [[nodiscard]] const char* what() const noexcept override { return text_.c_str(); }
  // The code of a refused statement, such as 23505 for a duplicate key. Empty if there was no
  // connection or it was lost: then nobody knows whether the statement was carried out.
  [[nodiscard]] const std::string& sqlstate() const { return sqlstate_; }

 private:
  std::string text_;
  std::string sqlstate_;
};

// A parameter of a statement, as text; nullopt is NULL. PostgreSQL converts it to the type that the
// statement needs, so `$1::int` and `$1::jsonb` work.
using PostgresValue = std::optional<std::string>;

template <class T>
PostgresValue to_postgres(const T& value) {
  if constexpr (std::same_as<T, std::nullopt_t>) {
    return std::nullopt;
  } else if constexpr (std::convertible_to<const T&, std::string_view>) {
    return std::string(std::string_view(value));
  } else if constexpr (std::same_as<T, bool>) {
    return value ? "true" : "false";
  } else if constexpr (std::is_arithmetic_v<T>) {
    std::array<char, 64> digits;
    return std::string(digits.data(), std::to_chars(digits.begin(), digits.end(), value).ptr);
  } else {  // a std::optional
    return value.has_value() ? to_postgres(*value) : std::nullopt;
  }
}

// What a statement has returned.
class PostgresResult {
 public:
  explicit PostgresResult(PGresult* result = nullptr) : result_(result) {}

  [[nodiscard]] int rows() const { return PQntuples(result_.get()); }

  // Returns    one value as text, nullopt if it is NULL. The text lives as long as this result.
  [[nodiscard]] std::optional<std::string_view> at(int row, int column) const {
    CORACLE_CHECK(row >= 0 && row < rows() && column >= 0 && column < PQnfields(result_.get()),
                  "a PostgresResult must have the row and the column that are asked for");
    if (PQgetisnull(result_.get(), row, column) != 0) return std::nullopt;
    const int bytes = PQgetlength(result_.get(), row, column);
    return std::string_view(PQgetvalue(result_.get(), row, column),
                            static_cast<std::size_t>(bytes));
  }
  [[nodiscard]] std::optional<std::string_view> at(int row, const char* column) const {
    return at(row, PQfnumber(result_.get(), column));
  }

  // Returns    what was done, and to how many rows: `UPDATE 3`.
  [[nodiscard]] std::string_view done() const { return PQcmdStatus(result_.get()); }

 private:
  friend class PostgresConnection;
  struct Clear {
    void operator()(PGresult* result) const { PQclear(result); }
  };

  std::unique_ptr<PGresult, Clear> result_;
};

// One connection, for one task at a time. Connects when it is first used, and again after it was
// lost, for example because the server was restarted. Settings and temporary tables are gone then.
class PostgresConnection {
 public:
  // `options` are those of libpq: "host=db dbname=shop", or "postgresql://me@db/shop".
  explicit PostgresConnection(std::string options) : options_(std::move(options)) {}

  // Runs one statement. `$1` in it is the first value, and so on.
  //   Returns    all rows. If they may need too much memory, declare a cursor in a transaction, and
  //              fetch some at a time.
  //   Throws     PostgresError; Error if the server's name is unknown.
  //   Canceled   tells the server to stop, and throws when it has. The connection stays usable.
  //   Requires   that no other task uses this connection.
  template <class... Values>
  [[nodiscard]] Task<PostgresResult> query(std::string sql, const Values&... values) {
    return run(std::move(sql), std::vector<PostgresValue>{to_postgres(values)...});
  }

  // Begins a transaction, awaits `work()`, and commits.
  //   Throws     PostgresError; what the work throws, after rolling back. If the connection is lost
  //              during the commit, nobody knows whether it was done.
  //   Canceled   rolls back, and throws. A commit that has begun is finished, and this returns.
  //   Requires   that `work` returns a Task<>, and uses this connection for its statements.
  template <class Work>
  [[nodiscard]] Task<> transaction(Work work) {
    static_assert(kSafeClosure<Work>, "with GCC 12, `work` must capture by reference");
    CORACLE_CHECK(!in_transaction_, "a transaction must not begin inside another one");
    return Transaction<Work>::run(*this, std::move(work));
  }

 private:
  friend class PostgresPool;

  struct Finish {
    // After a fork(), PQfinish() would end the connection for the process that has opened it, too.
    // So the new process gives up the little memory that it takes.
    void operator()(PGconn* connection) const {
      if (getpid() == opener) return PQfinish(connection);
      close(PQsocket(connection));
    }
    pid_t opener;
  };

  template <class Work>
  struct Transaction {
    static Task<> run(PostgresConnection& connection, Work work) {
      co_await with_cleanup(commit(connection, work), connection.end_transaction());
    }
    static Task<> commit(PostgresConnection& connection, Work& work) {
      co_await connection.query("begin");
      connection.in_transaction_ = true;
      co_await work();
      // Shielded, so that the caller finds out whether it was done.
      const PostgresResult ended = co_await shielded(kCleanupTimeout, connection.query("commit"));
      if (ended.done() != "COMMIT") {
        throw PostgresError("nothing was committed, because a statement had failed");
      }
    }
  };

  Task<PostgresResult> run(std::string sql, std::vector<PostgresValue> values) {
    const std::optional<Mutex::Guard> turn = turn_.try_lock();
    CORACLE_CHECK(turn.has_value(), "two tasks must not use one connection: use a PostgresPool");
    if (!is_usable()) {
      if (in_transaction_) throw PostgresError("the connection was lost during the transaction");
      co_await connect();
    }
    std::vector<const char*> texts;
    for (const PostgresValue& value : values) {
      if (value && value->find('\0') != std::string::npos) {
        throw PostgresError("text must not contain a zero byte");
      }
      texts.push_back(value ? value->c_str() : nullptr);
    }
    if (PQsendQueryParams(connection(), sql.c_str(), static_cast<int>(texts.size()), nullptr,
                          texts.data(), nullptr, nullptr, /*resultFormat: text*/ 0) == 0) {
      throw last_error();
    }
    co_return co_await with_cleanup(receive(), stop());
  }

  // Rolls back what was not committed.
  Task<> end_transaction() {
    in_transaction_ = false;
    const PGTransactionStatusType status = PQtransactionStatus(connection());
    if (status == PQTRANS_INTRANS || status == PQTRANS_INERROR) co_await query("rollback");
  }

  [[nodiscard]] PGconn* connection() const { return connection_.get(); }
  [[nodiscard]] PostgresError last_error() const {
    return PostgresError(PQerrorMessage(connection()));
  }

  // Notices that the server has closed the connection meanwhile: first come its last words, then
  // the end. A connection that is still active has results that nobody has read.
  [[nodiscard]] bool is_usable() {
    if (connection_.get_deleter().opener != getpid()) return false;
    return PQstatus(connection()) == CONNECTION_OK && PQconsumeInput(connection()) != 0 &&
           PQconsumeInput(connection()) != 0 && PQstatus(connection()) == CONNECTION_OK &&
           PQtransactionStatus(connection()) != PQTRANS_ACTIVE;
  }

  // The option connect_timeout has no effect on a connection that does not block.
  Task<> connect() {
    constexpr Duration kTimeout = std::chrono::seconds(10);
    const bool in_time = co_await try_for(kTimeout, open());
    if (!in_time) throw PostgresError("the server did not answer within 10 s");
  }

  void disconnect() {
    socket_.close();
    connection_.reset();
  }

  Task<> open() {
    disconnect();
    const std::map<std::string, std::string> options = co_await with_addresses(options_);
    std::vector<const char*> names;
    std::vector<const char*> values;
    for (const auto& [name, value] : options) {
      names.push_back(name.c_str());
      values.push_back(value.c_str());
    }
    names.push_back(nullptr);
    values.push_back(nullptr);
    connection_.get_deleter().opener = getpid();
    connection_.reset(PQconnectStartParams(names.data(), values.data(), /*expand_dbname=*/0));
    if (connection_ == nullptr) throw std::bad_alloc();
    if (PQstatus(connection()) == CONNECTION_BAD) throw last_error();
    PQsetNoticeProcessor(connection(), log_notice, nullptr);
    for (auto next = PGRES_POLLING_WRITING; next != PGRES_POLLING_OK;) {
      {
        // In each step, libpq may close its socket and open another one.
        Descriptor socket = Descriptor::borrow(PQsocket(connection()));
        if (next == PGRES_POLLING_READING) {
          co_await socket.readable();
        } else {
          co_await socket.writable();
        }
      }
      next = PQconnectPoll(connection());
      if (next == PGRES_POLLING_FAILED) throw last_error();
    }
    PQsetnonblocking(connection(), 1);
    socket_ = Descriptor::borrow(PQsocket(connection()));
  }

  // Sends the rest of the statement, and receives its result.
  Task<PostgresResult> receive() {
    while (const int left = PQflush(connection())) {
      if (left < 0) throw last_error();
      co_await socket_.writable();
    }
    PostgresResult last;
    for (;;) {
      PostgresResult next = co_await next_result();
      if (next.result_ == nullptr) break;
      last = std::move(next);
      const ExecStatusType status = PQresultStatus(last.result_.get());
      if (status == PGRES_COPY_IN || status == PGRES_COPY_OUT) {
        disconnect();  // libpq would report this result again and again
        throw PostgresError("COPY is not supported");
      }
    }
    if (PQresultStatus(last.result_.get()) == PGRES_FATAL_ERROR) {
      const char* sqlstate = PQresultErrorField(last.result_.get(), PG_DIAG_SQLSTATE);
      throw PostgresError(PQresultErrorMessage(last.result_.get()),
                          sqlstate == nullptr ? "" : sqlstate);
    }
    co_return last;
  }

  // Returns    nothing after the last result.
  Task<PostgresResult> next_result() {
    while (PQisBusy(connection()) != 0) {
      co_await socket_.readable();
      if (PQconsumeInput(connection()) == 0) throw last_error();
    }
    co_return PostgresResult(PQgetResult(connection()));
  }

  // After a cancellation: tells the server to stop, and reads what it still sends. Otherwise the
  // next statement would get that. A server that has not begun the statement yet ignores the
  // request, so this repeats it.
  Task<> stop() {
    if (PQtransactionStatus(connection()) != PQTRANS_ACTIVE) co_return;
    if (PQflush(connection()) != 0) {  // the server waits for the rest of a long statement
      disconnect();
      co_return;
    }
    for (bool has_stopped = false; !has_stopped;) {
      co_await request_stop();
      has_stopped = co_await try_for(std::chrono::milliseconds(200), skip_results());
    }
  }

  // Connects to the server once more, and waits for it: PQcancel() does not know any other way.
  Task<> request_stop() {
    const std::unique_ptr<PGcancel, void (*)(PGcancel*)> request(PQgetCancel(connection()),
                                                                 PQfreeCancel);
    std::array<char, 256> why;
    const bool sent = co_await run_blocking(
        [&] { return PQcancel(request.get(), why.data(), static_cast<int>(why.size())) != 0; });
    if (!sent) throw PostgresError(why.data());
  }

  Task<> skip_results() {
    for (bool more = true; more;) {
      const PostgresResult unwanted = co_await next_result();
      more = unwanted.result_ != nullptr;
    }
  }

  static void log_notice(void* /*context*/, const char* text) {
    log_info("postgres_notice text={}", quote(text));
  }

  // libpq would look up the server's name itself, and block the loop until a name server answers.
  // So this adds the addresses. There may be several servers: "host=db1,db2 port=5432,5433".
  static Task<std::map<std::string, std::string>> with_addresses(std::string text) {
    std::map<std::string, std::string> options = parse(text);
    for (const auto& [option, variable] : {std::pair("host", "PGHOST"), {"port", "PGPORT"}}) {
      const char* value = std::getenv(variable);
      if (value != nullptr) options.try_emplace(option, value);
    }
    if (!options.contains("host") || options.contains("hostaddr")) co_return options;

    std::istringstream hosts(options["host"]);
    std::istringstream ports(options["port"]);
    std::string port;
    std::string all_hosts;
    std::string all_addresses;
    std::string all_ports;
    std::optional<Error> failure;
    for (std::string host; std::getline(hosts, host, ',');) {
      std::getline(ports, port, ',');          // a single port is that of all servers
      std::vector<std::string> addresses{""};  // a folder that contains a Unix socket
      if (!host.starts_with('/') && !host.starts_with('@')) {
        addresses.clear();
        try {
          for (const net::Address& found : co_await net::resolve(host, 1)) {
            const std::string with_port = found.to_string();  // 127.0.0.1:1 or [::1]:1
            const std::size_t begin = with_port.starts_with('[') ? 1 : 0;
            addresses.push_back(with_port.substr(begin, with_port.size() - 2 - 2 * begin));
          }
        } catch (const Error& error) {
          failure = error;
        }
      }
      for (const std::string& address : addresses) {
        const char* comma = all_hosts.empty() ? "" : ",";
        all_hosts += comma + host;
        all_addresses += comma + address;
        all_ports += comma + port;
      }
    }
    if (all_hosts.empty() && failure) throw *failure;
    options["host"] = all_hosts;
    options["hostaddr"] = all_addresses;
    options["port"] = all_ports;
    co_return options;
  }

  static std::map<std::string, std::string> parse(const std::string& text) {
    // Notices within seconds that a server has vanished.
    std::map<std::string, std::string> options{
        {"client_encoding", "UTF8"}, {"keepalives_idle", "10"}, {"tcp_user_timeout", "10000"}};
    char* why = nullptr;
    const std::unique_ptr<PQconninfoOption, void (*)(PQconninfoOption*)> parsed(
        PQconninfoParse(text.c_str(), &why), PQconninfoFree);
    if (parsed == nullptr) {
      const std::unique_ptr<char, void (*)(void*)> reason(why, PQfreemem);
      throw PostgresError(why == nullptr ? "out of memory" : why);
    }
    for (const PQconninfoOption* option = parsed.get(); option->keyword != nullptr; ++option) {
      if (option->val != nullptr) options[option->keyword] = option->val;
    }
    return options;
  }

  const std::string options_;
  std::unique_ptr<PGconn, Finish> connection_;
  Descriptor socket_;  // after connection_, because it borrows its socket
  Mutex turn_;
  bool in_transaction_ = false;
};

// Several connections, shared by the tasks of a loop.
class PostgresPool {
 public:
  // Belongs to one task until it is destroyed.
  class Lease {
   public:
    Lease(PostgresPool& pool, Semaphore::Permit permit)
        : permit_(std::move(permit)), pool_(&pool), connection_(std::move(pool.free_.back())) {
      pool.free_.pop_back();
    }
    Lease(Lease&&) = default;
    Lease& operator=(Lease&&) = delete;
    ~Lease() {
      if (connection_ != nullptr) pool_->free_.push_back(std::move(connection_));
    }

    [[nodiscard]] PostgresConnection& operator*() const { return *connection_; }
    [[nodiscard]] PostgresConnection* operator->() const { return connection_.get(); }

   private:
    Semaphore::Permit permit_;
    PostgresPool* pool_;
    std::unique_ptr<PostgresConnection> connection_;
  };

  explicit PostgresPool(const std::string& options, std::size_t connections = 4)
      : permits_(connections) {
    for (std::size_t i = 0; i < connections; ++i) {
      free_.push_back(std::make_unique<PostgresConnection>(options));
    }
  }

  // Waits for a free connection, for a transaction or for several statements.
  //   Canceled   throws; no connection is lost.
  //   Borrows    this pool, until the lease is destroyed.
  [[nodiscard]] Task<Lease> acquire() {
    Semaphore::Permit permit = co_await permits_.acquire();
    co_return Lease(*this, std::move(permit));
  }

  // Like PostgresConnection::query(), on a free connection.
  template <class... Values>
  [[nodiscard]] Task<PostgresResult> query(std::string sql, const Values&... values) {
    return run(std::move(sql), std::vector<PostgresValue>{to_postgres(values)...});
  }

 private:
  Task<PostgresResult> run(std::string sql, std::vector<PostgresValue> values) {
    const Lease connection = co_await acquire();
    co_return co_await connection->run(std::move(sql), std::move(values));
  }

  Semaphore permits_;
  std::vector<std::unique_ptr<PostgresConnection>> free_;
};

}  // namespace coracle
