// Groups end after their children, and no failure in them is lost.
#include <coracle/runtime/task_group.h>

#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

#include <coracle/runtime/combinators.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/timeout.h>
#include "tests/runtime/failures.h"
#include "tests/runtime/notes.h"
#include "tests/runtime/run/logged_run.h"

namespace coracle {
namespace {

using namespace std::chrono_literals;

Task<> note_after_turns(int turns, std::string what, Notes& notes) {
  for (int turn = 0; turn < turns; ++turn) co_await yield();
  notes.push_back(std::move(what));
}

TEST(TaskGroup, ChildrenStartInOrderAndNotBeforeTheBodyWaits) {
  Notes notes;
  const auto main = [](Notes& noted) -> Task<> {
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.spawn("a", note, "a", std::ref(noted));
      group.spawn("b", note, "b", std::ref(noted));
      noted.emplace_back("body");
      EXPECT_EQ(group.size(), 2U);
      co_await yield();
      noted.emplace_back("body again");
      EXPECT_EQ(group.size(), 0U);
    });
    noted.emplace_back("after");
  };
  run(main(notes));
  EXPECT_EQ(notes, (Notes{"body", "a", "b", "body again", "after"}));
}

TEST(TaskGroup, EndsAfterTheLastChild) {
  Notes notes;
  const auto main = [](Notes& noted) -> Task<> {
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.spawn("slow", note_after_turns, 20, "slow", std::ref(noted));
      group.spawn("quick", note_after_turns, 3, "quick", std::ref(noted));
      co_return;
    });
    noted.emplace_back("after");
  };
  run(main(notes));
  EXPECT_EQ(notes, (Notes{"quick", "slow", "after"}));
}

Task<> spawn_another(int more, TaskGroup& group, int& ran) {
  ++ran;
  if (more > 0) group.spawn("another", spawn_another, more - 1, std::ref(group), std::ref(ran));
  co_return;
}

TEST(TaskGroup, WaitsForAChildThatIsSpawnedAfterTheLastOneHasEnded) {
  Notes notes;
  TaskGroup* open = nullptr;
  const auto own = [&]() -> Task<> {
    co_await task_group([&](TaskGroup& group) -> Task<> {
      open = &group;
      group.spawn("first", note_after_turns, 0, "first", std::ref(notes));
      co_return;
    });
    notes.push_back("ended");
  };
  const auto spawn_late = [&]() -> Task<> {
    while (notes.empty()) co_await yield();
    open->spawn("late", note_after_turns, 3, "late", std::ref(notes));
  };
  const auto main = [&]() -> Task<> { co_await when_all(own(), spawn_late()); };
  run(main());
  EXPECT_EQ(notes, (Notes{"first", "late", "ended"}));
}

TEST(TaskGroup, AChildMaySpawnIntoIt) {
  int ran = 0;
  const auto main = [](int& count) -> Task<> {
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.spawn("first", spawn_another, 9, std::ref(group), std::ref(count));
      co_return;
    });
  };
  run(main(ran));
  EXPECT_EQ(ran, 10);
}

class Counter {
 public:
  Task<> add(std::unique_ptr<int> amount) {
    co_await yield();
    sum_ += *amount;
  }
  [[nodiscard]] int sum() const { return sum_; }

 private:
  int sum_ = 0;
};

TEST(TaskGroup, KeepsCallablesAndArgumentsUntilTheChildEnds) {
  const auto main = []() -> Task<> {
    Counter counter;
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.spawn("member", &Counter::add, &counter, std::make_unique<int>(1));
      const auto owner = std::make_shared<int>(2);
      group.spawn("closure", [owner, &counter]() -> Task<> {
        co_await yield();
        co_await counter.add(std::make_unique<int>(*owner));
      });
      std::function<Task<>()> function = [owner, &counter]() -> Task<> {
        co_await yield();
        co_await counter.add(std::make_unique<int>(*owner + 1));
      };
      group.spawn("function", std::move(function));
      co_return;
    });
    EXPECT_EQ(counter.sum(), 1 + 2 + 3);
  };
  run(main());
}

// It can only be copied explicitly.
struct NotedAtEnd {
  NotedAtEnd(const char* its_name, Notes& where) : name(its_name), notes(&where) {}
  explicit NotedAtEnd(const NotedAtEnd&) = default;
  NotedAtEnd(NotedAtEnd&& other) noexcept
      : name(other.name), notes(std::exchange(other.notes, nullptr)) {}
  ~NotedAtEnd() {
    if (notes != nullptr) notes->push_back(name);
  }

  const char* name;
  Notes* notes;
};

