#include <coracle/runtime/task_local.h>

#include <gtest/gtest.h>

#include <coracle/runtime/combinators.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/run_blocking.h>
#include <coracle/runtime/sim/simulation.h>
#include <coracle/runtime/sleep.h>

namespace coracle {
namespace {

using namespace std::chrono_literals;

const TaskLocal<std::string> kShownLocal("request");
const TaskLocal<std::shared_ptr<int>> kHiddenLocal;

class TaskLocals : public testing::Test {
 protected:
  void play(const std::function<Task<>()>& main) {
    sim::Simulation world(1);
    sim::Host& host = world.add_host("a");
    host.options().log_sink = [this](std::string_view line) { logged_ = line; };
    host.start(main);
    world.run_for(1min);
    if (host.running()) host.crash();
  }
  void look() { seen_ += kShownLocal.get() == nullptr ? "-" : *kShownLocal.get(); }

  std::string seen_;
  std::string logged_;
};

TEST_F(TaskLocals, AChildHasThoseOfItsSpawnerAsOfThen) {
  const auto child = [&]() -> Task<> {
    co_await sleep_for(1s);
    look();
    kShownLocal.set("x");
  };
  play([&]() -> Task<> {
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.spawn("before", child);
      kShownLocal.set("a");
      group.spawn("after", child);
      group.spawn("spawner", [&]() -> Task<> {
        kShownLocal.set("b");
        group.spawn("outlives it", child);
        co_return;
      });
      kShownLocal.set("c");
      co_return;
    });
    co_await when_all(child(), child());
    look();
  });
  EXPECT_EQ(seen_, "-abccc");
}

TEST_F(TaskLocals, AScopeRestoresThemAlsoAfterAnException) {
  const auto inner = [&]() -> Task<> {
    const TaskLocalScope scope;
    kShownLocal.set("b");
    co_await yield();
    look();
    throw std::runtime_error("");
  };
  play([&]() -> Task<> {
    kShownLocal.set("a");
    try {
      co_await inner();
    } catch (const std::runtime_error&) {
      look();
    }
  });
  look();
  EXPECT_EQ(seen_, "ba-");
}

TEST_F(TaskLocals, AreFreedWhenReplacedAndByACrash) {
  const auto value = std::make_shared<int>();
  play([&]() -> Task<> {
    for (int i = 0; i < 10; ++i) kHiddenLocal.set(value);
    EXPECT_EQ(value.use_count(), 2);
    const TaskLocalScope scope;
    co_await sleep_for(1h);
  });
  EXPECT_EQ(value.use_count(), 1);
}

TEST_F(TaskLocals, DoNotReachWorkerThreads) {
  const auto main = [&]() -> Task<> {
    kShownLocal.set("a");
    co_await run_blocking([&] { look(); });
    look();
  };
  play(main);
  run(main());
  EXPECT_EQ(seen_, "-a-a");
}

TEST_F(TaskLocals, StayShortTextInTheLog) {
  play([&]() -> Task<> {
    kHiddenLocal.set(nullptr);
    kShownLocal.set("\"\n" + std::string(9000, 'x'));
    log_info("paid");
    co_return;
  });
  EXPECT_PRED_FORMAT2(testing::IsSubstring, R"(task=main request="\"\x0axx)", logged_);
  EXPECT_PRED_FORMAT2(testing::IsSubstring, R"(x..." paid)", logged_);
  EXPECT_LT(logged_.size(), 220);
}

}  // namespace
}  // namespace coracle
