// Who may compute next while many connections are being encrypted.
#include <coracle/net/core/handshake_turns.h>

#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <coracle/net/core/back_end.h>
#include <coracle/runtime/core/loop.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/run/driver.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task_group.h>
#include "tests/net/tls/tls_world.h"
#include "tests/runtime/standing_clock.h"

namespace coracle::net {
namespace {

using Step = HandshakeTurns::Step;

struct Seen {
  char name;
  std::uint32_t pass;
};

Task<> step(HandshakeTurns& turns, Step which, char name, std::vector<Seen>& steps) {
  const HandshakeTurns::Turn turn = co_await turns.take(which);
  steps.push_back({.name = name, .pass = Loop::current().pass()});
}

std::string names_of(const std::vector<Seen>& steps) {
  std::string names;
  for (const Seen& one : steps) names += one.name;
  return names;
}

// The number of turns depends on how long steps take, so only the test may move the clock.
void run_on_clock(Duration& time, Task<> main) {
  auto clock = std::make_unique<StandingClock>(time);
  clock->on_poll = [](TimePoint, bool) {};
  LoopDriver driver(std::move(clock), /*seed=*/1, {});
  driver.start(std::move(main));
  while (driver.step()) {
  }
  driver.finish();
}

TEST(HandshakeTurns, GoToThoseThatHaveBegunAndThenToTheNewest) {
  std::vector<Seen> steps;
  Duration time = 1h;
  run_on_clock(time, [](std::vector<Seen>& seen) -> Task<> {
    HandshakeTurns turns;
    co_await task_group([&](TaskGroup& group) -> Task<> {
      const HandshakeTurns::Turn held = co_await turns.take(Step::answer);
      group.spawn("a", step, std::ref(turns), Step::answer, 'a', std::ref(seen));
      group.spawn("b", step, std::ref(turns), Step::answer, 'b', std::ref(seen));
      group.spawn("c", step, std::ref(turns), Step::call, 'c', std::ref(seen));
      group.spawn("d", step, std::ref(turns), Step::go_on, 'd', std::ref(seen));
      co_await yield();
    });
  }(steps));
  EXPECT_EQ(names_of(steps), "dcba");
  for (std::size_t i = 1; i < steps.size(); ++i) {
    EXPECT_GT(steps[i].pass, steps[i - 1].pass) << "the loop must look for other input in between";
  }
}

// Perhaps the turn comes to one that has been canceled, but has not noticed yet.
TEST(HandshakeTurns, ArePassedOnByThoseThatGiveUp) {
  for (const bool has_noticed : {true, false}) {
    std::vector<Seen> steps;
    Duration time = 1h;
    run_on_clock(time, [](std::vector<Seen>& seen, bool waits) -> Task<> {
      HandshakeTurns turns;
      co_await task_group([&](TaskGroup& group) -> Task<> {
        std::optional<HandshakeTurns::Turn> held(co_await turns.take(Step::answer));
        group.spawn("a", step, std::ref(turns), Step::answer, 'a', std::ref(seen));
        co_await task_group([&](TaskGroup& canceled) -> Task<> {
          canceled.spawn("b", step, std::ref(turns), Step::answer, 'b', std::ref(seen));
          co_await yield();
          canceled.cancel();
          if (!waits) held.reset();
        });
      });
    }(steps, has_noticed));
    EXPECT_EQ(names_of(steps), "a");
  }
}

// Returns    how long 60 steps of 1 ms take, beside 50 tasks whose steps take 5 ms.
Duration time_of_steps_on_a_busy_loop() {
  Duration time = 1h;
  const auto compute = [&]() -> Task<> {
    for (;;) {
      time += 5ms;
      co_await yield();
    }
  };
  const auto main = [&]() -> Task<> {
    HandshakeTurns turns;
    const auto shake = [&]() -> Task<> {
      for (const Step step : {Step::answer, Step::go_on}) {
        const HandshakeTurns::Turn turn = co_await turns.take(step);
        time += 1ms;
      }
    };
    co_await task_group([&](TaskGroup& busy) -> Task<> {
      for (int i = 0; i < 50; ++i) busy.spawn("compute", compute);
      co_await task_group([&](TaskGroup& clients) -> Task<> {
        for (int i = 0; i < 60; ++i) clients.spawn("client", shake);
        co_return;
      });
      busy.cancel();
    });
  };
  run_on_clock(time, main());
  return time - 1h;
}

// One step for each round of the other tasks would take 30 s.
TEST(HandshakeTurns, GetTheirShareOfABusyLoop) { EXPECT_LT(time_of_steps_on_a_busy_loop(), 3s); }

// The member's first message is in the middle of those of 20 clients.
TEST(HandshakeTurns, GoToUrgentConnectionsFirst) {
  TlsWorld net;
  std::vector<int> order;
  TlsOptions with_protocols = net.certificates.options("server");
  with_protocols.protocols = {"echo"};
  net.network.set_default_link({.latency = {1ms, 1ms, {}}, .bytes_per_second = 1'000'000});
  net.b.start([&]() -> Task<> {
    const Tls tls(with_protocols);
    TcpListener listener = TcpListener::listen(net.at_b);
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.spawn("serve", [&] { return serve(listener, echo_back, {.encryption = &tls}); });
      const auto busy = co_await BackEnd::current().handshake_turns().take(Step::answer);
      co_await sleep_for(1s);
    });
  });
  net.a.start([&]() -> Task<> {
    const Tls tls(net.certificates.options());
    const auto connect = [&](int number) -> Task<> {
      const Encryption& encryption = number == 10 ? tls.urgent() : tls;
      co_await sleep_for(number * 10ms);
      TcpStream plain = co_await TcpStream::connect(net.at_b);
      co_await encryption.connect(std::move(plain), "db.test");
      order.push_back(number);
    };
    co_await task_group([&](TaskGroup& group) -> Task<> {
      for (int number = 0; number <= 20; ++number) group.spawn("client", connect, number);
      co_return;
    });
  });
  net.world.run_for(5s);
  net.b.crash();
  ASSERT_EQ(order.size(), 21U);
  EXPECT_EQ(order.front(), 10);
}

// Returns    when the last of six clients is through, if the server begins with two at a time.
Duration time_of_crowd(Duration latency) {
  TlsWorld net;
  net.set_latency(latency);
  TlsOptions server = net.certificates.options("server");
  server.clients_need_certificates = true;
  server.handshakes_max = 2;
  net.b.start(serve_echo, net.at_b, server);
  std::vector<Outcome> outcomes(6);
  Duration ended{};
  net.a.start([&]() -> Task<> {
    co_await task_group([&](TaskGroup& group) -> Task<> {
      for (Outcome& outcome : outcomes) {
        group.spawn("client", say_hello, net.at_b, net.certificates.options("client"), "db.test",
                    std::ref(outcome));
      }
      co_return;
    });
    ended = since_begin();
  });
  net.world.run_for(1min);
  for (const Outcome& outcome : outcomes) EXPECT_EQ(outcome.answer, "hello") << outcome.error;
  return ended;
}

// A client alone needs three round trips.
TEST(HandshakeTurns, BeginOnlyAFewAtATimeButDoNotWaitForSlowOnes) {
  EXPECT_EQ(time_of_crowd(10ms) / 20ms, 3 + 2);
  EXPECT_EQ((time_of_crowd(400ms) - 3 * 800ms) / 250ms, 2);
}

}  // namespace
}  // namespace coracle::net
