// Clean-up that can still wait when everything around it is canceled.
#pragma once

#include <exception>
#include <memory>
#include <utility>

#include <coracle/runtime/log.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/timeout.h>

namespace coracle {

// The default time limit of a clean-up.
inline constexpr Duration kCleanupTimeout = std::chrono::seconds(5);

namespace shielded_detail {

// Its time begins when it is awaited.
template <Work W>
struct Shielded {
  static Task<Awaited<W>> run(TimeSpan span, W work) {
    co_return co_await timeout_detail::Scoped<W>::await_until(
        deadline_after(now(), span), runtime_detail::Scope::Kind::shield, std::move(work));
  }
};

template <Work W, Work C>
struct CleanedUp {
  static Task<Awaited<W>> run(W work, C cleanup, TimeSpan span) {
    std::exception_ptr failure;
    std::unique_ptr<fiber_detail::Thrower> thrower;
    std::optional<AwaitedValue<W>> result;
    try {
      if constexpr (std::is_void_v<Awaited<W>>) {
        co_await begin_work(work);
        result.emplace();
      } else {
        result.emplace(co_await begin_work(work));
      }
    } catch (...) {
      failure = std::current_exception();
      thrower = fiber_detail::Thrower::take(Fiber::running());
    }
    try {
      co_await Shielded<C>::run(span, std::move(cleanup));
    } catch (...) {
      if (failure == nullptr) throw;
      log_warn("cleanup_failed error={}", quote(describe_exception(std::current_exception())));
    }
    if (failure != nullptr) {
      fiber_detail::Thrower::give(Fiber::running(), std::move(thrower));
      std::rethrow_exception(std::move(failure));
    }
    if constexpr (!std::is_void_v<Awaited<W>>) co_return std::move(*result);
  }
};

}  // namespace shielded_detail

// Awaits `work`, protected from every cancellation from outside, for at most `span`. Like
// with_timeout(), it also takes a function that returns a task.
//   Returns    its result.
//   Throws     TimedOut if it takes longer; what the work throws.
//   Canceled   never from outside: such a request takes effect at the next await after it.
template <Work W>
[[nodiscard]] Task<Awaited<W>> shielded(TimeSpan span, W work) {
  return shielded_detail::Shielded<W>::run(span, std::move(work));
}

// Awaits `work`, and then `cleanup`, shielded, however `work` ended. Use this where you would like
// to write `co_await` in a catch block or a destructor, which C++ does not allow.
//   Returns    the result of the work.
//   Throws     the exception of the work, once the clean-up has ended; that of the clean-up if only
//              the clean-up failed. If both fail, the exception of the clean-up is logged.
//   Canceled   as the work is; the clean-up is never canceled.
template <Work W, Work C>
[[nodiscard]] Task<Awaited<W>> with_cleanup(W work, C cleanup, TimeSpan span = kCleanupTimeout) {
  return shielded_detail::CleanedUp<W, C>::run(std::move(work), std::move(cleanup), span);
}

}  // namespace coracle
