// Statements that await in a condition, in coroutines of every form. g++ 12 lays out the frames of
// some of them wrongly (core/frame_handle.h); the tasks still work.
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include <coracle/runtime/core/frame_pool.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/timeout.h>
#include "tests/runtime/failures.h"

namespace coracle {
namespace {

using namespace std::chrono_literals;

std::string seen;
int rounds = 0;

void see(char letter) { seen += letter; }

Task<bool> yes() {
  co_await yield();
  co_return true;
}
Task<bool> no() {
  co_await yield();
  co_return false;
}
Task<bool> another_round() {
  co_await yield();
  co_return ++rounds <= 2;
}
Task<int> two() { co_return 2; }
Task<std::string> word() { co_return "a word that is too long for a small string"; }

// An owning value, so that a frame that is not destroyed properly is noticed.
struct Owner {
  std::shared_ptr<int> value = std::make_shared<int>(7);
};

struct Form {
  const char* statement;
  const char* form;
  const char* expected;
  Task<> (*start)();
};

void PrintTo(const Form& form, std::ostream* out) { *out << form.form << ": " << form.statement; }

// Defines coroutines of every form around some statements, which must record the letters of
// `expected`.
#define CORACLE_FORMS(Name, expected, ...)                                 \
  struct Name {                                                            \
    static Task<> bare() { __VA_ARGS__ }                                   \
    static Task<> with_local() {                                           \
      const Owner local;                                                   \
      __VA_ARGS__                                                          \
      EXPECT_EQ(*local.value, 7);                                          \
    }                                                                      \
    static Task<> with_local_after() {                                     \
      __VA_ARGS__                                                          \
      const Owner local;                                                   \
      co_await yield();                                                    \
      EXPECT_EQ(*local.value, 7);                                          \
    }                                                                      \
    static Task<> with_parameters(Owner owner, int number) {               \
      __VA_ARGS__                                                          \
      EXPECT_EQ(*owner.value, number);                                     \
    }                                                                      \
    static Task<> parameters() { return with_parameters(Owner(), 7); }     \
    Task<> use_members() const {                                           \
      __VA_ARGS__                                                          \
      EXPECT_EQ(*owner.value, 7);                                          \
    }                                                                      \
    static Task<> member() {                                               \
      static const Name object;                                            \
      return object.use_members();                                         \
    }                                                                      \
    template <class T>                                                     \
    static Task<> templated() {                                            \
      __VA_ARGS__                                                          \
    }                                                                      \
    static Task<> lambda() {                                               \
      static const auto function = [owner = Owner()]() -> Task<> {         \
        __VA_ARGS__                                                        \
        EXPECT_EQ(*owner.value, 7);                                        \
      };                                                                   \
      return function();                                                   \
    }                                                                      \
    static std::vector<Form> all() {                                       \
      const char* const text = #__VA_ARGS__;                               \
      return {{text, "bare", expected, bare},                              \
              {text, "with a local", expected, with_local},                \
              {text, "with a local after it", expected, with_local_after}, \
              {text, "with parameters", expected, parameters},             \
              {text, "a member", expected, member},                        \
              {text, "a template", expected, templated<int>},              \
              {text, "a lambda", expected, lambda}};                       \
    }                                                                      \
    Owner owner = {};                                                      \
  }

CORACLE_FORMS(If, "A", if (co_await yes()) see('A'););
CORACLE_FORMS(IfElse, "B", if (co_await no()) see('A'); else see('B'););
CORACLE_FORMS(IfElseIf, "B", if (co_await no()) see('A'); else if (co_await yes()) see('B'););
CORACLE_FORMS(IfNot, "AZ", if (!co_await no()) see('A'); see('Z'););
CORACLE_FORMS(IfEqual, "A", if (co_await two() == 2) see('A'););
CORACLE_FORMS(IfText, "A", if (co_await word() > "a") see('A'););
CORACLE_FORMS(
    IfNested, "B", if (co_await yes()) {
      if (co_await no())
        see('A');
      else
        see('B');
    });
CORACLE_FORMS(IfInit, "A", if (const int n = 2; co_await two() == n) see('A'););
CORACLE_FORMS(IfDeclaration, "A", if (const bool b = co_await yes()) see(b ? 'A' : 'B'););
CORACLE_FORMS(ManyIfs, "ABCDEFGHI", if (co_await yes()) see('A'); if (co_await yes()) see('B');
              if (co_await yes()) see('C'); if (co_await yes()) see('D');
              if (co_await yes()) see('E'); if (co_await yes()) see('F');
              if (co_await yes()) see('G'); if (co_await yes()) see('H');
              if (co_await yes()) see('I'););
CORACLE_FORMS(Return, "A", see('A'); if (co_await yes()) co_return; see('Z'););
CORACLE_FORMS(While, "AAZ", while (co_await another_round()) see('A'); see('Z'););
CORACLE_FORMS(For, "AAZ", for (; co_await another_round();) see('A'); see('Z'););
CORACLE_FORMS(
    Switch, "B", switch (co_await two()) {
      case 1: see('A'); break;
      case 2: see('B'); break;
      default: see('C');
    });
CORACLE_FORMS(Conditional, "A", see(co_await yes() ? 'A' : 'B'););
CORACLE_FORMS(
    Try, "A",
    try {
      if (co_await yes()) see('A');
    } catch (int) { see('B'); });

std::vector<Form> all_forms() {
  std::vector<Form> forms;
  for (auto* all : {If::all, IfElse::all, IfElseIf::all, IfNot::all, IfEqual::all, IfText::all,
                    IfNested::all, IfInit::all, IfDeclaration::all, ManyIfs::all, Return::all,
                    While::all, For::all, Switch::all, Conditional::all, Try::all}) {
    for (const Form& form : all()) forms.push_back(form);
  }
  return forms;
}

TEST(Conditions, AreAwaitedInEveryFormOfCoroutine) {
  for (const Form& form : all_forms()) {
    SCOPED_TRACE(testing::PrintToString(form));
    seen.clear();
    rounds = 0;
    const std::size_t frames = frame_detail::FramePool::live_frames();
    run(form.start());
    EXPECT_EQ(seen, form.expected);
    EXPECT_EQ(frame_detail::FramePool::live_frames(), frames);
  }
}

// --- frames with a wrong layout, in other places than run() -------------------------------------

template <class T>
Task<T> result_after_a_condition(T result) {
  if (co_await yes()) co_return result;
  throw std::runtime_error("the condition was false");
}

struct alignas(16) Aligned {
  long first = 1;
  long second = 2;
};

TEST(Conditions, LeaveResultsWhole) {
  EXPECT_EQ(run(result_after_a_condition(7)), 7);
  EXPECT_EQ(run(result_after_a_condition(std::string(100, 'x'))), std::string(100, 'x'));
  EXPECT_EQ(run(result_after_a_condition(1.5L)), 1.5L);
  EXPECT_EQ(run(result_after_a_condition(Aligned()))->second, 2);
}

Task<> wait_in_a_condition(Owner /*owner*/) {
  if (co_await with_timeout(1h, yes())) co_await sleep_for(1h);
}

TEST(Conditions, CanBeCanceledAndNeverAwaited) {
  Owner owner;
  run([](Owner& shared) -> Task<> {
    {
      const Task<> never_awaited = wait_in_a_condition(shared);
    }
    EXPECT_EQ(shared.value.use_count(), 1);
    const bool done = co_await try_for(1ms, wait_in_a_condition(shared));
    EXPECT_FALSE(done);
  }(owner));
  EXPECT_EQ(owner.value.use_count(), 1);
}

Task<> fail_in_a_condition() {
  if (co_await result_after_a_condition(true)) throw std::runtime_error("expected");
}

TEST(Conditions, PassFailuresOn) { EXPECT_THROW(run(fail_in_a_condition()), std::runtime_error); }

// A parameter whose copies create coroutines hides where the frame begins.
struct Nosy {
  Nosy() = default;
  Nosy(const Nosy& /*other*/) { const Task<bool> never_awaited = yes(); }
  Nosy& operator=(const Nosy&) = delete;
  ~Nosy() = default;
};

Task<> ask_in_a_condition(Nosy /*parameter*/) {
  if (co_await yes()) see('A');
}

TEST(ConditionsDeathTest, AreNeverSkippedInSilence) {
  const Nosy nosy;
  seen.clear();
  if (runtime_detail::kMisplacesFrames) {
    // In a new process. In memory that other tests have used, the frame can begin with an address
    // that is not valid any more, and the process ends by SIGSEGV.
    GTEST_FLAG_SET(death_test_style, "threadsafe");
    EXPECT_DEATH(run(ask_in_a_condition(nosy)), "the compiler has skipped its code");
  } else {
    run(ask_in_a_condition(nosy));
    EXPECT_EQ(seen, "A");
  }
}

}  // namespace
}  // namespace coracle
