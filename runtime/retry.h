// retry(): retries an operation that fails.
//
//   const auto connect = [&] { return net::TcpStream::connect(address); };
//   net::TcpStream peer = co_await retry(5, 200ms, connect);
//   net::TcpStream later = co_await retry(20, Backoff{.first = 10ms, .longest = 5s}, connect);
#pragma once

#include <concepts>
#include <type_traits>
#include <utility>

#include <coracle/runtime/backoff.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/random.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task_group.h>
#include <coracle/runtime/tasks/awaited.h>

namespace coracle {

namespace retry_detail {

template <class Make>
struct Retry {
  static_assert(kSafeClosure<Make>,
                "what retry() calls must not own anything (GCC 12 would destroy it twice): declare "
                "the value before the call and capture it by reference");

  static Task<Awaited<std::invoke_result_t<Make&>>> run(int attempts, Backoff pauses, bool varies,
                                                        Make make) {
    for (Duration pause{};;) {
      try {
        co_return co_await make();
      } catch (const Error&) {
        if (--attempts == 0) throw;
      }
      pause = pauses.after(pause);
      const Duration drawn = varies ? rng().between(pause / 2, pause) : pause;
      co_await sleep_for(drawn);
    }
  }
};

}  // namespace retry_detail

// Awaits `make()`. If that throws an Error, waits for `pause` and tries again, up to `attempts`
// times in all. To limit the time of each attempt, use with_timeout() inside `make`; to limit the
// total time, use it around retry().
//   Returns    the result of the first attempt that succeeds.
//   Throws     the Error of the last attempt; any other exception immediately.
//   Canceled   as the attempt or the pause is.
//   Borrows    what `make` refers to, until it returns.
//   Requires   at least one attempt; with GCC 12, a `make` that owns nothing.
template <class Make>
  requires Awaitable<std::invoke_result_t<Make&>>
[[nodiscard]] Task<Awaited<std::invoke_result_t<Make&>>> retry(int attempts, TimeSpan pause,
                                                               Make make) {
  CORACLE_CHECK(attempts > 0, "retry() must try at least once");
  return retry_detail::Retry<Make>::run(attempts, {pause, pause}, false, std::move(make));
}

// The same with pauses that double. Each is shortened at random, by up to a half, so that clients
// that have failed together do not all come back together.
//   Requires   also a first pause of more than 0.
template <class Make>
  requires Awaitable<std::invoke_result_t<Make&>>
[[nodiscard]] Task<Awaited<std::invoke_result_t<Make&>>> retry(int attempts,
                                                               std::same_as<Backoff> auto pauses,
                                                               Make make) {
  CORACLE_CHECK(attempts > 0, "retry() must try at least once");
  CORACLE_CHECK(pauses.first > Duration::zero(), "pauses that double must not begin with 0");
  return retry_detail::Retry<Make>::run(attempts, pauses, true, std::move(make));
}

}  // namespace coracle
