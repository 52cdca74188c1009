// A restore that is abandoned leaves a part of a state, which may take long to free.
#pragma once

#include <exception>

#include <coracle/runtime/error.h>
#include <coracle/runtime/run/run_aside.h>
#include <coracle/runtime/task.h>

namespace coracle::raft {

// Awaits `filling`. If that throws an Error, empties `filled` on a worker thread first.
template <class Filled>
[[nodiscard]] Task<> free_aside_if_it_fails(Task<> filling, Filled& filled) {
  std::exception_ptr failure;
  try {
    co_return co_await std::move(filling);
  } catch (const Error&) {
    failure = std::current_exception();
  }
  co_await run_aside(runtime_detail::WorkerPool::state, [&filled] { filled.reset(); });
  std::rethrow_exception(failure);
}

}  // namespace coracle::raft
