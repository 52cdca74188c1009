// The PostgreSQL client, with a real server.
#include <coracle/net/postgres.h>

#include <gtest/gtest.h>
#include <signal.h>

#include <chrono>
#include <cstdlib>
#include <fstream>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include <coracle/net/sim/network.h>
#include <coracle/net/tcp.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/retry.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/sim/simulation.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task_group.h>
#include "tests/apps/program.h"
#include "tests/libraries/postgres_server.h"
#include "tests/runtime/failures.h"
#include "tests/runtime/forked.h"
#include "tests/runtime/sweep.h"
#include "tests/runtime/temporary_directory.h"

namespace coracle::net {
namespace {

TEST_F(PostgresTest, ConnectsAgainAfterAFork) {
  run([]() -> Task<> {
    PostgresConnection database(options());
    const std::string before = co_await pid_of(database);
    const bool is_good = co_await passes_after_fork([&]() -> Task<bool> {
      const std::string lost = co_await error_of(database.query("select 1"));
      const std::string own = co_await pid_of(database);
      co_return lost != "no error" && own != before;
    });
    EXPECT_TRUE(is_good);
    const std::string after = co_await pid_of(database);
    EXPECT_EQ(after, before);
  }());
}

TEST_F(PostgresTest, TakesItsServersAndItsTimeoutFromAServiceFile) {
  const TemporaryDirectory folder;
  const std::string file = folder / "services";
  setenv("PGSERVICEFILE", file.c_str(), 1);
  run([&]() -> Task<> {
    const TcpListener silent = TcpListener::listen(Address::loopback(0));
    std::ofstream(file)
        << "[shop]\nhost=127.0.0.1,localhost\nport=" << silent.local_address().port() << ","
        << from_environment("POSTGRES_PORT")
        << "\nuser=tester\ndbname=postgres\nconnect_timeout=2\nkeepalives_idle=77\npassword="
        << from_environment("SERVER_PASSWORD") << "\n";
    const postgres_detail::Options merged = postgres_detail::parse_options("service=shop port=1,2");
    EXPECT_EQ(merged.at("connect_timeout") + " " + merged.at("keepalives_idle") + " " +
                  merged.at("keepalives_count") + " " + merged.at("port"),
              "2 77 3 1,2");
    PostgresConnection database("service=shop");
    const std::string user = co_await ask_postgres(database, "select current_user");
    EXPECT_EQ(user, "tester");
    PostgresConnection unknown("service=none");
    const std::string why = co_await error_of(unknown.query("select 1"));
    EXPECT_NE(why.find("\"none\" not found"), std::string::npos) << why;
  }());
  unsetenv("PGSERVICEFILE");
}

TEST_F(PostgresTest, ACallThatFailsMayHaveCommitted) {
  run([]() -> Task<> {
    PostgresConnection database(options());
    co_await database.query("create temporary table parts(n int)");
    const std::string why = co_await error_of(
        database.query("do $$ begin insert into parts values (1); commit; raise 'late'; end $$"));
    EXPECT_NE(why.find("late"), std::string::npos) << why;
    const std::string count = co_await ask_postgres(database, "select count(*) from parts");
    EXPECT_EQ(count, "1");
  }());
}

TEST_F(PostgresTest, KeepsTextAsText) {
  run([]() -> Task<> {
    PostgresConnection database(options());
    for (const std::string text :
         {"Robert'); drop table students; --", "", "NULL", "$1 \\ \"", "käse\n\t\x01", "0"}) {
      const std::string back = co_await ask_postgres(database, "select $1::text", text);
      EXPECT_EQ(back, text);
    }
    const std::string null =
        co_await ask_postgres(database, "select $1::text is null", std::nullopt);
    EXPECT_EQ(null, "t");
    const std::string zero = co_await error_of(database.query("select $1", std::string("a\0b", 3)));
    EXPECT_EQ(zero, "text must not contain a zero byte");
  }());
}

TEST_F(PostgresTest, ReportsNoSuccessForWhatIsUndoneAtOnce) {
  run([]() -> Task<> {
    PostgresPool pool(options(), 1);
    for (const char* sql : {"begin", "set app.tenant = 'ann'"}) {
      const std::string why = co_await error_of(pool.query(sql));
      EXPECT_NE(why.find("acquire()"), std::string::npos) << why;
    }
    PostgresConnection database(options());
    co_await database.query("begin");
    co_await error_of(database.query("select 1 / 0"));
    const std::string why = co_await error_of(database.query("COMMIT"));
    EXPECT_EQ(why, "nothing was committed, because a statement had failed");
    co_await database.query("begin");
    co_await database.query("rollback");
  }());
}

TEST_F(PostgresTest, NeverComesBackWithASettingThatWasOverridden) {
  run([]() -> Task<> {
    const std::string tenant = "select coalesce(current_setting('app.tenant', true), '')";
    for (const bool by_function : {true, false}) {
      PostgresConnection database(options(), {.idle_max = 200ms});
      co_await database.query("set app.tenant = 'ann'");
      if (by_function) {
        co_await database.query("select set_config($1, 'bob', false)", "app.tenant");
      } else {
        co_await database.transaction(
            [&]() -> Task<> { co_await database.query("set app.tenant = 'bob'"); });
      }
      co_await sleep_for(250ms);
      const std::string kept = co_await ask_postgres(database, tenant);
      EXPECT_EQ(kept, "bob");
      const std::string lost =
          co_await error_of(database.query("select pg_terminate_backend(pg_backend_pid())"));
      EXPECT_NE(lost, "no error");
      const std::string after = co_await ask_postgres(database, tenant);
      EXPECT_EQ(after, "");
    }
  }());
}

TEST_F(PostgresTest, ComesBackWithASettingOnlyIfItWasStillInForce) {
  constexpr const char* kBob = "set app.tenant = 'bob'";
  constexpr const char* kFails = "insert into once values (1), (1)";
  const std::vector<std::pair<std::vector<std::string>, std::string>> cases = {
      {{"begin", kBob, "rollback", "begin", "commit"}, "ann"},
      {{"begin", kBob, "rollback and chain", "commit"}, "ann"},
      {{"begin", kBob, kFails, "commit", "begin", "commit"}, "ann"},
      {{"begin", "select set_config('app.tenant', 'a (false, b', TRUE )", "commit"}, "ann"},
      {{"begin", "select set_config('app.tenant', 'bob', $1)", "commit"}, "ann"},
      {{"select set_config('app.tenant', current_setting('app.x', true), 'f')"}, ""},
      {{"begin", kBob, "begin", "commit"}, ""},
      {{"begin", kBob, "savepoint a", "rollback to a", "commit"}, ""}};
  for (const auto& each : cases) {
    run([&]() -> Task<> {
      PostgresConnection database(options());
      co_await database.query("create temporary table once (id int unique initially deferred)");
      co_await database.query("set app.tenant = 'ann'");
      for (const std::string& sql : each.first) {
        const std::vector<PostgresValue> values(sql.find('$') == sql.npos ? 0 : 1, "true");
        co_await error_of(database.query(sql, values));
      }
      co_await error_of(database.query("select pg_terminate_backend(pg_backend_pid())"));
      const std::string after = co_await ask_postgres(
          database, "select coalesce(current_setting('app.tenant', true), '')");
      EXPECT_EQ(after, each.second) << testing::PrintToString(each.first);
    }());
  }
}

TEST_F(PostgresTest, ForgetsASettingUnderEachOfItsNames) {
  postgres_detail::Session session;
  for (const char* sql : {"SET TIME ZONE 'UTC'", "set schema 'ann'", "set app.tenant = 'ann'",
                          "set session authorization ann", "set app.kept = 1"})
    session.note(sql, {}, "SET", false);
  for (const char* name : {"TimeZone", "search_path", "App.Tenant", "session_authorization"})
    session.note("select set_config($1, 'bob', false)", {name}, "SELECT 1", false);
  ASSERT_EQ(session.settings().size(), 1U);
  EXPECT_EQ(session.settings()[0].name, "app.kept");
}

TEST_F(PostgresTest, ForgetsASettingThatACanceledStatementMayHaveOverridden) {
  for (const char* sql : {"set app.tenant = 'bob'", "reset all", "discard all", "select 1"}) {
    run([&]() -> Task<> {
      PostgresConnection database(options());
      co_await database.query("set app.tenant = 'ann'");
      const std::string pid = co_await pid_of(database);
      kill(std::stoi(pid), SIGSTOP);
      const auto thaw = [&]() -> Task<> {
        co_await sleep_for(100ms);
        kill(std::stoi(pid), SIGCONT);
      };
      co_await when_all(try_for(10ms, database.query(sql)), thaw());
      co_await error_of(database.query("select pg_terminate_backend(pg_backend_pid())"));
      const std::string after = co_await ask_postgres(
          database, "select coalesce(current_setting('app.tenant', true), '')");
      EXPECT_EQ(after, std::string(sql) == "select 1" ? "ann" : "") << sql;
    }());
  }
}

TEST_F(PostgresTest, BalancesOverTheAddressesOfOneName) {
  coracle::sim::Simulation world(1);
  sim::Network network(world);
  std::vector<Address> addresses;
  for (const char* name : {"a", "b", "c"})
    addresses.push_back(sim::Network::address_of(world.add_host(name), 0));
  network.set_addresses("db.test", addresses);
  for (const std::string balance : {"disable", "random"}) {
    const postgres_detail::Options server = {{"host", "db.test"}, {"load_balance_hosts", balance}};
    std::set<std::string> first;
    world.add_host(balance).start([&]() -> Task<> {
      for (int i = 0; i < 30; ++i) {
        const auto found = co_await postgres_detail::addresses_of(server);
        first.insert(found.front().at("hostaddr"));
      }
    });
    world.run_for(1min);
    EXPECT_EQ(first.size(), balance == "random" ? 3U : 1U);
  }
}

TEST_F(PostgresTest, TakesNumbersAndOptionalValues) {
  run([]() -> Task<> {
    PostgresConnection database(options());
    const std::optional<int> none;
    const std::optional<int> seven = 7;
    const PostgresResult row = co_await database.query(
        "select $1::int as a, $2::float8 as b, $3::bool as c, $4::int as d, $5::int as e", -5, 0.1,
        true, none, seven);
    EXPECT_EQ(row.at(0, "a"), "-5");
    EXPECT_EQ(row.at(0, "b"), "0.1");
    EXPECT_EQ(row.at(0, "c"), "t");
    EXPECT_EQ(row.at(0, "d"), std::nullopt);
    EXPECT_EQ(row.at(0, "e"), "7");
    const std::uint8_t small = 65;
    const std::string joined =
        co_await ask_postgres(database, "select $1::text || $2::text", 'A', small);
    EXPECT_EQ(joined, "A65");
  }());
}

TEST_F(PostgresTest, TakesNullPointersAndNamesAsTheyAre) {
  run([]() -> Task<> {
    PostgresConnection database(options());
    const char* const none = nullptr;
    const PostgresResult row = co_await database.query(
        R"(select $1::text as "userId", $2::text as userId, 3 as Other)", nullptr, none);
    EXPECT_EQ(row.at(0, "userId"), std::nullopt);
    EXPECT_EQ(row.at(0, "userid"), std::nullopt);
    EXPECT_EQ(row.at(0, "Other"), "3");
    const std::string cut =
        co_await error_of(database.query(std::string("select 1\0 where false", 21)));
    EXPECT_EQ(cut, "text must not contain a zero byte");
  }());
}

TEST_F(PostgresTest, GoesOnAfterARefusedStatement) {
  run([]() -> Task<> {
    PostgresConnection database(options());
    const std::string pid = co_await pid_of(database);
    co_await database.query("create temporary table once (id int primary key)");
    const PostgresResult done = co_await database.query("insert into once values (1)");
    EXPECT_EQ(done.done(), "INSERT 0 1");
    std::string code;
    try {
      co_await database.query("insert into once values (1)");
    } catch (const PostgresError& error) {
      code = error.sqlstate();
      EXPECT_NE(std::string(error.what()).find("duplicate key"), std::string::npos) << error.what();
    }
    EXPECT_EQ(code, "23505");
    const std::string copy = co_await error_of(database.query("copy once to stdout"));
    EXPECT_EQ(copy, "COPY is not supported");
    const std::string later = co_await pid_of(database);
    EXPECT_NE(later, pid);
  }());
}

TEST_F(PostgresTest, SaysWhyItCannotConnect) {
  run([]() -> Task<> {
    PostgresConnection intruder(options("127.0.0.1", "wrong"));
    const std::string refused = co_await error_of(intruder.query("select 1"));
    EXPECT_NE(refused.find("password authentication failed for user \"tester\""), refused.npos)
        << refused;
    PostgresConnection nowhere(options("nosuch.invalid"));
    const std::string unknown = co_await error_of(nowhere.query("select 1"));
    EXPECT_EQ(unknown.find("resolve nosuch.invalid: "), 0U) << unknown;
    PostgresConnection down("host=127.0.0.1 port=1");
    const std::string closed = co_await error_of(down.query("select 1"));
    EXPECT_NE(closed.find("Connection refused"), closed.npos) << closed;
    PostgresConnection wrong("hots=x");
    const std::string invalid = co_await error_of(wrong.query("select 1"));
    EXPECT_EQ(invalid, "invalid connection option \"hots\"");
  }());
}

TEST_F(PostgresTest, FindsTheServerInAList) {
  run([]() -> Task<> {
    const std::string port = from_environment("POSTGRES_PORT");
    for (const std::string& where :
         {"host=nosuch.invalid,localhost port=" + port, "host=127.0.0.1,localhost port=1," + port,
          "host=" + from_environment("POSTGRES_FOLDER") + " port=" + port}) {
      PostgresConnection database(where + " user=tester dbname=postgres password='" +
                                  from_environment("SERVER_PASSWORD") + "'");
      const std::string one = co_await ask_postgres(database, "select 1");
      EXPECT_EQ(one, "1") << where;
    }
  }());
}

// The next statement must not get the result of the one before. After `from`, the series would go
// into a file first, and a busy disk would delay the stop.
TEST_F(PostgresTest, StopsAStatementThatIsCanceled) {
  run([]() -> Task<> {
    PostgresConnection database(options());
    const std::string pid = co_await pid_of(database);
    for (const char* slow : {"select 'old' from pg_sleep(3600)",
                             "select repeat('x', 1000), generate_series(1, 1000000000)"}) {
      const auto result = co_await try_for(20ms, database.query(slow));
      EXPECT_FALSE(result.has_value());
      const std::string next = co_await ask_postgres(database, "select 'new'");
      EXPECT_EQ(next, "new");
    }
    const std::string later = co_await pid_of(database);
    EXPECT_EQ(later, pid);
  }());
}

TEST_F(PostgresTest, TransfersLargeValues) {
  run([]() -> Task<> {
    PostgresConnection database(options());
    const std::string large(3'000'000, 'x');
    const std::string back = co_await ask_postgres(database, "select $1 || 'y'", large);
    EXPECT_TRUE(back == large + "y");
    // Canceled at some point while it is sent or received.
    for (const Duration span : {0ms, 1ms, 5ms, 20ms}) {
      co_await try_for(span, database.query("select $1", large));
      const std::string next = co_await ask_postgres(database, "select 'new'");
      EXPECT_EQ(next, "new");
    }
  }());
}

TEST_F(PostgresTest, CommitsAllOrNothing) {
  run([]() -> Task<> {
    PostgresConnection database(options());
    co_await database.query("create temporary table kept (id int unique)");
    const auto insert = [&](int id) { return database.query("insert into kept values ($1)", id); };
    const auto count = [&] { return ask_postgres(database, "select count(*) from kept"); };
    co_await database.transaction([&]() -> Task<> {
      co_await insert(1);
      co_await insert(2);
    });
    std::string rows = co_await count();
    EXPECT_EQ(rows, "2");

    std::string why = co_await error_of(database.transaction([&]() -> Task<> {
      co_await insert(3);
      throw std::runtime_error("changed my mind");
    }));
    EXPECT_EQ(why, "changed my mind");
    why = co_await error_of(database.transaction([&]() -> Task<> {
      co_await insert(3);
      static_cast<void>(co_await error_of(insert(1)));  // ignores the failure
    }));
    EXPECT_EQ(why, "nothing was committed, because a statement had failed");
    const bool in_time = co_await try_for(20ms, database.transaction([&]() -> Task<> {
      co_await insert(3);
      co_await database.query("select pg_sleep(3600)");
    }));
    EXPECT_FALSE(in_time);
    rows = co_await count();
    EXPECT_EQ(rows, "2");
  }());
}

TEST_F(PostgresTest, ConnectsAgainButNotWithinATransaction) {
  run([]() -> Task<> {
    PostgresConnection database(options());
    PostgresConnection administrator(options());
    const auto end = [&](std::string pid) -> Task<> {
      co_await administrator.query("select pg_terminate_backend($1::int, 60000)", pid);
    };
    const std::string first = co_await pid_of(database);
    co_await end(first);
    const std::string lost = co_await error_of(database.query("select 1"));
    EXPECT_TRUE(lost.starts_with("the connection was lost, and with it")) << lost;
    const std::string second = co_await pid_of(database);
    EXPECT_NE(second, first);

    co_await administrator.query("create table if not exists lost (id int)");
    const std::string why = co_await error_of(database.transaction([&]() -> Task<> {
      co_await database.query("insert into lost values (1)");
      co_await end(second);
      static_cast<void>(co_await error_of(database.query("select 1")));
      co_await database.query("insert into lost values (2)");
    }));
    EXPECT_EQ(why, "the connection was lost during the transaction");
    const std::string rows = co_await ask_postgres(database, "select count(*) from lost");
    EXPECT_EQ(rows, "0");
  }());
}

TEST_F(PostgresTest, SharesFourConnections) {
  run([]() -> Task<> {
    PostgresPool database(options());
    std::multiset<std::string> pids;
    const auto ask = [&]() -> Task<> {
      const PostgresResult pid =
          co_await database.query("select pg_backend_pid() from pg_sleep(0.01)");
      pids.insert(only_value(pid));
    };
    co_await task_group([&](TaskGroup& group) -> Task<> {
      for (int i = 0; i < 12; ++i) group.spawn("ask", ask);
      co_return;
    });
    EXPECT_EQ(pids.size(), 12U);
    EXPECT_EQ(std::set<std::string>(pids.begin(), pids.end()).size(), 4U);
    const PostgresPool::Lease connection = co_await database.acquire();
    co_await connection->transaction([&]() -> Task<> { co_await connection->query("select 1"); });
  }());
}

TEST_F(PostgresTest, SurvivesARestartOfTheServer) {
  run([]() -> Task<> {
    PostgresPool database(options(), 2);
    const auto ask = [&] { return database.query("select pg_postmaster_start_time()"); };
    const PostgresResult first = co_await ask();
    std::string why;
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.spawn("slow", [&]() -> Task<> {
        why = co_await error_of(database.query("select 'slow' from pg_sleep(3600)"));
      });
      const char* running =
          "select count(*) from pg_stat_activity where query like '%''slow''%' "
          "and wait_event = 'PgSleep'";
      for (std::string count = "0"; count != "1";) {
        const PostgresResult result = co_await database.query(running);
        count = only_value(result);
      }
      std::ifstream file(from_environment("POSTGRES_FOLDER") + "/data/postmaster.pid");
      pid_t server = 0;
      file >> server;
      EXPECT_GT(server, 1);
      kill(server, SIGINT);
    });
    EXPECT_NE(why.find("terminating connection due to administrator command"), why.npos) << why;
    // The server that stops may still answer on the other connection.
    for (bool is_new = false; !is_new;) {
      const PostgresResult started = co_await retry(1000, 50ms, ask);
      is_new = only_value(started) != only_value(first);
    }
  }());
}

