// tune_allocator(): makes glibc's malloc() return large blocks to the system, for a server.
#pragma once

namespace coracle {

// By default, glibc keeps most of the memory that a burst of large messages has needed, and can
// stop a loop for tens of milliseconds after a large state was freed. After this call, it returns
// freed blocks of 1 MiB and more to the system, keeps 4 MiB at the end of the heap, and uses no
// fast bins. That holds for the whole process, and slows code that reuses such blocks.
//
// What the environment has set (GLIBC_TUNABLES, MALLOC_MMAP_THRESHOLD_, MALLOC_TRIM_THRESHOLD_)
// stays as it is. The command `serve` of a service calls this function; run() does not.
void tune_allocator();

}  // namespace coracle
