// run_blocking() for the library's own work, which must not queue behind the calls of a program.
#pragma once

#include <utility>

#include <coracle/runtime/run_blocking.h>

namespace coracle {

template <class F>
BlockingOperation<F> run_aside(runtime_detail::WorkerPool pool, F function) {
  static_assert(kSafeClosure<F>, "see run_blocking()");
  return BlockingOperation<F>(std::move(function), pool);
}

}  // namespace coracle
