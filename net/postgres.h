// PostgreSQL, with its client library libpq. Link Coracle::postgres. docs/guide/databases.md is the
// guide.
//
//   net::PostgresPool database("host=db.example.com dbname=shop user=shop password=...");
//   const net::PostgresResult found =
//       co_await database.query("select id, email from customers where name = $1", name);
//   for (int row = 0; row < found.rows(); ++row) std::cout << *found.at(row, "id") << "\n";
//
// Always pass values as parameters. Text that becomes part of the SQL itself can change what it
// does.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <exception>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coracle/net/connection_lifetime.h>
#include <coracle/net/core/connector.h>
#include <coracle/net/postgres/link.h>
#include <coracle/net/postgres/servers.h>
#include <coracle/net/postgres/session.h>
#include <coracle/net/postgres_result.h>
#include <coracle/runtime/canceled.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/core/waiting_for.h>
#include <coracle/runtime/mutex.h>
#include <coracle/runtime/semaphore.h>
#include <coracle/runtime/shielded.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/timeout.h>

namespace coracle::net {

// One connection, for one task at a time. Belongs to one loop, and is not available in a
// simulation.
//
// Connects when it is first used, and again after it was lost, for example because the server was
// restarted, or has refused a write because it is no longer the primary. A failed statement is
// never repeated. Advisory locks, temporary tables and the like are gone with the connection, so a
// statement throws before one runs on the next connection, unless `lifetime` has ended it; then
// what SET has changed outside of a transaction is set again. If a transaction was open, statements
// throw until it is ended or another one begins. For statements that need no session, use a
// PostgresPool.
class PostgresConnection {
 public:
  // `options` are those of libpq: "host=db dbname=shop", or "postgresql://me@db/shop". Of several
  // servers, each gets `connect_timeout` (10 s by default) for each of its addresses.
  explicit PostgresConnection(std::string options, const ConnectionLifetime& lifetime = {})
      : options_(std::move(options)), lifetime_(lifetime) {}

  // As in PostgresPool, for a connection that belongs to none.
  [[nodiscard]] Task<> connect_in_background() {
    return connector_->run([this] { close_if_spent(); }, std::chrono::seconds(1));
  }

  // Runs one statement. `$1` in it is the first value, and so on. A list of values, such as a
  // std::vector<PostgresValue>, stands for all its elements; see also postgres_array().
  //   Returns    all rows. If they may need too much memory, declare a cursor in a transaction, and
  //              fetch some at a time.
  //   Throws     PostgresError, also for a COMMIT that rolls back; Error if the server's name is
  //              unknown.
  //   Canceled   tells the server to stop, and throws when it has; after 2 s, it closes the
  //              connection instead. The statement may have been carried out.
  //   Borrows    this connection until it returns.
  //   Requires   that no other task uses this connection.
  template <class... Values>
  [[nodiscard]] Task<PostgresResult> query(std::string sql, const Values&... values) {
    return run(std::move(sql), PostgresConnection::list_of(values...));
  }

  // Begins a transaction, awaits `work()`, and commits, however long that takes.
  //   Throws     PostgresError; what the work throws, after rolling back. If the commit fails
  //              without a sqlstate(), nobody knows whether it was done.
  //   Canceled   rolls back, and throws. A commit that has begun gets another 5 s: if it succeeds,
  //              this returns; if the server is silent, it throws PostgresError.
  //   Borrows    this connection, and what `work` refers to, until it returns.
  //   Requires   that `work` returns a Task<>, and uses this connection for its statements.
  template <class Work>
  [[nodiscard]] Task<> transaction(Work work) {
    return transaction(std::string(), std::move(work));
  }
  // The same with what follows BEGIN in SQL: "isolation level serializable".
  template <class Work>
  [[nodiscard]] Task<> transaction(const std::string& mode, Work work) {
    static_assert(kSafeClosure<Work>, "with GCC 12, `work` must capture by reference");
    CORACLE_CHECK(!is_working_, "a transaction must not begin inside another one");
    return Transaction<Work>::run(*this, "begin " + mode, std::move(work));
  }

 private:
  friend class PostgresPool;

  static constexpr std::string_view kLostSession = "08003";  // connection_does_not_exist

