// Memory for coroutine frames: free lists by size class, one set per thread. Internal.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <new>

#include <coracle/runtime/core/build_mode.h>

namespace coracle::inline CORACLE_BUILD_MODE::inline CORACLE_LAYOUT_MODE {

// Debug builds store the size of each frame before it, for the scan in TaskGroup::spawn().
#if defined(CORACLE_DEBUG_CHECKS)
inline constexpr bool kDebugChecks = true;
#else
inline constexpr bool kDebugChecks = false;
#endif

namespace frame_detail {

class FramePool {
 public:
  // No pool in debug and sanitizer builds: they count frames, or must see every allocation.
#if defined(CORACLE_SANITIZED)
  static constexpr bool kPlain = true;
#else
  static constexpr bool kPlain = kDebugChecks;
#endif

  // Allocates a frame of `bytes` bytes, aligned like `operator new`; from the pool, to 32 or 64 if
  // that divides the size.
  //   Throws     std::bad_alloc.
  static void* allocate(std::size_t bytes) {
    if constexpr (!kPlain) {
      if (bytes <= kPooledBytes) {
        FreeFrame*& head = lists_.heads[size_class(bytes)];
        if (FreeFrame* frame = head) [[likely]] {
          head = frame->next;
          return frame;
        }
      }
    }
    return allocate_anew(bytes);
  }

  // Releases a frame that allocate() returned on this thread for the same size.
  static void release(void* frame, std::size_t bytes) noexcept {
    if constexpr (!kPlain) {
      if (bytes <= kPooledBytes) [[likely]] {
        FreeFrame*& head = lists_.heads[size_class(bytes)];
        head = ::new (frame) FreeFrame{head};
        return;
      }
    }
    release_for_good(frame, bytes);
  }

  // Frees this thread's memory, unless a frame is still in use. Then it is kept for new frames.
  static void trim() noexcept;

  // How many frames of this thread are in use. Counted only in debug builds; otherwise 0.
  static std::size_t live_frames() noexcept;

  // The size that was requested for a frame. Debug builds only.
  static std::size_t frame_bytes(const void* frame) noexcept;

 private:
  struct FreeFrame {
    FreeFrame* next;
  };

  static constexpr std::size_t kGranule = 16;
  static constexpr std::size_t kClasses = 128;
  static constexpr std::size_t kPooledBytes = kGranule * kClasses;

  // Frames are cut from large blocks, which begin with this.
  struct Slab {
    Slab* next;
    std::uint32_t low;  // the bytes from `low` to `high` are not cut yet
    std::uint32_t high;
  };

  struct Lists {
    std::array<FreeFrame*, kClasses> heads;
    Slab* slabs;  // the newest first
    std::size_t slab_count;
    std::size_t cut;   // bytes that were cut from slabs
    std::size_t live;  // frames in use; counted only in debug builds
  };

  static std::size_t size_class(std::size_t bytes) { return (bytes - 1) / kGranule; }
  static void add_slab();
  [[nodiscard]] static bool all_free();
  static void* allocate_anew(std::size_t bytes);
  static void release_for_good(void* frame, std::size_t bytes) noexcept;

  static constinit thread_local Lists lists_;
};

}  // namespace frame_detail
}  // namespace coracle::inline CORACLE_BUILD_MODE::inline CORACLE_LAYOUT_MODE
