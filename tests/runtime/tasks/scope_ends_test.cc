// What the end of a scope does without an exception, and children that begin with an event.
#include <gtest/gtest.h>

#include <array>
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

using runtime_detail::ScopeGuard;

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

template <std::size_t alignment, std::size_t more>
Task<> expect_aligned_local() {
  struct alignas(alignment) Line {
    char first = 0;
  } line;
  std::array<char, more> others{};
  void* volatile places[] = {&line, &others};
  co_await sleep_for(1ms);
  EXPECT_EQ(reinterpret_cast<std::uintptr_t>(places[0]) % alignment, 0U) << more;
}

TEST(FramePools, AlignLocalsUpTo64Bytes) {
  if (frame_detail::FramePool::kPlain) GTEST_SKIP() << "this build has no pool";
  in_simulation([]() -> Task<> {
    std::vector<Task<>> all;
    for (int i = 0; i < 8; ++i) {
      all.push_back(expect_aligned_local<16, 8>());
      all.push_back(expect_aligned_local<32, 40>());
      all.push_back(expect_aligned_local<16, 24>());
      all.push_back(expect_aligned_local<64, 72>());
      all.push_back(expect_aligned_local<64, 88>());
    }
    co_await when_all(std::move(all));
  });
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

TEST(SpawnsWhenSet, AlsoIfATestSetsTheEvent) {
  sim::Simulation world(1);
  Event event;
  Counter counter;
  world.add_host("a").start([&]() -> Task<> {
    co_await task_group([&](TaskGroup& group) -> Task<> {
      CountWhenSet hook(event, group, "child", counter);
      co_await sleep_for(2s);
    });
  });
  world.run_for(1s);
  event.set();
  world.run();
  EXPECT_EQ(counter.runs, 1);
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