  template <class Work>
  struct Transaction {
    static Task<> run(PostgresConnection& connection, std::string begin, Work work) {
      if (connection.link_.is_in_transaction() && connection.link_.is_usable()) {
        throw PostgresError("there is already a transaction in progress", "25001");
      }
      const runtime_detail::ScopeGuard at_end([&connection] { connection.abandon_transaction(); });
      co_await with_cleanup(commit(connection, std::move(begin), work), connection.roll_back());
    }
    static Task<> commit(PostgresConnection& connection, std::string begin, Work& work) {
      co_await connection.query(std::move(begin));
      connection.is_working_ = true;
      co_await work();
      co_await connection.commit();
    }
  };

  template <class... Values>
  static std::vector<PostgresValue> list_of(const Values&... values) {
    std::vector<PostgresValue> list;
    [[maybe_unused]] const auto take = [&list](const auto& value) {
      list.push_back(to_postgres(value));
    };
    (database_detail::for_each_value(values, take), ...);
    return list;
  }

  [[nodiscard]] bool is_pooled() const { return connector_ != &own_connector_; }
  [[nodiscard]] bool is_too_old() const {
    return now() >= std::min(too_old_at_, deadline_after(used_at_, lifetime_.idle_max));
  }
  [[nodiscard]] bool has_read_only_server() const {
    return link_.has_refused_write() && link_.is_writable() != true && !session_.is_read_only();
  }
  // A user who has chosen a standby, or a read-only role, must not lose its advisory locks.
  [[nodiscard]] bool has_former_primary() const {
    return has_had_primary_ && has_read_only_server();
  }

  void close_if_spent() {
    if (turn_.locked() || connecting_.locked() || is_working_ || link_.is_resetting() ||
        link_.is_active() || link_.is_in_transaction())
      return;
    if (!link_.is_usable()) link_.close();
    close_if_too_old();
  }

  // The user has asked for this, so it is no loss.
  void close_if_too_old() {
    if (!is_too_old() || !link_.is_usable() || !session_.is_repeatable()) return;
    link_.close();
    is_in_use_ = false;
  }

  // Any statement may have changed the session, if only through a function.
  void end_lease() {
    if (std::exchange(is_in_use_, false)) {
      abandon_transaction();
      if (has_read_only_server()) link_.close();
      if (link_.is_usable()) link_.begin_reset();
    }
    session_ = {};
  }

  // A lease does not go on with another connection.
  void note_failure(const PostgresError& error) {
    session_.note_failure(/*is_refused=*/!error.sqlstate().empty() && link_.is_idle());
    const bool tells_of_loss = error.sqlstate().empty() || error.sqlstate() == kLostSession;
    if (tells_of_loss && !is_pooled() && !connecting_.locked() && !link_.is_usable())
      is_in_use_ = false;
  }

  [[nodiscard]] Mutex::Guard take_turn() {
    std::optional<Mutex::Guard> turn = turn_.try_lock();
    CORACLE_CHECK(turn.has_value(), "two tasks must not use one connection: use a PostgresPool");
    return *std::move(turn);
  }

  Task<PostgresResult> run(std::string sql, std::vector<PostgresValue> values) try {
    const Mutex::Guard turn = take_turn();
    if (!connecting_.locked() && link_.is_resetting()) co_await link_.finish_reset();
    if (!connecting_.locked() && !is_working_ && link_.is_idle()) {
      if (has_former_primary()) link_.close();
      if (!is_pooled()) close_if_too_old();
    }
    if (connecting_.locked() || !link_.is_usable()) co_await connect_for(sql);
    is_in_use_ = true;
    const runtime_detail::ScopeGuard at_end([&] {
      used_at_ = now();
      if (!link_.is_idle() && !link_.is_in_transaction()) return session_.lost_during(sql);
      session_.has_transaction = !link_.is_idle();
    });
    link_.send(sql, values);
    session_.note_sent(sql);
    PostgresResult result = co_await with_cleanup(link_.receive(), link_.stop());
    session_.note(sql, values, result.done(), !link_.is_idle());
    if (result.done() == "ROLLBACK" && postgres_detail::Session::commits(sql)) throw_uncommitted();
    co_return result;
  } catch (const PostgresError& error) {
    note_failure(error);
    throw;
  } catch (const Canceled&) {
    session_.note_canceled(sql, values);
    throw;
  }

  [[noreturn]] static void throw_uncommitted() {
    throw PostgresError("nothing was committed, because a statement had failed", "25P02");
  }

