// The handle with which a coroutine frame is resumed and destroyed. Internal to task.h.
//
// g++ 12 puts the variables of conditions that await first in the frame, if the coroutine has no
// local variable in its outermost block: `Task<> f() { if (co_await g()) h(); }`. The pointers to
// the functions that resume and destroy the frame come after them, but std::coroutine_handle
// expects them at the beginning, and the promise at a fixed distance. So the handle that
// from_promise() returns would skip the whole coroutine. Here, operator new of the promise
// remembers where the frame begins, and a frame that is laid out wrongly gets a handle that knows
// better. For the same reason, nothing in the runtime gets a promise from a handle.
#pragma once

#include <coroutine>
#include <cstddef>
#include <cstring>

namespace coracle::runtime_detail {

// A user may compile with g++ 12 and link libraries that another compiler has built, and the linker
// keeps only one copy of an inline function. So all functions that depend on this are always
// inlined.
#if defined(__GNUC__) && !defined(__clang__) && __GNUC__ < 13
inline constexpr bool kMisplacesFrames = true;
#else
inline constexpr bool kMisplacesFrames = false;
#endif

// The frame that was allocated last on this thread: the one whose promise is created next, unless
// copying the coroutine's parameters has created other coroutines.
class NewestFrame {
 public:
  // Called by operator new, before the compiler fills the frame. `alignment` is that of the
  // promise.
  template <std::size_t alignment>
  [[gnu::always_inline]] static void* remember(void* frame, std::size_t bytes) {
    if constexpr (kMisplacesFrames) {
      newest_ = {static_cast<std::byte*>(frame), bytes};
      // So that displaced() can tell padding from functions.
      if constexpr (alignment > alignof(void*)) std::memset(frame, 0, bytes);
    }
    return frame;
  }

  // Returns    the handle of the coroutine whose promise was just created.
  template <class Promise>
  [[gnu::always_inline]] static std::coroutine_handle<> handle_of(Promise& promise) {
    const auto handle = std::coroutine_handle<Promise>::from_promise(promise);
    if constexpr (kMisplacesFrames) {
      if (handle.address() != newest_.begin) [[unlikely]]
        return displaced(handle, &promise);
    }
    return handle;
  }

  // Returns    where the frame of a handle begins.
  [[nodiscard]] static const void* begin_of(std::coroutine_handle<> handle);

 private:
  struct Place {
    std::byte* begin;
    std::size_t bytes;
  };

  static std::coroutine_handle<> displaced(std::coroutine_handle<> expected, void* promise);

  static constinit thread_local Place newest_;
};

}  // namespace coracle::runtime_detail
