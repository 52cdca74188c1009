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

[[noreturn]] void throw_timed_out(const DeadlineScope& scope);

// Awaits `work` inside a scope.
template <Work W>
struct Scoped {
  static Task<Awaited<W>> await_until(TimePoint deadline, Scope::Kind kind, W work) {
    DeadlineScope scope(deadline, kind);
    try {
      co_return co_await begin_work(work);
    } catch (const Canceled&) {
      if (scope.settle() == Scope::Verdict::pass_on) throw;
    }
    throw_timed_out(scope);
  }

  static Task<typename TryFor<Awaited<W>>::type> await_within(TimePoint deadline, W work) {
    DeadlineScope scope(deadline, Scope::Kind::deadline);
    try {
      if constexpr (std::is_void_v<Awaited<W>>) {
        co_await begin_work(work);
        co_return true;
      } else {
        co_return co_await begin_work(work);
      }
    } catch (const Canceled&) {
      if (scope.settle() == Scope::Verdict::pass_on) throw;
    }
    co_return typename TryFor<Awaited<W>>::type();
  }
};

}  // namespace coracle::timeout_detail