  // Never asks the server to stop: it may have committed, and only wait for a standby.
  Task<> commit() try {
    const Mutex::Guard turn = take_turn();
    if (!link_.is_usable()) throw postgres_detail::lost_transaction();
    link_.send("commit", {});
    session_.note_sent("commit");
    std::optional<PostgresResult> ended;
    try {
      ended = co_await link_.receive();
    } catch (const Canceled&) {  // the next await of the caller notices it
    }
    if (!ended)
      ended = co_await shielded(Duration::max(), try_for(kCleanupTimeout, link_.receive()));
    if (!ended) throw PostgresError("the commit got no answer: nobody knows whether it was done");
    if (ended->done() != "COMMIT") throw_uncommitted();
    session_.note_commit();
  } catch (const PostgresError& error) {
    note_failure(error);
    throw;
  }

  // Only saves the connection: closing it rolls back, too.
  Task<> roll_back() {
    if (!link_.is_in_transaction()) co_return;
    try {
      link_.send("rollback", {});
      static_cast<void>(co_await try_for(std::chrono::seconds(2), link_.receive()));
    } catch (const PostgresError&) {
      link_.close();
    }
  }

  void abandon_transaction() {
    is_working_ = session_.has_transaction = false;
    if (!link_.is_idle() && !connecting_.locked()) link_.close();
  }

  Task<> connect_for(const std::string& sql) {
    const runtime_detail::WaitingFor step("a connection to PostgreSQL");
    const auto turn = std::make_shared<Mutex::Guard>(co_await connecting_.lock());
    if (link_.is_usable()) co_return;  // by the attempt of an earlier caller
    if (is_working_) throw postgres_detail::lost_transaction();
    session_.check_after_loss(sql);
    if (is_in_use_) {
      throw PostgresError(
          std::string(
              "the connection was lost, and with it the locks and settings of its session") +
              (is_pooled() ? ": acquire another lease" : ""),
          kLostSession);
    }
    if (postgres_detail::Session::resets(sql)) session_.start_over();
    connects_since_ = now();
    const Connector::Attempt attempt = [this, turn] { return connect(); };
    co_await connector_->carry_out("PostgreSQL", attempt);
  }

  Task<> connect() {
    link_.close();
    const postgres_detail::Options options = postgres_detail::parse_options(options_);
    const Duration timeout = postgres_detail::connect_timeout_of(options);
    const std::vector<postgres_detail::Options> servers = postgres_detail::servers_of(options);
    std::exception_ptr unknown_name;
    std::string failures;
    for (const postgres_detail::Options& server : servers) {
      std::vector<postgres_detail::Options> addresses;
      try {
        addresses = co_await with_timeout(timeout, postgres_detail::addresses_of(server));
      } catch (const Error&) {
        unknown_name = std::current_exception();
      }
      for (const postgres_detail::Options& address : addresses) {
        try {
          const bool is_open = co_await try_for(timeout, open(address));
          if (is_open) co_return;
          failures += "the server " + quote(postgres_detail::option_of(address, "host")) +
                      " did not answer within " + options.at("connect_timeout") + " s\n";
        } catch (const PostgresError& error) {
          failures.append(error.what()).append("\n");
        }
      }
    }
    if (postgres_detail::may_split_password(options_, options))
      postgres_detail::throw_malformed(
          "connecting has failed; the URL has an @ after its host, so it probably");
    if (failures.empty()) std::rethrow_exception(unknown_name);
    throw PostgresError(failures);
  }

  Task<> open(const postgres_detail::Options& address) {
    bool is_set_up = false;
    const runtime_detail::ScopeGuard at_end([&] {
      if (!is_set_up) link_.close();
    });
    co_await link_.open(address);
    has_had_primary_ |= link_.is_writable().value_or(true);
    const auto settings = session_.settings();
    for (const postgres_detail::Session::Setting& setting : settings) {
      try {
        link_.send(setting.sql, {});
        co_await link_.receive();
      } catch (const PostgresError& error) {
        session_.has_refused_setting = !error.sqlstate().empty();
        throw;
      }
    }
    session_.has_refused_setting = false;
    session_.note_new_connection();
    is_set_up = true;
    used_at_ = now();
    too_old_at_ = end_of_age(lifetime_.age_max);
  }

