// Awaits work inside a scope that has a deadline. Internal to timeout.h and shielded.h.
#pragma once

#include <optional>
#include <type_traits>

#include <coracle/runtime/core/scope.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/tasks/awaited.h>

namespace coracle::timeout_detail {

// What `try_for` returns for a result of type T.
template <class T>
struct TryFor {
  using type = std::optional<T>;
};
template <>
struct TryFor<void> {
  using type = bool;
};

[[noreturn]] void throw_timed_out(const runtime_detail::DeadlineScope& scope);

// Awaits `work` inside a scope.
template <Work W>
struct Scoped {
  static Task<Awaited<W>> await_until(TimePoint deadline, runtime_detail::Scope::Kind kind,
                                      W work) {
    runtime_detail::DeadlineScope scope(deadline, kind);
    try {
      decltype(auto) begun = begin_work(work);
      const bool has_result = co_await task_detail::EndOf(begun);
      if (has_result) co_return task_detail::result_of(begun);
    } catch (const Canceled&) {  // NOLINT(bugprone-empty-catch): see below
    }
    if (scope.settle() == runtime_detail::Scope::Verdict::pass_on) runtime_detail::Scope::pass_on();
    throw_timed_out(scope);
  }

  static Task<typename TryFor<Awaited<W>>::type> await_within(TimePoint deadline, W work) {
    runtime_detail::DeadlineScope scope(deadline, runtime_detail::Scope::Kind::deadline);
    try {
      decltype(auto) begun = begin_work(work);
      const bool has_result = co_await task_detail::EndOf(begun);
      if constexpr (std::is_void_v<Awaited<W>>) {
        if (has_result) task_detail::result_of(begun);
        if (has_result) co_return true;
      } else {
        if (has_result) co_return task_detail::result_of(begun);
      }
    } catch (const Canceled&) {  // NOLINT(bugprone-empty-catch): see below
    }
    if (scope.settle() == runtime_detail::Scope::Verdict::pass_on) runtime_detail::Scope::pass_on();
    co_return typename TryFor<Awaited<W>>::type();
  }
};

}  // namespace coracle::timeout_detail
