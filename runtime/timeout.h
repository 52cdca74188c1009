// Timeouts and deadlines for anything that can be awaited. They spawn nothing, they can be nested,
// and the earliest one wins. A timeout returns only after the work that it has canceled has ended.
#pragma once

#include <utility>

#include <coracle/runtime/core/scope.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/tasks/awaited.h>
#include <coracle/runtime/tasks/timeout_scope.h>

namespace coracle {

// Awaits `work`, a task or an operation such as a read, for at most `span` from this call. For
// several steps, pass a function that returns a task: `with_timeout(5s, [&]() -> Task<> {...})`.
//   Returns    its result, even if that came after the deadline.
//   Throws     TimedOut if the deadline came first, which says what was awaited: "wait for bytes to
//              read: Connection timed out"; what the work throws.
//   Canceled   as the work is.
//   Requires   with GCC 12, a function that owns nothing (captures by reference).
template <Work W>
[[nodiscard]] Task<Awaited<W>> with_timeout(TimeSpan span, W work) {
  return timeout_detail::Scoped<W>::await_until(
      deadline_after(now(), span), runtime_detail::Scope::Kind::deadline, std::move(work));
}

// The same with a deadline instead of a span.
template <Work W>
[[nodiscard]] Task<Awaited<W>> with_deadline(TimePoint deadline, W work) {
  return timeout_detail::Scoped<W>::await_until(deadline, runtime_detail::Scope::Kind::deadline,
                                                std::move(work));
}

// The same where a timeout is an expected outcome.
//   Returns    the result in an optional, which is empty if the deadline came first. For work
//              without a result: whether it ended in time.
//   Throws     what the work throws.
template <Work W>
[[nodiscard]] Task<typename timeout_detail::TryFor<Awaited<W>>::type> try_for(TimeSpan span,
                                                                              W work) {
  return timeout_detail::Scoped<W>::await_within(deadline_after(now(), span), std::move(work));
}

// Returns    the earliest deadline around the running task, up to the next shield; kNever if there
// is none. For telling another service how long it has.
[[nodiscard]] inline TimePoint current_deadline() {
  return runtime_detail::DeadlineScope::earliest();
}

}  // namespace coracle
