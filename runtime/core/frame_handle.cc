#include <coracle/runtime/core/frame_handle.h>

#include <functional>

#include <coracle/runtime/core/frame_pool.h>

namespace coracle::runtime_detail {
namespace {

// Has the form that std::coroutine_handle expects of a frame: it begins with the functions that
// resume and destroy it. They pass the call on to the real frame.
struct Stand {
  using Function = void (*)(void* frame);

  Function resume;
  Function destroy;
  void* frame;
  Function* functions;  // in the frame; the compiler may change them
};

void resume_displaced(void* handle) {
  const Stand& stand = *static_cast<Stand*>(handle);
  stand.functions[0](stand.frame);
}

void destroy_displaced(void* handle) {
  const Stand stand = *static_cast<Stand*>(handle);
  frame_detail::FramePool::release(handle, sizeof(Stand));
  stand.functions[1](stand.frame);
}

}  // namespace

constinit thread_local NewestFrame::Place NewestFrame::newest_ = {};

std::coroutine_handle<> NewestFrame::displaced(std::coroutine_handle<> expected, void* promise) {
  const std::less<> before;
  std::byte* const begin = newest_.begin;
  if (!before(begin, promise) || !before(promise, begin + newest_.bytes)) return expected;
  // The functions come right before the promise, or before the padding that aligns it.
  auto* functions = static_cast<Stand::Function*>(promise) - 2;
  while (functions[1] == nullptr) --functions;
  void* memory = frame_detail::FramePool::allocate(sizeof(Stand));
  return std::coroutine_handle<>::from_address(
      ::new (memory) Stand{resume_displaced, destroy_displaced, begin, functions});
}

const void* NewestFrame::begin_of(std::coroutine_handle<> handle) {
  const auto* stand = static_cast<const Stand*>(handle.address());
  return stand->resume == resume_displaced ? stand->frame : stand;
}

}  // namespace coracle::runtime_detail
