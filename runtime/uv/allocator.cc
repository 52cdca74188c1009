#include <coracle/runtime/allocator.h>

#include <cstdlib>
#include <string_view>

#if defined(__GLIBC__)
#include <malloc.h>
#endif

namespace coracle {

void tune_allocator() {
#if defined(__GLIBC__)
  const auto is_tuned = [](std::string_view tunable) {
    const char* const all = std::getenv("GLIBC_TUNABLES");
    return all != nullptr && std::string_view(all).find(tunable) != std::string_view::npos;
  };
  const bool has_thresholds = is_tuned("glibc.malloc.mmap_threshold=") ||
                              is_tuned("glibc.malloc.trim_threshold=") ||
                              std::getenv("MALLOC_MMAP_THRESHOLD_") != nullptr ||
                              std::getenv("MALLOC_TRIM_THRESHOLD_") != nullptr;
  if (!has_thresholds) {
    ::mallopt(M_MMAP_THRESHOLD, 1 << 20);  // else each freed block raises it, up to 32 MiB
    ::mallopt(M_TRIM_THRESHOLD, 4 << 20);  // so that the heap does not grow and shrink
  }
  // glibc merges its fast bins all at once, in some later malloc(). Without them, free() merges.
  if (!is_tuned("glibc.malloc.mxfast=")) ::mallopt(M_MXFAST, 0);
#endif
}

}  // namespace coracle
