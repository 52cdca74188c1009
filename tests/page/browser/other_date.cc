// With LD_PRELOAD, the wall clock of a process is ahead by SECONDS_AHEAD.
#include <sys/syscall.h>
#include <unistd.h>

#include <cstdlib>
#include <ctime>

extern "C" int clock_gettime(clockid_t clock, timespec* time) noexcept {
  static const long ahead = std::atol(std::getenv("SECONDS_AHEAD"));
  const long result = syscall(SYS_clock_gettime, clock, time);
  if (result == 0 && clock == CLOCK_REALTIME) time->tv_sec += ahead;
  return static_cast<int>(result);
}
