// run_blocking(): runs blocking calls on other threads, so that they do not block the loop.
//
//   const std::size_t words = co_await run_blocking([&] { return count_words(text); });
#pragma once

#include <cerrno>
#include <exception>
#include <optional>
#include <type_traits>
#include <utility>

#include <coracle/runtime/core/back_end.h>
#include <coracle/runtime/core/leaf.h>
#include <coracle/runtime/core/request.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/run/blocking_log.h>
#include <coracle/runtime/task_group.h>

namespace coracle {

// What run_blocking() returns; await it.
template <class F>
class [[nodiscard]] BlockingOperation final : public runtime_detail::Leaf,
                                              private runtime_detail::BlockingRequest {
 public:
  using Result = std::invoke_result_t<F&>;

  explicit BlockingOperation(
      F function, runtime_detail::WorkerPool threads = runtime_detail::WorkerPool::program)
      : function_(std::move(function)) {
    pool = threads;
  }

  static bool try_complete() { return false; }
  void start() {
    log_.begin(*fiber());
    try {
      fiber()->loop().back_end().perform_blocking(*this);
      fiber()->loop().statistics().blocking_calls.add();
    } catch (const Error&) {
      failure_ = std::current_exception();
      complete();
    }
  }
  Result take() {
    if (failure_) std::rethrow_exception(std::move(failure_));
    if constexpr (std::is_reference_v<Result>) {
      return static_cast<Result>(**result_);
    } else if constexpr (!std::is_void_v<Result>) {
      return std::move(*result_);
    }
  }
  void on_cancel() override { fiber()->loop().back_end().cancel(*this); }
  void on_tear_down() override {
    if (waiting()) fiber()->loop().back_end().abandon(*this);
    log_.end();
  }
  [[nodiscard]] const char* waits_for() const override { return "a blocking call"; }

 private:
  struct Nothing {};
  using Kept = std::conditional_t<
      std::is_void_v<Result>, Nothing,
      std::conditional_t<std::is_reference_v<Result>, std::remove_reference_t<Result>*, Result>>;

  void perform() noexcept override {
    const log_detail::BlockingLog::Current current(log_);
    try {
      if constexpr (std::is_void_v<Result>) {
        function_();
      } else if constexpr (std::is_reference_v<Result>) {
        result_ = &function_();
      } else {
        result_.emplace(function_());
      }
    } catch (...) {
      failure_ = std::current_exception();
    }
  }

  void lost() noexcept override {
    failure_ = std::make_exception_ptr(Error(ECANCELED, "finish", "a blocking call after fork()"));
  }

  void ended(bool ran) override {
    fiber()->loop().statistics().blocking_calls.subtract();
    log_.end();
    ran ? complete() : finish_canceled();
  }

  F function_;
  std::optional<Kept> result_;
  std::exception_ptr failure_;
  log_detail::BlockingLog log_;
};

// Runs `function()` on one of the threads that each loop has for such calls
// (RunOptions::blocking_threads), and waits for it. Files and the library's own work have other
// threads, so slow calls never delay them. In a simulation, it runs on the only thread, so there a
// call that blocks stops the whole world.
//   Returns    what the function returned.
//   Throws     what the function threw; Error if the system allows no thread for it.
//   Canceled   throws if the call had not started, which then never does. If it had started, waits
//              for it and returns its result.
//   Borrows    what `function` refers to until it returns, even when it is canceled.
//   Requires   a function that uses nothing of the loop but its log, because it runs on another
//              thread. With GCC 12, one that owns nothing (captures by reference, or trivial
//              values).
template <class F>
BlockingOperation<F> run_blocking(F function) {
  static_assert(kSafeClosure<F>,
                "the function of a run_blocking must not own anything (GCC 12 would destroy it "
                "twice): declare the value before the call and capture it by reference");
  return BlockingOperation<F>(std::move(function));
}

}  // namespace coracle
