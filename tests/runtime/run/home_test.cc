// Objects of a loop that are used on another thread.
#include <coracle/runtime/core/home.h>

#include <gtest/gtest.h>

#include <string>
#include <thread>

#include <coracle/runtime/channel.h>
#include <coracle/runtime/completion.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/latch.h>
#include <coracle/runtime/mutex.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/semaphore.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task_group.h>

namespace coracle {

using runtime_detail::Home;

namespace {

// Runs `misuse` on another thread while the loop exists. Ends normally if nobody notices.
template <class Misuse>
void on_another_thread(Misuse misuse) {
  std::thread(misuse).join();
}

// Uses an object on its loop, then on another thread.
template <class Object, class Use, class Misuse>
Task<> misuse_after(Object& object, Use use, Misuse misuse) {
  co_await use(object);
  on_another_thread([&] { misuse(object); });
}

constexpr const char* kAdvice = " must be used only on the thread of its loop";

class HomeDeathTest : public testing::Test {
 protected:
  HomeDeathTest() { GTEST_FLAG_SET(death_test_style, "threadsafe"); }
};

TEST_F(HomeDeathTest, ReportsAChannel) {
  Channel<int> channel(1);
  const auto use = [](Channel<int>& used) -> Task<> { co_await used.send(1); };
  const auto misuse = [](Channel<int>& used) { used.close(); };
  EXPECT_DEATH(run(misuse_after(channel, use, misuse)), std::string("a Channel") + kAdvice);
}

TEST_F(HomeDeathTest, ReportsAnEvent) {
  Event event;
  const auto use = [](Event& used) -> Task<> { co_await used.wait_until(now()); };
  const auto misuse = [](Event& used) { used.set(); };
  EXPECT_DEATH(run(misuse_after(event, use, misuse)),
               std::string("a Condition, Event or Latch") + kAdvice);
}

TEST_F(HomeDeathTest, ReportsAMutex) {
  Mutex mutex;
  const auto use = [](Mutex& used) -> Task<> { const Mutex::Guard guard = co_await used.lock(); };
  const auto misuse = [](Mutex& used) { static_cast<void>(used.try_lock()); };
  EXPECT_DEATH(run(misuse_after(mutex, use, misuse)), std::string("a Mutex") + kAdvice);
}

TEST_F(HomeDeathTest, ReportsASemaphore) {
  Semaphore semaphore(1);
  const auto use = [](Semaphore& used) -> Task<> {
    const Semaphore::Permit permit = co_await used.acquire();
  };
  const auto misuse = [](Semaphore& used) { used.release(); };
  EXPECT_DEATH(run(misuse_after(semaphore, use, misuse)), std::string("a Semaphore") + kAdvice);
}

Task<> cancel_elsewhere() {
  co_await task_group([](TaskGroup& group) -> Task<> {
    group.spawn("child", [] { return sleep_for(std::chrono::hours(1)); });
    co_await yield();
    on_another_thread([&group] { group.cancel(); });
  });
}

TEST_F(HomeDeathTest, ReportsATaskGroup) {
  EXPECT_DEATH(run(cancel_elsewhere()), std::string("the task main") + kAdvice);
}

Task<> send_through(Channel<int>& channel, int value) {
  co_await channel.send(value);
  const std::optional<int> received = co_await channel.receive();
  EXPECT_EQ(received, value);
}

TEST(Home, MovesOnAfterItsLoop) {
  Channel<int> channel(1);
  run(send_through(channel, 1));
  on_another_thread([&channel] { run(send_through(channel, 2)); });
  run(send_through(channel, 3));
}

TEST(Home, OfAnUnusedObjectIsOpen) {
  Channel<int> channel(1);
  on_another_thread([&channel] { channel.close(); });
  run([](Channel<int>& closed) -> Task<> {
    const std::optional<int> received = co_await closed.receive();
    EXPECT_FALSE(received.has_value());
  }(channel));
}

}  // namespace
}  // namespace coracle
