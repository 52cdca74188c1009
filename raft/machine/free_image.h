// The end of a StateImage.
#pragma once

#include <memory>
#include <utility>

#include <coracle/raft/snapshot.h>
#include <coracle/runtime/run/run_aside.h>

namespace coracle::raft {

// Destroys an image, if there is one, where it has asked to be.
[[nodiscard]] inline Task<> free_image(std::unique_ptr<StateImage>& image) {
  std::unique_ptr<StateImage> own = std::move(image);
  if (own == nullptr || !own->is_freed_on_thread()) co_return;
  try {
    co_await run_aside(runtime_detail::WorkerPool::state, [&own] { own.reset(); });
  } catch (const Error&) {
    own.reset();  // there is no thread
  }
}

}  // namespace coracle::raft
