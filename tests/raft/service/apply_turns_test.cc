// How long other tasks wait for a batch of commands, on a clock that only the commands move.
#include <gtest/gtest.h>

#include <coracle/raft/service.h>
#include <coracle/raft/service/sim/replica.h>
#include <coracle/runtime/run/driver.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task_group.h>
#include "tests/runtime/standing_clock.h"

namespace coracle::raft::apply_turns_test {
namespace {

using namespace std::chrono_literals;

constexpr Duration kTick = 4ms;
Duration clock_time{};

struct Work {
  int microseconds = 0;
};
CORACLE_FIELDS(Work, microseconds)

struct Worker {
  int done = 0;
  void apply(Work work, Step& /*step*/) {
    ++done;
    clock_time += std::chrono::microseconds(work.microseconds);
  }
};
CORACLE_FIELDS(Worker, done)

// Applies one batch: 100 commands that take `first` microseconds each, then 100 that take `then`.
Task<> apply_batch(StateMachine& machine, const service_detail::Definition& service, int first,
                   int then) {
  std::vector<service_detail::Logged> log(200);
  std::vector<Command> commands;
  CommandEffects effects;
  for (service_detail::Logged& entry : log) {
    const Work work{commands.size() < 100 ? first : then};
    entry.data = service.command_for(*service.find("work"), &work, Caller::service());
    commands.push_back(entry.as_command(effects));
  }
  const std::vector<SharedBytes> results = co_await machine.apply(commands);
  EXPECT_EQ(results.size(), log.size());
}

Duration longest_wait(int first, int then) {
  Service<Worker> service("worker");
  service.command<Work>("work");
  const auto machine = service.definition().make_machine("");
  Duration longest{};
  const auto take_turns = [&]() -> Task<> {
    for (;;) {
      const TimePoint began = now();
      co_await yield();
      longest = std::max(longest, now() - began);
    }
  };
  const auto body = [&](TaskGroup& group) -> Task<> {
    group.spawn("other", take_turns);
    co_await yield();
    co_await apply_batch(*machine, service.definition(), first, then);
    co_await yield();
    group.cancel();
  };
  auto clock = std::make_unique<StandingClock>(clock_time);
  clock->tick = kTick;
  clock->on_poll = [](TimePoint /*earliest*/, bool /*may_wait*/) {};
  LoopDriver driver(std::move(clock), /*seed=*/1, {});
  driver.start(task_group(body));
  while (driver.step()) {
  }
  driver.finish();
  return longest;
}

TEST(TurnOfApply, EndsAfterTwoMillisecondsOfLongCommands) {
  EXPECT_EQ(longest_wait(500, 500), 2ms);
}

TEST(TurnOfApply, EndsWithinATickIfCommandsAreLongAllOfASudden) {
  const Duration longest = longest_wait(1, 500);
  EXPECT_GE(longest, 2ms);
  EXPECT_LE(longest, 2ms + kTick + 500us);
}

}  // namespace
}  // namespace coracle::raft::apply_turns_test
