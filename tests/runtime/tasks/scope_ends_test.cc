// What the end of a scope does without an exception, and children that begin with an event.
#include <gtest/gtest.h>

#include <cstdint>
#include <exception>
#include <memory>
#include <vector>

#include <coracle/runtime/combinators.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/tasks/spawn_when_set.h>
#include <coracle/runtime/timeout.h>
#include "tests/runtime/in_simulation.h"

namespace coracle::scope_ends_test {
namespace {

using namespace std::chrono_literals;

// A parameter is destroyed with the frame, by whoever has awaited the task.
struct NoteUnwinding {
  void operator()(int* exceptions) const { *exceptions = std::uncaught_exceptions(); }
};
Task<> sleep_long(std::unique_ptr<int, NoteUnwinding> /*probe*/) { co_await sleep_for(1h); }
Task<> probed(int& exceptions) {
  return sleep_long(std::unique_ptr<int, NoteUnwinding>(&exceptions));
}

#if defined(__GLIBCXX__)
TEST(EndOfScope, DoesNotThrowACanceledAgain) {
  in_simulation([]() -> Task<> {
    std::vector<int> exceptions(4, -1);
    EXPECT_FALSE(co_await try_for(1s, probed(exceptions[0])));
    co_await when_any(probed(exceptions[1]), sleep_for(1s));
    co_await task_group([&](TaskGroup& group) {
      group.spawn("child", probed, std::ref(exceptions[2]));
      group.cancel();
      return probed(exceptions[3]);
    });
    EXPECT_EQ(exceptions, std::vector<int>(4, 0));
  });
}
#endif

TEST(FramePools, AlignAFrameAsItsSizeSuggests) {
  if (FramePool::kPlain) GTEST_SKIP() << "this build has no pool";
  std::vector<std::pair<void*, std::size_t>> frames;
  for (const std::size_t bytes : {1016U, 1024U, 1000U, 1056U, 1000U, 1088U, 1000U, 1120U}) {
    for (int i = 0; i < 3; ++i) frames.emplace_back(FramePool::allocate(bytes), bytes);
    const std::size_t alignment = bytes % 64 == 0 ? 64 : bytes % 32 == 0 ? 32 : 16;
    EXPECT_EQ(reinterpret_cast<std::uintptr_t>(frames.back().first) % alignment, 0U) << bytes;
  }
  for (const auto& [frame, bytes] : frames) FramePool::release(frame, bytes);
}

struct Counter {
  Task<> count() {
    ++runs;
    co_return;
  }
  int runs = 0;
};
using CountWhenSet = SpawnWhenSet<Counter, &Counter::count>;

TEST(SpawnsWhenSet, SpawnOnceAndOnlyWhileTheyExist) {
  in_simulation([]() -> Task<> {
    Event event;
    Counter counter;
    co_await task_group([&](TaskGroup& group) -> Task<> {
      {
        CountWhenSet gone(event, group, "gone", counter);
      }
      CountWhenSet early(event, group, "early", counter);
      EXPECT_EQ(group.size(), 0U);
      event.set();
      event.set();
      CountWhenSet late(event, group, "late", counter);
      EXPECT_EQ(group.size(), 2U);
      EXPECT_EQ(counter.runs, 0);
      co_return;
    });
    EXPECT_EQ(counter.runs, 2);
  });
}

TEST(SpawnsWhenSet, SpawnNothingDuringACrash) {
  sim::Simulation world(1);
  sim::Host& host = world.add_host("a");
  Counter counter;
  host.start([&]() -> Task<> {
    Event event;
    co_await task_group([&](TaskGroup& group) -> Task<> {
      CountWhenSet hook(event, group, "child", counter);
      const ScopeGuard at_end([&] { event.set(); });
      co_await sleep_for(1h);
    });
  });
  world.run_for(1s);
  host.end_all();
  EXPECT_EQ(counter.runs, 0);
}

}  // namespace
}  // namespace coracle::scope_ends_test
