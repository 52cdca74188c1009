#include <coracle/runtime/core/frame_pool.h>

#if defined(__linux__)
#include <sys/mman.h>
#endif

#include <bit>
#include <utility>

namespace coracle::inline CORACLE_BUILD_MODE::inline CORACLE_LAYOUT_MODE::frame_detail {
namespace {

// The size of the header before a frame: the alignment that operator new guarantees.
constexpr std::size_t kHeaderBytes = kDebugChecks ? __STDCPP_DEFAULT_NEW_ALIGNMENT__ : 0;

// Compilers do not ask for the alignment of a local such as an AVX register: see `padded` in
// task_promise.h.
constexpr std::size_t kAlignmentMax = 64;

// The size of a slab, and its alignment: that of a huge page.
constexpr std::size_t kSlabBytes = std::size_t{2} << 20U;

}  // namespace

constinit thread_local FramePool::Lists FramePool::lists_ = {};

void* FramePool::allocate_anew(std::size_t bytes) {
  if (!kPlain && bytes <= kPooledBytes) {
    const std::size_t needed = (size_class(bytes) + 1) * kGranule;
    if (lists_.slabs == nullptr || lists_.slabs->high - lists_.slabs->low < needed + kAlignmentMax)
      add_slab();
    lists_.cut += needed;
    Slab& slab = *lists_.slabs;
    auto* const base = reinterpret_cast<std::byte*>(&slab);
    // Frames that need alignment come from the other end, or each would leave a gap before it.
    const std::size_t alignment = std::size_t{1} << std::countr_zero(needed | kAlignmentMax);
    if (alignment == kGranule)
      return base + std::exchange(slab.low, static_cast<std::uint32_t>(slab.low + needed));
    slab.high = static_cast<std::uint32_t>((slab.high - needed) / alignment * alignment);
    return base + slab.high;
  }
  auto* block = static_cast<std::byte*>(::operator new(bytes + kHeaderBytes));
  if constexpr (kDebugChecks) {
    ::new (block) std::size_t(bytes);
    ++lists_.live;
  }
  return block + kHeaderBytes;
}

void FramePool::release_for_good(void* frame, std::size_t bytes) noexcept {
  if constexpr (kDebugChecks) --lists_.live;
  ::operator delete(static_cast<std::byte*>(frame) - kHeaderBytes, bytes + kHeaderBytes);
}

// Huge pages make a program with many fibers faster, because its memory takes fewer page faults and
// fewer entries of the processor's tables. But the unused rest of a huge page takes memory, too, so
// they begin where that rest is at most an eighth.
void FramePool::add_slab() {
  constexpr std::size_t kSmallSlabs = 8;
  void* memory = ::operator new(kSlabBytes, std::align_val_t(kSlabBytes));
#if defined(__linux__)
  if (lists_.slab_count >= kSmallSlabs) ::madvise(memory, kSlabBytes, MADV_HUGEPAGE);
#endif
  static_assert(sizeof(Slab) % kGranule == 0 && kGranule % __STDCPP_DEFAULT_NEW_ALIGNMENT__ == 0);
  ++lists_.slab_count;
  lists_.slabs = ::new (memory) Slab{lists_.slabs, sizeof(Slab), kSlabBytes};
}

bool FramePool::all_free() {
  std::size_t free = 0;
  for (std::size_t i = 0; i < kClasses; ++i) {
    for (FreeFrame* frame = lists_.heads[i]; frame != nullptr; frame = frame->next) {
      free += (i + 1) * kGranule;
    }
  }
  return free == lists_.cut;
}

void FramePool::trim() noexcept {
  if (kPlain || !all_free()) return;
  for (Slab* slab = lists_.slabs; slab != nullptr;) {
    ::operator delete(std::exchange(slab, slab->next), std::align_val_t(kSlabBytes));
  }
  lists_ = {};
}

std::size_t FramePool::live_frames() noexcept { return lists_.live; }

std::size_t FramePool::frame_bytes(const void* frame) noexcept {
  if constexpr (!kDebugChecks) return 0;
  return *reinterpret_cast<const std::size_t*>(static_cast<const std::byte*>(frame) - kHeaderBytes);
}

}  // namespace coracle::inline CORACLE_BUILD_MODE::inline CORACLE_LAYOUT_MODE::frame_detail

bool coracle::layout_detail::is_layout_of_library() { return true; }