TEST_F(PostgresTest, LogsNotices) {
  std::string log;
  RunOptions logged;
  logged.log_sink = [&](std::string_view line) { log.append(line); };
  run(
      []() -> Task<> {
        PostgresConnection database(options());
        co_await database.query("do $$ begin raise notice 'take care'; end $$");
      }(),
      logged);
  EXPECT_NE(log.find(R"(postgres_notice text="NOTICE:  take care)"), log.npos) << log;
}

// Two rows in one transaction: whenever it is canceled, there are both if it has returned,
// otherwise none, and the connection is as good as new.
TEST_F(PostgresTest, CanBeCanceledAnywhere) {
  const auto ask = [](std::string sql) {
    std::string answer;
    run([](std::string asked, std::string& text) -> Task<> {
      PostgresConnection database(options());
      text = co_await ask_postgres(database, asked);
    }(std::move(sql), answer));
    return answer;
  };
  bool has_returned = false;
  const auto scenario = [&]() -> Task<> {
    has_returned = false;
    PostgresConnection database(options());
    const auto insert_two = [&]() -> Task<> {
      co_await database.query("insert into swept values (1)");
      co_await database.query("insert into swept values (2)");
    };
    const auto insert = [&]() -> Task<> {
      co_await database.transaction(insert_two);
      has_returned = true;
    };
    const auto use_again = [&]() -> Task<> {
      const std::string next = co_await ask_postgres(database, "select 'new'");
      EXPECT_EQ(next, "new");
    };
    co_await with_cleanup(insert(), use_again());
  };
  const auto take_rows = [&] {
    return ask("with gone as (delete from swept returning 1) select count(*) from gone");
  };
  run([]() -> Task<> {
    PostgresConnection database(options());
    co_await database.query("create table if not exists swept (id int)");
  }());
  const auto expect_what_it_said = [&] { EXPECT_EQ(take_rows(), has_returned ? "2" : "0"); };
  EXPECT_GT(sweep::cancel_everywhere(scenario, expect_what_it_said), 10);
  const auto expect_both_or_none = [&] {
    const std::string rows = take_rows();
    EXPECT_TRUE(rows == "0" || rows == "2") << rows;
  };
  EXPECT_GT(sweep::crash_everywhere(scenario, expect_both_or_none), 10);
}

TEST_F(PostgresTest, HasAProgramThatKeepsNotes) {
  const auto notes = [](std::vector<std::string> arguments) {
    arguments.insert(arguments.begin(), {Program::path("postgres_notes"), options()});
    Program program(std::move(arguments));
    EXPECT_EQ(program.wait(), 0);
    return program.printed();
  };
  EXPECT_EQ(notes({"milk", "it's late"}), "1 milk\n2 it's late\n");
  const std::string again = notes({"eggs"});
  EXPECT_NE(again.find("3 eggs\n"), again.npos) << again;
}

}  // namespace
}  // namespace coracle::net
