// A library for LD_PRELOAD that stops a thread at random around system calls, as a busy machine
// does. A short stall ends the loop's time slice; a long one also lets short timers expire.
#include <dlfcn.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <ctime>
#include <random>

namespace {

unsigned random_seed() {
  unsigned seed = 1;
  return getrandom(&seed, sizeof seed, 0) > 0 ? seed : 1;
}

// Stalls get rarer, so that short tests have many and long tests still end.
void stall_once_in(unsigned calls) {
  const int error = errno;
  thread_local std::minstd_rand random(random_seed());
  thread_local int stalls = 0;
  if (stalls >= 25) calls *= stalls < 60 ? 20 : 1000;
  if (random() % calls == 0) {
    ++stalls;
    const timespec time{.tv_sec = 0, .tv_nsec = random() % 4 == 0 ? 4'500'000 : 700'000};
    nanosleep(&time, nullptr);
  }
  errno = error;
}

template <auto function, class... Arguments>
auto stalled(const char* name, unsigned once_in, Arguments... arguments) {
  static const auto original = reinterpret_cast<decltype(function)>(dlsym(RTLD_NEXT, name));
  stall_once_in(2 * once_in);
  const auto result = original(arguments...);
  stall_once_in(once_in);
  return result;
}

}  // namespace

extern "C" {

int clock_gettime(clockid_t clock, timespec* time) noexcept {
  return stalled<clock_gettime>("clock_gettime", 24, clock, time);
}
ssize_t send(int socket, const void* data, size_t size, int flags) {
  return stalled<send>("send", 4, socket, data, size, flags);
}
ssize_t sendto(int socket, const void* data, size_t size, int flags, const sockaddr* to,
               socklen_t to_size) {
  return stalled<sendto>("sendto", 4, socket, data, size, flags, to, to_size);
}
ssize_t sendmsg(int socket, const msghdr* message, int flags) {
  return stalled<sendmsg>("sendmsg", 4, socket, message, flags);
}
int sendmmsg(int socket, mmsghdr* messages, unsigned count, int flags) {
  return stalled<sendmmsg>("sendmmsg", 4, socket, messages, count, flags);
}
ssize_t write(int descriptor, const void* data, size_t size) {
  return stalled<write>("write", 6, descriptor, data, size);
}
ssize_t read(int descriptor, void* data, size_t size) {
  return stalled<read>("read", 8, descriptor, data, size);
}
ssize_t recv(int socket, void* data, size_t size, int flags) {
  return stalled<recv>("recv", 8, socket, data, size, flags);
}
int close(int descriptor) { return stalled<close>("close", 8, descriptor); }

}  // extern "C"