// Builds with and without debug checks store a call differently.
TEST(TaskGroup, DestroysTheCallableAndThenItsArgumentsInTheirOrder) {
  Notes notes;
  const NotedAtEnd copied("second", notes);
  const auto main = [&]() -> Task<> {
    co_await task_group([&](TaskGroup& group) -> Task<> {
      auto child = [own = NotedAtEnd("callable", notes)](const NotedAtEnd&, const NotedAtEnd&) {
        return yield();
      };
      group.spawn("child", std::move(child), NotedAtEnd("first", notes), copied);
      co_return;
    });
  };
  run(main());
  EXPECT_EQ(notes, (Notes{"callable", "first", "second"}));
}

// --- Failures -----------------------------------------------------------------------------------

TEST(TaskGroup, AChildThatThrowsCancelsTheOthersAndItsExceptionPasses) {
  Notes notes;
  const auto main = [](Notes& noted) -> Task<> {
    const auto failing = [](Notes& inner) -> Task<> {
      co_await task_group([&](TaskGroup& group) -> Task<> {
        group.spawn("waits", note_cancel, "child", std::ref(inner));
        group.spawn("fails", fail_after<>, 2, "broken");
        co_await note_cancel("body", inner);
      });
    };
    const std::string error = co_await error_of(failing(noted));
    EXPECT_EQ(error, "broken");
  };
  const std::vector<std::string> log = logged_run(main(notes));
  EXPECT_EQ(notes, (Notes{"body", "child"}));
  EXPECT_TRUE(log.empty());
}

TEST(TaskGroup, TheSecondFailureIsLoggedWithItsTasksName) {
  const auto main = []() -> Task<> {
    const auto failing = []() -> Task<> {
      co_await task_group([](TaskGroup& group) -> Task<> {
        group.spawn("first", fail_after<>, 1, "one");
        group.spawn("second", fail_after<>, 1, "two");
        co_return;
      });
    };
    const std::string error = co_await error_of(failing());
    EXPECT_EQ(error, "one");
  };
  const std::vector<std::string> log = logged_run(main());
  ASSERT_EQ(log.size(), 1U);
  EXPECT_NE(log[0].find("warning further_failure task=second error=\"two\""), std::string::npos)
      << log[0];
}

TEST(TaskGroup, ABodyThatThrowsCancelsItsChildren) {
  Notes notes;
  const auto main = [](Notes& noted) -> Task<> {
    const auto failing = [](Notes& inner) -> Task<> {
      co_await task_group([&](TaskGroup& group) -> Task<> {
        group.spawn("child", note_cancel, "child", std::ref(inner));
        co_await yield();
        throw std::runtime_error("body");
      });
    };
    const std::string error = co_await error_of(failing(noted));
    EXPECT_EQ(error, "body");
  };
  EXPECT_TRUE(logged_run(main(notes)).empty());
  EXPECT_EQ(notes, Notes{"child"});
}

TEST(TaskGroup, AFailureBeatsCanceled) {
  const auto main = []() -> Task<> {
    const auto canceled = []() -> Task<> {
      co_await task_group([](TaskGroup& group) -> Task<> {
        group.spawn("child", fail_when_canceled);
        co_await yield();
        group.cancel();
        co_await sleep_for(1h);
      });
    };
    std::string error = co_await error_of(canceled());
    EXPECT_EQ(error, "while stopping");
    // Also after a deadline has passed: the group throws the failure, not TimedOut.
    error = co_await error_of(with_timeout(1ms, canceled()));
    EXPECT_EQ(error, "while stopping");
  };
  run(main());
}

TEST(TaskGroup, ABodyThatThrowsBeforeItsChildrenBeganLetsThemRunToTheirFirstWait) {
  Notes notes;
  const auto main = [](Notes& noted) -> Task<> {
    const auto failing = [](Notes& inner) -> Task<> {
      co_await task_group([&](TaskGroup& group) -> Task<> {
        group.spawn("ends", note, "ran", std::ref(inner));
        group.spawn("waits", note_cancel, "child", std::ref(inner));
        throw std::runtime_error("body");
        co_return;
      });
    };
    const std::string error = co_await error_of(failing(noted));
    EXPECT_EQ(error, "body");
  };
  run(main(notes));
  EXPECT_EQ(notes, (Notes{"ran", "child"}));
}

Task<> take_what_throws(std::vector<int> /*values*/) { co_return; }

struct ThrowsWhenCalled {
  Task<> operator()() const { throw std::runtime_error("no task was made"); }
};

TEST(TaskGroup, AFunctionThatThrowsInsteadOfReturningATaskIsAChildThatThrew) {
  const auto main = []() -> Task<> {
    const auto failing = []() -> Task<> {
      co_await task_group([](TaskGroup& group) -> Task<> {
        group.spawn("fine", take_what_throws, std::vector<int>{1, 2});
        group.spawn("throws", ThrowsWhenCalled());
        co_return;
      });
    };
    const std::string error = co_await error_of(failing());
    EXPECT_EQ(error, "no task was made");
  };
  run(main());
}

}  // namespace
}  // namespace coracle
