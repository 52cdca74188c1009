// Reaching a loop from other threads. To run a task there and get its result, see portal.h.
#pragma once

#include <functional>
#include <memory>
#include <type_traits>
#include <utility>

#include <coracle/runtime/check.h>
#include <coracle/runtime/core/loop.h>

namespace coracle {

// What LoopRef::post() takes. Any function without parameters converts to it, also one that can
// only be moved.
class PostedFunction {
 public:
  template <class F>
    requires std::is_convertible_v<F, std::function<void()>>
  PostedFunction(F function) {  // NOLINT(google-explicit-constructor): as for std::function
    if constexpr (std::is_invocable_v<F&> && !kFitsAsItIs<F>) {
      function_ = NeverCopied<F>(std::move(function));
    } else {
      function_ = std::move(function);
    }
  }
  PostedFunction(PostedFunction&&) = default;
  PostedFunction& operator=(PostedFunction&&) = default;

 private:
  friend class LoopRef;

  // Not std::is_copy_constructible, which is also true for a vector of unique_ptrs.
  template <class F>
  static constexpr bool kFitsAsItIs =
      std::is_trivially_copy_constructible_v<F> || std::is_same_v<F, std::function<void()>>;

  // std::function demands a copy constructor, but a mailbox only moves its functions.
  template <class F>
  struct NeverCopied {
    explicit NeverCopied(F&& given) : function(std::move(given)) {}
    NeverCopied(NeverCopied&&) = default;
    NeverCopied(const NeverCopied& /*other*/) : function(refuse()) {}
    NeverCopied& operator=(const NeverCopied&) = delete;

    [[noreturn]] static F refuse() { fail_check("false", "a posted function must not be copied"); }
    void operator()() { static_cast<void>(function()); }

    F function;
  };

  std::function<void()> function_;
};

// Refers to a loop. Copyable; may be used on any thread, and may outlive the loop.
class LoopRef {
 public:
  explicit LoopRef(std::shared_ptr<runtime_detail::Mailbox> mailbox)
      : mailbox_(std::move(mailbox)) {}

  // Calls `function` on the loop's thread, outside any fiber, in the order of posting. The function
  // may wake fibers (set an Event, complete a Completion), but it must not wait or throw.
  //   Returns    true if the function was accepted: it is called unless the loop ends first, and
  //              destroyed on the loop's thread. False if the loop has ended.
  bool post(PostedFunction function) const { return mailbox_->post(std::move(function.function_)); }

 private:
  std::shared_ptr<runtime_detail::Mailbox> mailbox_;
};

// Refers to the current loop.
//   Requires   a current loop.
[[nodiscard]] inline LoopRef current_loop_ref() { return LoopRef(Loop::current().mailbox()); }

}  // namespace coracle
