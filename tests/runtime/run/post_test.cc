#include <coracle/runtime/post.h>

#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <stdexcept>
#include <thread>
#include <utility>
#include <vector>

#include <coracle/runtime/completion.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/oneshot.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/sleep.h>

namespace coracle {
namespace {

TEST(Post, RunsOnTheLoopsThreadOutsideFibersInOrder) {
  run([]() -> Task<> {
    const std::thread::id home = std::this_thread::get_id();
    std::vector<int> order;
    Event all_ran;
    std::thread other([loop = current_loop_ref(), home, &order, &all_ran] {
      for (int i = 0; i < 100; ++i) {
        EXPECT_TRUE(loop.post([home, &order, i] {
          EXPECT_EQ(std::this_thread::get_id(), home);
          EXPECT_EQ(Loop::current().running_fiber(), nullptr);
          order.push_back(i);
        }));
      }
      loop.post([&all_ran] { all_ran.set(); });
    });
    co_await all_ran.wait();
    other.join();
    EXPECT_EQ(order.size(), 100U);
    EXPECT_TRUE(std::is_sorted(order.begin(), order.end()));
  }());
}

TEST(Post, NothingRunsInsideIt) {
  run([]() -> Task<> {
    bool ran = false;
    current_loop_ref().post([&] { ran = true; });
    EXPECT_FALSE(ran);
    while (!ran) co_await yield();
  }());
}

// A function that is posted by a posted function runs in a later iteration, so it cannot block the
// loop.
TEST(Post, MayPostAgain) {
  run([]() -> Task<> {
    Completion<> done;
    int rounds = 0;
    std::function<void()> again = [&] {
      if (++rounds == 1000) return done.complete();
      current_loop_ref().post(again);
    };
    current_loop_ref().post(again);
    co_await done.wait();
    EXPECT_EQ(rounds, 1000);
  }());
}

TEST(Post, ALoopThatHasEndedTakesNothing) {
  std::optional<LoopRef> loop;
  const auto watched = std::make_shared<int>(7);
  run([](std::optional<LoopRef>& out, std::shared_ptr<int> value) -> Task<> {
    out = current_loop_ref();
    out->post([value] { FAIL() << "main has already ended"; });
    co_return;
  }(loop, watched));
  EXPECT_EQ(watched.use_count(), 1)
      << "functions that were not called must be destroyed with the loop";
  EXPECT_FALSE(loop->post([watched] { FAIL() << "the loop has ended"; }));
  EXPECT_EQ(watched.use_count(), 1);
}

// A vector says that it can be copied, whatever its elements.
TEST(Post, TakesFunctionsThatCanOnlyBeMoved) {
  run([]() -> Task<> {
    Oneshot<int> result;
    std::vector<std::unique_ptr<int>> numbers;
    numbers.push_back(std::make_unique<int>(42));
    const LoopRef loop = current_loop_ref();
    loop.post([&result, numbers = std::move(numbers)]() mutable {
      current_loop_ref().post([sender = result.sender(), number = std::move(numbers[0])]() mutable {
        sender.complete(*number);
      });
    });
    for (int i = 0; i < 100; ++i) std::invoke(&LoopRef::post, loop, [] { return "ignored"; });
    EXPECT_EQ(co_await result.receive(), 42);
  }());
}

TEST(PostDeathTest, SaysWhatAFunctionHasThrown) {
  const auto main = []() -> Task<> {
    current_loop_ref().post([] { throw std::runtime_error("boom"); });
    co_await sleep_until(kNever);
  };
  EXPECT_DEATH(run(main()), "must not throw, but one has thrown: boom");
}

TEST(PostDeathTest, NeedsALoop) {
  EXPECT_DEATH(static_cast<void>(current_loop_ref()), "must be called inside a loop");
}

}  // namespace
}  // namespace coracle
