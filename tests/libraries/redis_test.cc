// The Redis client, with a real server.
#include <coracle/net/redis.h>

#include <gtest/gtest.h>
#include <signal.h>

#include <chrono>
#include <cstdlib>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include <coracle/runtime/combinators.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/retry.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/shielded.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task_group.h>
#include "tests/apps/program.h"
#include "tests/net/socket_option.h"
#include "tests/runtime/failures.h"
#include "tests/runtime/forked.h"
#include "tests/runtime/sweep.h"

namespace coracle::net {

using runtime_detail::ScopeGuard;

namespace {

using namespace std::chrono_literals;

std::uint16_t redis_port() {
  const char* port = std::getenv("REDIS_PORT");
  if (port == nullptr) ADD_FAILURE() << "REDIS_PORT is not set: start this with run.py";
  return static_cast<std::uint16_t>(std::atoi(port == nullptr ? "0" : port));
}

std::string redis_password() { return std::getenv("SERVER_PASSWORD"); }

// A client of the test server.
struct TestRedis : Redis {
  explicit TestRedis(Duration patience = 10s, const ConnectionLifetime& lifetime = {})
      : Redis("localhost", redis_port(), redis_password(), patience, lifetime) {}
};

Task<> wait_for_redis() {
  const auto ask = []() -> Task<> {
    TestRedis redis;
    co_await redis.command("PING");
  };
  co_await retry(1000, 50ms, ask);
}

class RedisTest : public testing::Test {
 protected:
  static void SetUpTestSuite() { run(wait_for_redis()); }
};

// Also under a blocking command. The kernel's part is not tested here.
TEST_F(RedisTest, WaitsHalfAMinuteForAPeerThatTakesNothing) {
  run([]() -> Task<> {
    TestRedis redis;
    const RedisReply reply = co_await redis.command("CLIENT", "INFO");
    const std::string info(reply.text().value());
    const std::size_t begin = info.find(" addr=") + 6;
    const Address own = Address::from(info.substr(begin, info.find(' ', begin) - begin));
    EXPECT_EQ(option_of(own, own.with_port(redis_port()), IPPROTO_TCP, TCP_USER_TIMEOUT), 30'000);
  }());
}

TEST_F(RedisTest, ConnectsAgainAfterAFork) {
  run([]() -> Task<> {
    TestRedis redis;
    const RedisReply before = co_await redis.command("CLIENT", "ID");
    const bool is_good = co_await passes_after_fork([&]() -> Task<bool> {
      const RedisReply own = co_await redis.command("CLIENT", "ID");
      co_return own.number() != before.number();
    });
    EXPECT_TRUE(is_good);
    const RedisReply after = co_await redis.command("CLIENT", "ID");
    EXPECT_EQ(after.number(), before.number());
  }());
}

TEST_F(RedisTest, KeepsBytesAsTheyAre) {
  run([]() -> Task<> {
    TestRedis redis;
    for (const std::string& text : {std::string("a\0b\r\n$5\r\n", 9), std::string(),
                                    std::string("\xff %s"), std::string(3'000'000, 'x')}) {
      co_await redis.command("SET", "key", text);
      const RedisReply reply = co_await redis.command("GET", "key");
      EXPECT_TRUE(reply.text() == text) << text.substr(0, 100);
    }
    co_await redis.command("SET", "key", 41);
    const RedisReply next = co_await redis.command("INCR", "key");
    EXPECT_EQ(next.number(), 42);
    const RedisReply both = co_await redis.command("MGET", "key", "none");
    EXPECT_EQ(both.list(), (std::vector<std::optional<std::string_view>>{"42", std::nullopt}));
    const RedisReply none = co_await redis.command("GET", "none");
    EXPECT_EQ(none.text(), std::nullopt);
  }());
}

TEST_F(RedisTest, SaysWhatIsWrong) {
  run([]() -> Task<> {
    TestRedis redis;
    co_await redis.command("SET", "text", "x");
    const std::string wrong = co_await error_of(redis.command("INCR", "text"));
    EXPECT_EQ(wrong, "ERR value is not an integer or out of range");
    const RedisReply still = co_await redis.command("GET", "text");
    EXPECT_EQ(still.text(), "x");

    Redis intruder("localhost", redis_port(), "wrong");
    const std::string refused = co_await error_of(intruder.command("PING"));
    EXPECT_EQ(refused.find("WRONGPASS"), 0U) << refused;
    Redis unknown("localhost", redis_port());
    const std::string nobody = co_await error_of(unknown.command("PING"));
    EXPECT_EQ(nobody, "NOAUTH Authentication required.");
    Redis down("127.0.0.1", 1);
    const std::string closed = co_await error_of(down.command("PING"));
    EXPECT_EQ(closed, "Connection refused");
    Redis nowhere("nosuch.invalid", 6379);
    const std::string no_name = co_await error_of(nowhere.command("PING"));
    EXPECT_EQ(no_name.find("resolve nosuch.invalid: "), 0U) << no_name;
  }());
}

// Sends a value and expects it back, several times.
Task<> echo_through(Redis& redis, int id) {
  for (int turn = 0; turn < 20; ++turn) {
    const std::string text = std::to_string(id) + "/" + std::to_string(turn);
    const RedisReply reply = co_await redis.command("ECHO", text);
    EXPECT_EQ(reply.text(), text);
  }
}

TEST_F(RedisTest, ServesManyTasksOnOneConnection) {
  run([]() -> Task<> {
    TestRedis redis;
    const auto connections = [&]() -> Task<std::int64_t> {
      const RedisReply info = co_await redis.command("INFO", "stats");
      const std::string text(*info.text());
      const std::string name = "total_connections_received:";
      co_return std::stoll(text.substr(text.find(name) + name.size()));
    };
    const std::int64_t before = co_await connections();
    co_await task_group([&](TaskGroup& group) -> Task<> {
      for (int id = 0; id < 100; ++id) {
        group.spawn("echo", echo_through, std::ref(static_cast<Redis&>(redis)), id);
      }
      co_return;
    });
    const std::int64_t after = co_await connections();
    EXPECT_EQ(after, before);
  }());
}

TEST_F(RedisTest, GivesNobodyTheReplyOfACanceledCommand) {
  run([]() -> Task<> {
    TestRedis redis;
    const std::string large(1'000'000, 'x');
    for (const Duration span : {0us, 50us, 200us, 1000us, 3000us}) {
      co_await try_for(span, redis.command("ECHO", large));
      co_await echo_through(redis, 7);
    }
  }());
}

TEST_F(RedisTest, ConnectsAgain) {
  run([]() -> Task<> {
    TestRedis redis;
    TestRedis administrator;
    const RedisReply id = co_await redis.command("CLIENT", "ID");
    co_await administrator.command("CLIENT", "KILL", "ID", id.number());
    const RedisReply next = co_await redis.command("CLIENT", "ID");  // nobody notices
    EXPECT_NE(next.number(), id.number());

    const std::string why = co_await error_of(administrator.command("SHUTDOWN", "NOSAVE"));
    EXPECT_EQ(why, "Server closed the connection");
    const auto ask = [&] { return redis.command("PING"); };
    const RedisReply back = co_await retry(1000, 50ms, ask);
    EXPECT_EQ(back.text(), "PONG");
  }());
}

TEST_F(RedisTest, GivesUpOnAServerThatDoesNotAnswer) {
  run([]() -> Task<> {
    TestRedis administrator;
    TestRedis redis(/*patience=*/500ms);
    co_await redis.command("PING");
    co_await administrator.command("CLIENT", "PAUSE", 3'600'000, "WRITE");
    const std::string why = co_await error_of(redis.command("SET", "a", "b"));
    co_await administrator.command("CLIENT", "UNPAUSE");
    EXPECT_EQ(why, "the server does not answer");
    const RedisReply back = co_await redis.command("PING");
    EXPECT_EQ(back.text(), "PONG");
  }());
}

Task<std::int64_t> number_in_info(Redis& redis, std::string name) {
  const RedisReply info = co_await redis.command("INFO");
  const std::string text(*info.text());
  co_return std::stoll(text.substr(text.find("\n" + name + ":") + name.size() + 2));
}

Task<> until_blocked(Redis& redis, int clients) {
  for (;;) {
    const std::int64_t blocked = co_await number_in_info(redis, "blocked_clients");
    if (blocked == clients) co_return;
    co_await sleep_for(1ms);
  }
}

Task<> kill_other_clients() {
  TestRedis administrator;
  co_await administrator.command("CLIENT", "KILL", "TYPE", "normal");
}

TEST_F(RedisTest, ReplacesASilentConnectionThoughCallersGiveUpEarlier) {
  run([]() -> Task<> {
    TestRedis redis(/*patience=*/500ms);
    const RedisReply before = co_await redis.command("CLIENT", "ID");
    const std::int64_t pid = co_await number_in_info(redis, "process_id");
    {
      kill(static_cast<pid_t>(pid), SIGSTOP);
      const ScopeGuard thaw([pid] { kill(static_cast<pid_t>(pid), SIGCONT); });
      for (int i = 0; i < 12; ++i) {
        const std::string why = co_await error_of(with_timeout(50ms, redis.command("PING")));
        EXPECT_NE(why, "no error");
      }
    }
    const auto ask = [&] { return redis.command("CLIENT", "ID"); };
    const RedisReply after = co_await retry(100, 50ms, ask);
    EXPECT_NE(after.number(), before.number());
  }());
}

TEST_F(RedisTest, StaysInItsDatabase) {
  run([]() -> Task<> {
    TestRedis redis;
    const auto expect_database = [&](std::string number) -> Task<> {
      co_await kill_other_clients();
      const RedisReply info = co_await redis.command("CLIENT", "INFO");
      EXPECT_NE(info.text()->find(" db=" + number + " "), std::string::npos) << *info.text();
    };
    co_await redis.command("select", 3);
    const std::string refused = co_await error_of(redis.command("SELECT", 9999));
    EXPECT_NE(refused, "no error");
    co_await expect_database("3");
    for (const char* end : {"DISCARD", "EXEC"}) {
      co_await expect_database("3");
      co_await redis.command("MULTI");
      co_await redis.command("SELECT", 4);
      co_await redis.command(end);
    }
    co_await expect_database("4");
    co_await when_all(redis.command("MULTI"), redis.command("PING"), redis.command("SELECT", 9999),
                      redis.command("EXEC"));
    co_await expect_database("4");
    co_await redis.command("RPUSH", "jobs of 4", "job");
    const RedisReply job = co_await redis.command("BLPOP", "jobs of 4", 1);
    EXPECT_EQ(job.list().size(), 2U);
  }());
}

TEST_F(RedisTest, DoesNotGoOnWithALostTransaction) {
  run([]() -> Task<> {
    TestRedis redis;
    for (const bool watches : {true, false}) {
      Task<RedisReply> begin = watches ? redis.command("WATCH", "balance") : redis.command("MULTI");
      co_await std::move(begin);
      co_await kill_other_clients();
      const std::string why = co_await error_of(redis.command("SET", "balance", "overwritten"));
      EXPECT_EQ(why, "the connection was lost during the transaction");
      const RedisReply balance = co_await redis.command("GET", "balance");
      EXPECT_EQ(balance.text(), std::nullopt);
    }
    co_await redis.command("WATCH", "balance");
    co_await redis.command("MULTI");
    co_await redis.command("EXEC");
    co_await kill_other_clients();
    co_await redis.command("PING");
  }());
}

TEST_F(RedisTest, KeepsOtherTasksOutOfATransaction) {
  run([]() -> Task<> {
    TestRedis redis;
    TestRedis second;
    Event begun;
    Event tried;
    const auto in_child = [&]() -> Task<> { co_await redis.command("SET", "own", "child"); };
    const auto owner = [&]() -> Task<> {
      co_await redis.command("WATCH", "own");
      co_await second.command("MULTI");
      co_await redis.command("MULTI");
      begun.set();
      co_await tried.wait();
      co_await when_all(in_child(), redis.command("GET", "own"));
      const RedisReply done = co_await redis.command("EXEC");
      EXPECT_EQ(done.as_list().size(), 2U);
      co_await second.command("DISCARD");
    };
    const auto stranger = [&]() -> Task<> {
      co_await begun.wait();
      const std::string why = co_await error_of(redis.command("GET", "own"));
      EXPECT_TRUE(why.starts_with("another task is in a transaction")) << why;
      tried.set();
    };
    co_await when_all(redis.command("MULTI"), redis.command("EXEC"));  // both inherit that claim
    co_await when_all(owner(), stranger());

    const auto leave_open = [&]() -> Task<> {
      co_await redis.command("MULTI");
      co_await redis.command("SET", "own", "abandoned");
    };
    co_await when_all(leave_open(), yield());
    const std::string why = co_await error_of(redis.command("EXEC"));
    EXPECT_TRUE(why.starts_with("a task has ended")) << why;
    const RedisReply kept = co_await redis.command("GET", "own");
    EXPECT_EQ(kept.text(), "child");
  }());
}

TEST_F(RedisTest, GoesOnForOthersAfterAMultiWithoutAnAnswer) {
  run([]() -> Task<> {
    TestRedis redis(/*patience=*/200ms);
    TestRedis other;
    Event lost;
    Event tried;
    co_await redis.command("PING");
    co_await other.command("CLIENT", "PAUSE", 1000);
    const auto owner = [&]() -> Task<> {
      const std::string why = co_await error_of(redis.command("MULTI"));
      EXPECT_EQ(why, "the server does not answer");
      lost.set();
      co_await tried.wait();
    };
    const auto stranger = [&]() -> Task<> {
      co_await lost.wait();
      co_await other.command("PING");
      const std::string why = co_await error_of(redis.command("PING"));
      EXPECT_FALSE(why.starts_with("another task")) << why;
      tried.set();
    };
    co_await when_all(owner(), stranger());
  }());
}

TEST_F(RedisTest, TellsATaskOfItsLostWriteAlsoInABranch) {
  run([]() -> Task<> {
    TestRedis redis;
    Event lost;
    const auto second = [&]() -> Task<> {
      co_await redis.command("SET", "second", 1);
      co_await lost.wait();
      const auto both = co_await when_all(error_of(redis.command("WAIT", 1, 1)), sleep_for(1ms));
      EXPECT_NE(std::get<0>(both), "no error");
    };
    const auto first = [&]() -> Task<> {
      co_await redis.command("SET", "first", 1);
      co_await redis.command("PING");
      co_await kill_other_clients();
      const std::string why = co_await error_of(redis.command("WAIT", 1, 1));
      EXPECT_NE(why, "no error");
      lost.set();
    };
    co_await when_all(second(), first());
  }());
}

TEST_F(RedisTest, BlocksOnAConnectionOfItsOwn) {
  run([]() -> Task<> {
    TestRedis redis(/*patience=*/1s);
    const auto push_late = [&]() -> Task<> {
      co_await until_blocked(redis, 1);
      co_await sleep_for(1500ms);
      co_await redis.command("RPUSH", "jobs", "first");
    };
    const auto both = co_await when_all(redis.command("BLPOP", "jobs", 0), push_late());
    EXPECT_EQ(std::get<0>(both).list().at(1), "first");

    co_await when_any(redis.command("blpop", "jobs", 3600), until_blocked(redis, 1));
    co_await until_blocked(redis, 0);
    co_await redis.command("RPUSH", "jobs", "second");
    const RedisReply kept = co_await redis.command("LPOP", "jobs");
    EXPECT_EQ(kept.text(), "second");
  }());
}

TEST_F(RedisTest, WaitsOnTheConnectionOfABlockingWriteToo) {
  run([]() -> Task<> {
    TestRedis redis;
    TestRedis observer;
    co_await redis.command("RPUSH", "waited", "job");
    co_await redis.command("BLMOVE", "waited", "moved", "LEFT", "RIGHT", 1);
    co_await when_any(redis.command("WAIT", 1, 0), until_blocked(observer, 2));
  }());
}

TEST_F(RedisTest, TellsEachTaskThatWaitCannotConfirmItsWrite) {
  run([]() -> Task<> {
    TestRedis redis;
    TestRedis administrator;
    Event is_lost;
    const RedisReply id = co_await redis.command("CLIENT", "ID");
    const auto write = [&]() -> Task<> {
      co_await redis.command("SET", "unconfirmed", 1);
      co_await is_lost.wait();
      const std::string why = co_await error_of(redis.command("WAIT", 1, 1));
      EXPECT_TRUE(why.starts_with("the connection of earlier commands was lost")) << why;
      co_await redis.command("SET", "unconfirmed", 1);
      const RedisReply replicas = co_await redis.command("WAIT", 1, 1);
      EXPECT_EQ(replicas.number(), 0);
    };
    const auto cut = [&]() -> Task<> {
      co_await redis.command("PING");
      co_await administrator.command("CLIENT", "KILL", "ID", id.number());
      is_lost.set();
    };
    co_await when_all(write(), write(), cut());
  }());
}

TEST_F(RedisTest, LetsNoBlockingCommandOvertakeSelectOrMulti) {
  run([]() -> Task<> {
    TestRedis redis;
    TestRedis other;
    co_await other.command("RPUSH", "queue", "job");
    co_await redis.command("PING");
    co_await when_all(redis.command("MULTI"), redis.command("BLPOP", "queue", 1),
                      redis.command("DISCARD"));
    co_await when_all(redis.command("SELECT", 6), redis.command("BLPOP", "queue", 0.01));
    const RedisReply left = co_await other.command("LLEN", "queue");
    EXPECT_EQ(left.number(), 1);
    const std::string refused = co_await error_of(redis.command("UNSUBSCRIBE", "a", "b"));
    EXPECT_EQ(refused, "UNSUBSCRIBE is not supported");
  }());
}

TEST_F(RedisTest, LogsInAsAUserAlsoWithANewPassword) {
  run([]() -> Task<> {
    Redis redis("localhost", redis_port());
    for (const std::string password : {"first", "second"}) {
      TestRedis administrator;
      co_await administrator.command("ACL", "SETUSER", "ann", "reset", "on", ">" + password,
                                     "+@all");
      co_await redis.command("HELLO", 2, "AUTH", "ann", password);
      co_await redis.command("HELLO");
      co_await kill_other_clients();
      const RedisReply user = co_await redis.command("ACL", "WHOAMI");
      EXPECT_EQ(user.text(), "ann");
      co_await kill_other_clients();
    }
  }());
}

TEST_F(RedisTest, LeavesAServerThatHasBecomeAReplica) {
  run([]() -> Task<> {
    TestRedis redis;
    TestRedis administrator;
    const RedisReply before = co_await redis.command("CLIENT", "ID");
    co_await administrator.command("REPLICAOF", "127.0.0.1", 1);
    const std::string why = co_await error_of(redis.command("SET", "a", "b"));
    co_await administrator.command("REPLICAOF", "NO", "ONE");
    EXPECT_TRUE(why.starts_with("READONLY")) << why;
    const RedisReply after = co_await redis.command("CLIENT", "ID");
    EXPECT_NE(after.number(), before.number()) << "it looks up the name again";
  }());
}

// hiredis before 1.0 cannot parse so many levels.
TEST_F(RedisTest, SaysWhyItCannotReadAReply) {
  run([]() -> Task<> {
    TestRedis redis(/*patience=*/1h);
    const std::string why =
        co_await error_of(redis.command("EVAL", "return {{{{{{{{{{1}}}}}}}}}}", 0));
    EXPECT_TRUE(why == "no error" || why.find("nested") != why.npos) << why;
    const std::string refused = co_await error_of(redis.command("subscribe", "news"));
    EXPECT_EQ(refused, "subscribe is not supported");
    const RedisReply next = co_await redis.command("ECHO", "new");
    EXPECT_EQ(next.text(), "new");
  }());
}

TEST_F(RedisTest, CanBeCanceledAnywhereWhileItBlocksOrConnectsAgain) {
  const auto scenario = []() -> Task<> {
    TestRedis redis;
    bool has_selected = false;
    const auto use = [&]() -> Task<> {
      co_await redis.command("SELECT", 5);
      has_selected = true;
      co_await kill_other_clients();
      co_await redis.command("BLPOP", "nothing", 0.001);
    };
    const auto use_again = [&]() -> Task<> {
      const auto ask = [&] { return redis.command("CLIENT", "INFO"); };
      const RedisReply info = co_await retry(3, 1ms, ask);  // a canceled KILL may come late
      EXPECT_TRUE(!has_selected || info.text()->find(" db=5 ") != std::string::npos);
    };
    co_await with_cleanup(use(), use_again());
  };
  EXPECT_GT(sweep::cancel_everywhere(scenario), 10);
}

TEST_F(RedisTest, CanBeCanceledAnywhere) {
  const auto scenario = []() -> Task<> {
    TestRedis redis;
    const auto use = [&]() -> Task<> {
      co_await task_group([&](TaskGroup& group) -> Task<> {
        for (int id = 0; id < 3; ++id) {
          group.spawn("ask", [&redis, id]() -> Task<> {
            const RedisReply reply = co_await redis.command("ECHO", id);
            EXPECT_EQ(reply.text(), std::to_string(id));
          });
        }
        co_return;
      });
    };
    const auto use_again = [&]() -> Task<> {
      const RedisReply reply = co_await redis.command("ECHO", "new");
      EXPECT_EQ(reply.text(), "new");
    };
    co_await with_cleanup(use(), use_again());
  };
  EXPECT_GT(sweep::cancel_everywhere(scenario), 10);
  EXPECT_GT(sweep::crash_everywhere(scenario), 10);
}

TEST_F(RedisTest, HasAProgramThatCountsVisits) {
  const auto visit = [](const std::string& password) {
    Program program({Program::path("redis_visits"), "localhost", std::to_string(redis_port()),
                     "--password", password, "ann", "ben", "ann"});
    program.wait();
    return program.printed();
  };
  EXPECT_EQ(visit(redis_password()), "ann 1\nben 1\nann 2\n");
  EXPECT_EQ(visit("wrong").find("redis_visits: WRONGPASS "), 0U);
}

TEST_F(RedisTest, TakesListsAndBytesAndChecksTypes) {
  run([]() -> Task<> {
    TestRedis redis;
    const std::map<std::string, int> numbers{{"n1", 41}, {"n2", -2}};
    const std::vector<std::byte> bytes(2);
    const std::vector<std::string> words{"MGET", "n1", "raw", "none"};
    co_await redis.command("MSET", numbers, "raw", bytes);
    RedisReply reply = co_await redis.command(words);
    EXPECT_THROW(static_cast<void>(reply.as_integer()), Error);
    const std::vector<RedisReply> all = reply.as_list();
    reply = co_await redis.command("INCR", "n2");
    EXPECT_EQ(reply.as_integer(), -1);
    EXPECT_THROW(static_cast<void>(reply.as_text()), Error);
    EXPECT_EQ(all.at(0).as_integer(), 41);
    EXPECT_EQ(all.at(0).as_double(), 41.0);
    EXPECT_EQ(all.at(1).as_text(), std::string(2, '\0'));
    EXPECT_THROW(static_cast<void>(all.at(1).as_integer()), Error);
    EXPECT_THROW(static_cast<void>(all.at(1).as_list()), Error);
    EXPECT_EQ(all.at(2).as_integer(), std::nullopt);
    const std::string why = co_await error_of(redis.command(std::vector<std::string>()));
    EXPECT_EQ(why, "a command must have a name");
  }());
}

TEST_F(RedisTest, NoErrorShowsAPassword) {
  run([]() -> Task<> {
    TestRedis redis;
    Redis by_url("redis://:sesame@localhost", redis_port());
    const auto all =
        co_await when_all(error_of(redis.command("HELLO", 2, "sesame")),
                          error_of(redis.command("ACL", "SETUSER", "a", "<sesame")),
                          error_of(by_url.command("PING")), error_of(redis.command("AUTH sesame")),
                          error_of(redis.command("HELO", 3, "AUTH", "me", "sesame")));
    for (const std::string& why :
         {std::get<0>(all), std::get<1>(all), std::get<2>(all), std::get<3>(all), std::get<4>(all)})
      EXPECT_TRUE(why != "no error" && why.find("sesame") == why.npos) << why;
  }());
}

TEST_F(RedisTest, SeesTheEndBehindALateReply) {
  run([]() -> Task<> {
    TestRedis redis;
    TestRedis other;
    const RedisReply id = co_await redis.command("CLIENT", "ID");
    co_await other.command("CLIENT", "PAUSE", 60'000, "WRITE");
    const std::string why = co_await error_of(with_timeout(10ms, redis.command("INCR", "late")));
    EXPECT_EQ(why, "wait for a reply from Redis: Connection timed out");
    co_await other.command("CLIENT", "UNPAUSE");
    for (bool is_done = false; !is_done;)
      is_done = (co_await other.command("GET", "late")).text().has_value();
    co_await other.command("CLIENT", "KILL", "ID", id.number());
    const RedisReply count = co_await redis.command("INCR", "late");
    EXPECT_EQ(count.number(), 2);
  }());
}

TEST_F(RedisTest, ALoginOutlivesItsCallerAndAnIdleConnectionIsClosed) {
  run([]() -> Task<> {
    TestRedis redis(1min, {.idle_max = 500ms});
    TestRedis other;
    const auto until_listed = [&](bool expected) -> Task<> {
      for (bool is_listed = !expected; is_listed != expected; co_await sleep_for(10ms)) {
        const RedisReply list = co_await other.command("CLIENT", "LIST");
        is_listed = list.text()->find("name=patient") != std::string::npos;
      }
    };
    const auto use = [&]() -> Task<> {
      co_await redis.command("CLIENT", "SETNAME", "patient");
      co_await until_listed(false);
      co_await try_for(0s, redis.command("PING"));
      co_await until_listed(true);
    };
    co_await with_timeout(1min, when_any(redis.connect_in_background(), use()));
  }());
}

TEST_F(RedisTest, AMaximumAgeKeepsOrderSettingsAndTransactions) {
  run([]() -> Task<> {
    TestRedis redis(10s, {.age_max = 0s});
    co_await redis.command("SELECT", 9);
    const auto all = co_await when_all(
        redis.command("CLIENT", "ID"), redis.command("SET", "aged", std::string(8'000'000, 'x')),
        redis.command("STRLEN", "aged"), redis.command("CLIENT", "ID"));
    EXPECT_EQ(std::get<2>(all).number(), 8'000'000);
    EXPECT_NE(std::get<0>(all).number(), std::get<3>(all).number());
    co_await when_all(redis.command("MULTI"), redis.command("MOVE", "aged", 0));
    co_await try_for(1ms, redis.connect_in_background());
    const RedisReply done = co_await redis.command("EXEC");
    EXPECT_EQ(done.as_list().at(0).as_integer(), 1);
  }());
}

TEST_F(RedisTest, LeavesAFormerPrimaryAfterTheErrorOfAnOldScript) {
  run([]() -> Task<> {
    TestRedis redis;
    const RedisReply before = co_await redis.command("CLIENT", "ID");
    co_await error_of(
        redis.command("EVAL", "return {err='ERR Error running script: -READONLY You'}", 0));
    const RedisReply after = co_await redis.command("CLIENT", "ID");
    EXPECT_NE(before.number(), after.number());
  }());
}

TEST_F(RedisTest, TurnsOffNagle) {
  run([]() -> Task<> {
    TestRedis redis;
    co_await redis.command("PING");
    std::set<int> settings;
    for (int socket = 3, value = 0; socket < 100; ++socket) {
      socklen_t size = sizeof(value);
      if (getsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &value, &size) == 0) settings.insert(value);
    }
    EXPECT_EQ(settings, std::set<int>{1});
  }());
}

}  // namespace
}  // namespace coracle::net
