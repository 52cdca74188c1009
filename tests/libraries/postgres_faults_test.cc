// The PostgreSQL client, with a server that is slow, frozen, or replaced by its standby.
#include <signal.h>

#include <fstream>
#include <set>
#include <string>

#include <coracle/net/tcp.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/sleep.h>
#include "tests/libraries/postgres_server.h"
#include "tests/runtime/failures.h"
#include "tests/runtime/sweep.h"

namespace coracle::net {
namespace {

// Stops the process of one connection, and the one that takes new connections.
class FrozenPostgres {
 public:
  explicit FrozenPostgres(const std::string& backend) : backend_(std::stoi(backend)) {
    std::ifstream(from_environment("POSTGRES_FOLDER") + "/data/postmaster.pid") >> postmaster_;
    signal_both(SIGSTOP);
  }
  FrozenPostgres(const FrozenPostgres&) = delete;
  FrozenPostgres& operator=(const FrozenPostgres&) = delete;
  ~FrozenPostgres() { signal_both(SIGCONT); }

 private:
  void signal_both(int number) const {
    ASSERT_GT(postmaster_, 1);
    kill(postmaster_, number);
    kill(backend_, number);
  }

  pid_t backend_;
  pid_t postmaster_ = 0;
};

Task<> terminate_backend(std::string pid) {
  PostgresConnection administrator(options());
  co_await administrator.query("select pg_terminate_backend($1::int, 60000)", pid);
}

Task<> expect_lost_session(PostgresConnection& database) {
  const std::string why = co_await error_of(database.query("select 1"));
  EXPECT_PRED_FORMAT2(testing::IsSubstring, "with it the locks and settings", why);
}

Task<> until_postgres_says(std::string sql, std::string expected) {
  PostgresConnection observer(options());
  for (;;) {
    const std::string said = co_await ask_postgres(observer, sql);
    if (said == expected) co_return;
    co_await sleep_for(10ms);
  }
}

TEST_F(PostgresTest, EndsAStatementOfAFrozenServer) {
  run([]() -> Task<> {
    PostgresConnection database(options());
    const std::string before = co_await pid_of(database);
    {
      const FrozenPostgres frozen(before);
      const auto result = co_await try_for(50ms, database.query("select 'old'"));
      EXPECT_FALSE(result.has_value());
    }
    co_await expect_lost_session(database);
    const std::string after = co_await pid_of(database);
    EXPECT_NE(after, before) << "a late request would stop the next statement";
  }());
}

// libpq reads less than a record, and the rest waits in OpenSSL.
TEST_F(PostgresTest, ReadsLargeTlsRecords) {
  run([]() -> Task<> {
    const std::string proxy = " port=" + from_environment("POSTGRES_TLS_PORT");
    for (const int width : {1000, 6000, 6500, 8000}) {
      PostgresConnection database(options("127.0.0.1") + proxy +
                                  " sslmode=require gssencmode=disable channel_binding=disable");
      const PostgresResult result = co_await with_timeout(
          60s, database.query("select repeat('x', $1) from generate_series(1, 5)", width));
      EXPECT_EQ(result.rows(), 5);
    }
  }());
}

TEST_F(PostgresTest, FindsThePromotedStandby) {
  run([]() -> Task<> {
    const std::string primary = from_environment("POSTGRES_PORT");
    const std::string standby = from_environment("POSTGRES_STANDBY_PORT");
    const std::string both =
        options("127.0.0.1,127.0.0.1") + " connect_timeout=2 port=" + primary + "," + standby;
    PostgresConnection of_standby(options() + " port=" + standby);
    const auto ask = [&] { return of_standby.query("select 1"); };
    co_await retry(1000, 50ms, ask);
    PostgresConnection reader(both + " target_session_attrs=prefer-standby");
    std::string port = co_await ask_postgres(reader, "show port");
    EXPECT_EQ(port, standby);

    PostgresConnection writer(both + " target_session_attrs=read-write");
    port = co_await ask_postgres(writer, "show port");
    EXPECT_EQ(port, primary);
    const std::string pid = co_await pid_of(writer);
    const FrozenPostgres frozen(pid);
    co_await of_standby.query("select pg_promote()");
    const auto lost = co_await try_for(50ms, writer.query("select 1"));
    EXPECT_FALSE(lost.has_value());
    co_await expect_lost_session(writer);
    co_await writer.query("create table after_failover (id int)");
    port = co_await ask_postgres(writer, "show port");
    EXPECT_EQ(port, standby);
  }());
}

// Its commits wait for a lock, until the administrator gives that up.
Task<> make_commits_wait(PostgresConnection& database, PostgresConnection& administrator) {
  co_await administrator.query("select pg_advisory_lock(7)");
  co_await database.query("create temporary table paid (id int)");
  co_await database.query(
      "create function pg_temp.wait() returns trigger language plpgsql as "
      "$$ begin perform pg_advisory_xact_lock(7); return null; end $$");
  co_await database.query(
      "create constraint trigger wait after insert on paid initially deferred "
      "for each row execute function pg_temp.wait()");
}

Task<> until_a_commit_waits() {
  return until_postgres_says("select count(*) from pg_locks where not granted", "1");
}

TEST_F(PostgresTest, FinishesASlowCommit) {
  for (const bool is_canceled : {false, true}) {
    run([](bool cancels) -> Task<> {
      PostgresConnection database(options());
      PostgresConnection administrator(options());
      co_await make_commits_wait(database, administrator);
      bool has_returned = false;
      const auto pay = [&]() -> Task<> {
        co_await database.transaction(
            [&]() -> Task<> { co_await database.query("insert into paid values (1)"); });
        has_returned = true;
      };
      const auto pay_or_cancel = [&]() -> Task<> {
        co_await when_any(pay(), until_a_commit_waits());
      };
      const auto release = [&]() -> Task<> {
        co_await until_a_commit_waits();
        co_await sleep_for(cancels ? 200ms : kCleanupTimeout + 500ms);
        co_await administrator.query("select pg_advisory_unlock(7)");
      };
      Task<> paying = cancels ? pay_or_cancel() : pay();
      co_await when_all(std::move(paying), release());
      EXPECT_TRUE(has_returned);
      const std::string rows = co_await ask_postgres(database, "select count(*) from paid");
      EXPECT_EQ(rows, "1");
    }(is_canceled));
  }
}

TEST_F(PostgresTest, SaysThatTheOutcomeOfACommitIsUnknown) {
  run([]() -> Task<> {
    PostgresConnection database(options());
    PostgresConnection administrator(options());
    co_await make_commits_wait(database, administrator);
    std::string why;
    const auto pay = [&]() -> Task<> {
      why = co_await error_of(database.transaction(
          [&]() -> Task<> { co_await database.query("insert into paid values (1)"); }));
    };
    co_await when_any(pay(), until_a_commit_waits());
    EXPECT_EQ(why, "the commit got no answer: nobody knows whether it was done");
    const std::string next = co_await ask_postgres(database, "select 'new'");
    EXPECT_EQ(next, "new");
  }());
}

TEST_F(PostgresTest, ForgetsASettingThatACommitWithoutAnswerMayHaveOverridden) {
  for (const bool is_own : {false, true}) {
    run([&]() -> Task<> {
      PostgresConnection database(options());
      PostgresConnection administrator(options());
      co_await make_commits_wait(database, administrator);
      co_await database.query("set app.tenant = 'ann'");
      const auto work = [&]() -> Task<> {
        co_await database.query("set app.tenant = 'bob'");
        co_await database.query("insert into paid values (1)");
      };
      const auto pay = [&]() -> Task<> {
        if (!is_own) co_return co_await database.transaction(work);
        co_await database.query("begin");
        co_await work();
        co_await database.query("commit");
      };
      const auto end_session = [&]() -> Task<> {
        co_await until_a_commit_waits();
        co_await administrator.query(
            "select pg_terminate_backend(pid) from pg_locks where not granted");
      };
      co_await when_all(error_of(pay()), end_session());
      co_await error_of(database.query("select 1"));
      const std::string after = co_await ask_postgres(
          database, "select coalesce(current_setting('app.tenant', true), '')");
      EXPECT_EQ(after, "");
    }());
  }
}

TEST_F(PostgresTest, LetsALargeStatementWaitForALock) {
  run([]() -> Task<> {
    PostgresConnection database(options() + " tcp_user_timeout=300");
    PostgresConnection migration(options());
    co_await migration.query("create table if not exists large (content text)");
    co_await migration.query("begin");
    co_await migration.query("lock large");
    const std::string value(8'000'000, 'x');
    const auto finish = [&]() -> Task<> {
      co_await sleep_for(2s);
      co_await migration.query("commit");
    };
    const auto both =
        co_await when_all(database.query("insert into large values ($1)", value), finish());
    EXPECT_EQ(std::get<0>(both).done(), "INSERT 0 1");
  }());
}

TEST_F(PostgresTest, SendsWhileNotificationsWait) {
  run([]() -> Task<> {
    PostgresConnection database(options());
    PostgresConnection sender(options());
    co_await database.query("listen news");
    co_await sender.query(
        "select pg_notify('news', n || repeat('x', 7000)) from generate_series(1, 3000) n");
    const std::string large(20'000'000, 'x');
    const std::string length = co_await ask_postgres(database, "select length($1)", large);
    EXPECT_EQ(length, "20000000");
  }());
}

TEST_F(PostgresTest, HandsOutNoOpenTransaction) {
  run([]() -> Task<> {
    PostgresPool database(options(), 1);
    PostgresConnection observer(options());
    co_await observer.query("create table orders (id int)");
    const auto leave_open = [&]() -> Task<> {
      const PostgresPool::Lease connection = co_await database.acquire();
      co_await connection->query("begin isolation level serializable");
      co_await connection->query("insert into orders values (1)");
    };
    co_await leave_open();
    co_await database.query("insert into orders values (2)");
    const std::string kept = co_await ask_postgres(observer, "select sum(id) from orders");
    EXPECT_EQ(kept, "2");
    const auto ask_level = [&]() -> Task<> {
      const std::string level = co_await ask_postgres(observer, "show transaction_isolation");
      EXPECT_EQ(level, "serializable");
    };
    co_await observer.transaction("isolation level serializable", ask_level);
  }());
}

TEST_F(PostgresTest, DoesNotGoOnWithALostTransactionOfTheUser) {
  run([]() -> Task<> {
    PostgresConnection database(options());
    for (const std::string end : {"ROLLBACK", "/* again */ begin", "commit"}) {
      co_await database.query("begin");
      const std::string pid = co_await pid_of(database);
      co_await terminate_backend(pid);
      for (const char* sql : {"select 1", "rollback to one", "select 2"}) {
        const std::string why = co_await error_of(database.query(sql));
        EXPECT_EQ(why, "the connection was lost during the transaction") << sql;
      }
      const std::string why = co_await error_of(database.query(end));
      EXPECT_EQ(why == "no error", end != "commit") << why;
      co_await database.query("select 3");
    }
  }());
}

TEST_F(PostgresTest, RepeatsSettingsOnANewConnection) {
  run([]() -> Task<> {
    PostgresConnection database(options());
    for (const char* sql : {"set search_path = first", "SET SESSION search_path TO second",
                            "set work_mem = '7MB'", "reset work_mem"}) {
      co_await database.query(sql);
    }
    const std::string pid = co_await pid_of(database);
    co_await terminate_backend(pid);
    co_await expect_lost_session(database);
    const std::string path = co_await ask_postgres(database, "show search_path");
    EXPECT_EQ(path, "second");
    const std::string memory = co_await ask_postgres(database, "show work_mem");
    EXPECT_EQ(memory, "4MB");
  }());
}

TEST_F(PostgresTest, KeepsSettingsWithSimilarNamesApart) {
  run([]() -> Task<> {
    PostgresConnection database(options());
    for (const char* sql : {"set session characteristics as transaction read only",
                            "set session characteristics as transaction deferrable",
                            R"(set "app"."tenant" = 'a')", R"(set "app"."usr" = 'b')"}) {
      co_await database.query(sql);
    }
    const std::string pid = co_await pid_of(database);
    co_await terminate_backend(pid);
    co_await expect_lost_session(database);
    const std::string both = co_await ask_postgres(
        database,
        "select current_setting('transaction_read_only') || current_setting('app.tenant')");
    EXPECT_EQ(both, "ona");
  }());
}

TEST_F(PostgresTest, RecoversFromASettingThatIsRefusedLater) {
  run([]() -> Task<> {
    PostgresConnection own(options());
    PostgresConnection administrator(options());
    co_await administrator.query("create role tenant");
    co_await own.query("set role tenant");
    const std::string pid = co_await pid_of(own);
    co_await terminate_backend(pid);
    co_await administrator.query("drop role tenant");
    co_await expect_lost_session(own);
    for (int attempt = 0; attempt < 2; ++attempt) {
      const std::string why = co_await error_of(own.query("select 1"));
      EXPECT_NE(why.find("\"tenant\" does not exist"), std::string::npos);
    }
    co_await own.query("discard all");
  }());
}

TEST_F(PostgresTest, NothingOfASessionReachesTheNextCaller) {
  run([]() -> Task<> {
    PostgresPool pool(options() + " options='-c app.pool=kept'", 1);
    const std::string look =
        "select concat(pg_backend_pid(), ' ', current_user, current_setting('app.pool'), "
        "current_setting('app.tenant', true), to_regclass('pg_temp.mine'), "
        "(select count(*) from pg_prepared_statements), (select count(*) from pg_cursors "
        "where name = 'mine'), (select count(*) from pg_listening_channels()))";
    const PostgresResult before = co_await pool.query(look);
    for (const char* sql :
         {"set app.tenant = 'ann'", "select set_config('app.tenant', 'bob', false)",
          "set app.pool = 'changed'", "set role pg_monitor", "create temp table mine (id int)",
          "prepare mine as select 1", "declare mine cursor with hold for select 1",
          "listen mine"}) {
      co_await error_of(pool.query(sql));  // SET is refused, after it has run
      const PostgresResult after = co_await pool.query(look);
      EXPECT_EQ(only_value(after), only_value(before)) << sql;
    }
    co_await pool.query("select pg_advisory_lock(99)");
    PostgresConnection other(options());
    co_await with_timeout(1min, other.query("select pg_advisory_lock(99)"));
  }());
}

TEST_F(PostgresTest, ALeaseDoesNotGoOnWithoutItsLock) {
  run([]() -> Task<> {
    PostgresPool pool(options(), 1);
    {
      const PostgresPool::Lease lease = co_await pool.acquire();
      co_await lease->query("select pg_advisory_lock(98)");
      const std::string pid = co_await pid_of(*lease);
      co_await terminate_backend(pid);
      for (int attempt = 0; attempt < 3; ++attempt) co_await expect_lost_session(*lease);
    }
    const PostgresResult pid = co_await pool.query("select pg_backend_pid()");
    co_await terminate_backend(only_value(pid));
    co_await pool.query("select 'between leases, nobody notices'");
  }());
}

TEST_F(PostgresTest, DoesNotCommitATransactionOfTheUser) {
  run([]() -> Task<> {
    PostgresConnection database(options());
    co_await database.query("begin");
    const std::string why = co_await error_of(database.transaction([]() -> Task<> { co_return; }));
    EXPECT_EQ(why, "there is already a transaction in progress");
    co_await database.query("savepoint still_open");
    const std::string whole = co_await ask_postgres(database, "select $1::int", 100000.0);
    EXPECT_EQ(whole, "100000");
  }());
}

TEST_F(PostgresTest, LeavesThePoolWholeWhereverItIsCanceled) {
  const auto scenario = []() -> Task<> {
    PostgresPool database(options(), 1);
    const auto use = [&]() -> Task<> {
      co_await database.query("select set_config('application_name', 'swept', false)");
      const PostgresPool::Lease connection = co_await database.acquire();
      co_await connection->query("begin");
      co_await connection->query("select 'old'");
      co_await connection->query("commit");
    };
    const auto use_again = [&]() -> Task<> {
      const std::string why = co_await error_of(database.query("savepoint one"));
      EXPECT_NE(why.find("only be used in transaction blocks"), why.npos) << why;
    };
    co_await with_cleanup(use(), use_again(), 1min);
  };
  EXPECT_GT(sweep::cancel_everywhere(scenario), 10);
}

// New connections to the same server stand for the new primary.
TEST_F(PostgresTest, LeavesAFormerPrimaryAndRepeatsNothing) {
  run([]() -> Task<> {
    const std::string demote = "select set_config('default_transaction_read_only', 'on', false)";
    const std::string write = "insert into switched values (1)";
    PostgresPool pool(options(), 1);
    PostgresConnection own(options());
    co_await own.query("create table switched (n int)");
    co_await own.query("reset default_transaction_read_only");
    {
      const PostgresPool::Lease lease = co_await pool.acquire();
      co_await when_all(lease->query(demote), own.query(demote));
      co_await own.query("begin");
      const auto first =
          co_await when_all(error_of(lease->query(write)), error_of(own.query(write)));
      EXPECT_NE(std::get<0>(first).find("read-only"), std::string::npos);
    }
    const std::string still = co_await error_of(own.query(write));
    EXPECT_NE(still.find("transaction is aborted"), std::string::npos);
    co_await own.query("rollback");
    co_await expect_lost_session(own);
    co_await when_all(pool.query(write), own.query(write));
    const std::string rows = co_await ask_postgres(own, "select count(*) from switched");
    EXPECT_EQ(rows, "2");

    const std::string before = co_await pid_of(own);
    const std::vector<std::string> deliberate{"begin read only", write, "rollback",
                                              "set default_transaction_read_only = on", write};
    for (const std::string& sql : deliberate) co_await error_of(own.query(sql));
    const std::string after = co_await pid_of(own);
    EXPECT_EQ(after, before);

    PostgresConnection reader(options() + " options='-c default_transaction_read_only=on'");
    co_await reader.query("select pg_advisory_lock(88)");
    co_await error_of(reader.query(write));
    const std::string was_held = co_await ask_postgres(reader, "select pg_advisory_unlock(88)");
    EXPECT_EQ(was_held, "t");
  }());
}

TEST_F(PostgresTest, AnAttemptThatHangsDoesNotBlockThePool) {
  run([]() -> Task<> {
    std::optional<TcpListener> silent = TcpListener::listen(Address::loopback(0));
    PostgresPool pool(options("127.0.0.1,127.0.0.1") +
                      " connect_timeout=0 port=" + std::to_string(silent->local_address().port()) +
                      "," + from_environment("POSTGRES_PORT"));
    const auto ask = [&]() -> Task<> {
      co_await try_for(10ms, pool.query("select 1"));
      const TcpStream first = co_await silent->accept();
      silent.reset();
      for (bool has_result = false; !has_result;)
        has_result = (co_await try_for(100ms, pool.query("select 1"))).has_value();
    };
    co_await with_timeout(1min, when_any(pool.connect_in_background(), ask()));
  }());
}

TEST_F(PostgresTest, ALoginOutlivesItsCallers) {
  run([]() -> Task<> {
    PostgresPool pool(options() + " options='-c post_auth_delay=1'", 3);
    const auto ask = [&]() -> Task<> {
      std::string why = co_await error_of(with_timeout(100ms, pool.query("select 1")));
      EXPECT_EQ(why, "wait for a connection to PostgreSQL: Connection timed out");
      while (why != "no error")
        why = co_await error_of(with_timeout(100ms, pool.query("select 1")));
    };
    co_await with_timeout(1min, when_any(pool.connect_in_background(), ask()));
  }());
}

TEST_F(PostgresTest, AMaximumAgeInterruptsNoLeaseOrTransaction) {
  run([]() -> Task<> {
    PostgresPool pool(options(), 1, {.age_max = 0s});
    PostgresConnection own(options(), {.age_max = 0s});
    std::set<std::string> pids;
    for (int round = 0; round < 2; ++round) {
      const PostgresPool::Lease lease = co_await pool.acquire();
      co_await own.query("begin");
      for (int i = 0; i < 2; ++i) {
        pids.insert(co_await pid_of(*lease));
        pids.insert(co_await pid_of(own));
        co_await try_for(1ms, when_all(own.connect_in_background(), pool.connect_in_background()));
      }
      co_await own.query("commit");
    }
    EXPECT_EQ(pids.size(), 4);
  }());
}

TEST_F(PostgresTest, ClosesIdleConnections) {
  run([]() -> Task<> {
    PostgresPool pool(options() + " application_name=idler", 1, {.idle_max = 10ms});
    co_await pool.query("select 1");
    co_await with_timeout(
        1min, when_any(pool.connect_in_background(),
                       until_postgres_says(
                           "select count(*) from pg_stat_activity where application_name = 'idler'",
                           "0")));
    const PostgresResult name = co_await pool.query("show application_name");
    EXPECT_EQ(only_value(name), "idler");
  }());
}

TEST_F(PostgresTest, SeesTheEndBehindNotifications) {
  run([]() -> Task<> {
    PostgresConnection listener(options());
    PostgresConnection other(options());
    co_await listener.query("listen news");
    const std::string pid = co_await pid_of(listener);
    for (int i = 0; i < 7; ++i) co_await other.query("select pg_notify('news', repeat('x', 7000))");
    co_await terminate_backend(pid);
    co_await expect_lost_session(listener);
  }());
}

TEST_F(PostgresTest, NoErrorShowsAPassword) {
  for (const char* text :
       {"postgresql://me:sesame%zz@localhost/a", "postgresql+asyncpg://me:sesame@localhost/a",
        "postgresql://me:a@sesame@localhost/a", "postgresql://localhost:sesame/a@localhost/a",
        "jdbc:postgresql://localhost/a?password=sesame", "password=open sesame",
        "postgresql://me:a@127.0.0.1:1/sesame@db/a", "host=localhost;Password=sesame",
        "host= password=sesame", "host=postgres://me:sesame@localhost"}) {
    run([&]() -> Task<> {
      PostgresPool pool(text);
      const std::string why = co_await error_of(pool.query("select 1"));
      EXPECT_NE(why.find("is malformed"), why.npos) << why;
      EXPECT_EQ(why.find("sesame"), why.npos) << why;
    }());
  }
  EXPECT_NO_THROW(postgres_detail::parse_options(
      "host=@a,/run/b@c,@d user=me@example password=a://password=@"));
}

TEST_F(PostgresTest, TakesListsArraysAndBytes) {
  run([]() -> Task<> {
    PostgresPool pool(options());
    const std::vector<PostgresValue> odd{"a,b", "\"\\{}", "NULL", std::nullopt, "", " ü "};
    PostgresResult result = co_await pool.query(
        "select $1::text[] = array[$2, $3, $4, $5, $6, $7]::text[] and $8::int[] = '{}'",
        postgres_array(odd), odd, postgres_array(std::set<int>()));
    EXPECT_EQ(only_value(result), "t");
    std::vector<std::vector<std::byte>> blobs(2);
    for (int byte = 0; byte < 256; ++byte) blobs[0].push_back(static_cast<std::byte>(byte));
    result = co_await pool.query(
        "select $1::bytea, $2::bytea as empty, ($3::bytea[])[1], null::bytea, 'a'", blobs,
        postgres_array(blobs));
    EXPECT_EQ(result.bytes_at(0, 0), blobs[0]);
    EXPECT_EQ(result.bytes_at(0, "empty"), blobs[1]);
    EXPECT_EQ(result.bytes_at(0, 2), blobs[0]);
    EXPECT_TRUE(result.bytes_at(0, 3).empty());
    EXPECT_THROW(static_cast<void>(result.bytes_at(0, 4)), Error);
  }());
}

}  // namespace
}  // namespace coracle::net
