// What ThreadSanitizer needs for these tests. It has no effect on other builds.
#include <poll.h>

// That of g++ 12 prepares a thread for signals in its first call that may block, and loses a signal
// that arrives just then. So the main thread makes that call before any test sends one.
[[maybe_unused]] static const int kPreparedForSignals = poll(nullptr, 0, 0);

// libuv closes descriptors with syscall(SYS_close), which ThreadSanitizer does not see. If another
// thread then gets the same number, ThreadSanitizer mistakes the new descriptor for the old one,
// and reports a race. Only that is silenced, not races on memory.
extern "C" const char* __tsan_default_suppressions();

extern "C" const char* __tsan_default_suppressions() {
  return "race:epoll_create1\n"
         "race:eventfd\n"
         "race:pipe2\n"
         "race:timerfd_create\n";
}