  const std::string options_;
  const ConnectionLifetime lifetime_;
  Connector own_connector_;
  Connector* connector_ = &own_connector_;
  TimePoint too_old_at_ = kNever;
  TimePoint used_at_{};
  postgres_detail::Link link_;
  postgres_detail::Session session_;
  Mutex turn_;
  Mutex connecting_;  // meanwhile, only that attempt may use the link
  TimePoint connects_since_{};
  bool has_had_primary_ = false;
  bool is_working_ = false;  // for transaction()
  bool is_in_use_ = false;   // the user may rely on the session of the last statement
};

// Several connections, shared by the tasks of a loop.
class PostgresPool {
 public:
  // Belongs to one task until it is destroyed. A transaction that is still open then is rolled
  // back, and settings, locks and temporary tables are discarded. If its connection is lost after
  // its first statement, all further ones throw.
  class Lease {
   public:
    Lease(PostgresPool& pool, Semaphore::Permit permit)
        : permit_(std::move(permit)), pool_(&pool), connection_(pool.take_best()) {}
    Lease(Lease&&) = default;
    Lease& operator=(Lease&&) = delete;
    ~Lease() {
      if (connection_ == nullptr) return;
      connection_->end_lease();
      pool_->free_.push_back(std::move(connection_));
    }

    [[nodiscard]] PostgresConnection& operator*() const { return *connection_; }
    [[nodiscard]] PostgresConnection* operator->() const { return connection_.get(); }

   private:
    Semaphore::Permit permit_;
    PostgresPool* pool_;
    std::unique_ptr<PostgresConnection> connection_;
  };

  // Connects only when a connection is needed. `options`: as for PostgresConnection.
  explicit PostgresPool(const std::string& options, std::size_t connections = 4,
                        const ConnectionLifetime& lifetime = {})
      : permits_(connections) {
    for (std::size_t i = 0; i < connections; ++i) {
      free_.push_back(std::make_unique<PostgresConnection>(options, lifetime));
      free_.back()->connector_ = &connector_;
    }
  }

  // While this runs, an attempt to connect outlives a caller who is canceled, so a login may take
  // longer than any caller waits. Within a second, it also closes each unused connection that the
  // server has ended, or whose lifetime is over.
  //   Returns    never.
  //   Requires   that it does not run yet.
  [[nodiscard]] Task<> connect_in_background() {
    const auto close_spent = [this] {
      for (const auto& each : free_) each->close_if_spent();
    };
    return connector_.run(close_spent, std::chrono::seconds(1));
  }

  // Waits for a free connection, for a transaction or for several statements.
  //   Canceled   throws; no connection is lost.
  //   Borrows    this pool, until the lease is destroyed.
  [[nodiscard]] Task<Lease> acquire() {
    const runtime_detail::WaitingFor step("a free connection of the PostgreSQL pool");
    Semaphore::Permit permit = co_await permits_.acquire();
    co_return Lease(*this, std::move(permit));
  }

  // Like PostgresConnection::query(), on a free connection. Its session ends with the statement.
  //   Throws     also for BEGIN and SET.
  template <class... Values>
  [[nodiscard]] Task<PostgresResult> query(std::string sql, const Values&... values) {
    return run(std::move(sql), PostgresConnection::list_of(values...));
  }

 private:
  Task<PostgresResult> run(std::string sql, std::vector<PostgresValue> values) {
    const Lease connection = co_await acquire();
    PostgresResult result = co_await connection->run(std::move(sql), std::move(values));
    if (connection->link_.is_in_transaction() || result.done() == "SET") {
      throw PostgresError(
          "BEGIN and SET would end with this statement: acquire() a connection for them", "0A000");
    }
    co_return result;
  }

  // The better ones come first. An attempt that has lasted for a second may hang.
  enum class Prospect : std::uint8_t { ready, resetting, connecting, closed, overdue };
  static Prospect prospect_of(PostgresConnection& connection) {
    if (connection.connecting_.locked())
      return now() - connection.connects_since_ < std::chrono::seconds(1) ? Prospect::connecting
                                                                          : Prospect::overdue;
    if (connection.is_too_old()) connection.link_.close();
    if (connection.link_.is_resetting()) return Prospect::resetting;
    return connection.link_.is_idle() ? Prospect::ready : Prospect::closed;
  }

  std::unique_ptr<PostgresConnection> take_best() {
    auto best = free_.rbegin();
    for (auto each = best; each != free_.rend() && prospect_of(**best) != Prospect::ready; ++each) {
      if (prospect_of(**each) < prospect_of(**best)) best = each;
    }
    std::unique_ptr<PostgresConnection> taken = std::move(*best);
    free_.erase(std::next(best).base());
    return taken;
  }

  Connector connector_;
  Semaphore permits_;
  std::vector<std::unique_ptr<PostgresConnection>> free_;
};

}  // namespace coracle::net
