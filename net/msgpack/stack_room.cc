#include <coracle/net/msgpack/stack_room.h>

#include <pthread.h>

#include <algorithm>
#include <cstddef>

namespace coracle::net {
namespace {

constexpr std::uintptr_t kAlwaysAllowed = std::uintptr_t{16} << 10;
constexpr std::uintptr_t kReserveBytes = std::uintptr_t{256} << 10;

struct Stack {
  std::uintptr_t lowest = 0;
  std::uintptr_t bytes = 0;
};

// For the main thread, this reads a file in /proc.
Stack stack_of_thread() {
  pthread_attr_t attributes;
  if (pthread_getattr_np(pthread_self(), &attributes) != 0) return {};
  void* lowest = nullptr;
  std::size_t bytes = 0;
  pthread_attr_getstack(&attributes, &lowest, &bytes);
  pthread_attr_destroy(&attributes);
  return {reinterpret_cast<std::uintptr_t>(lowest), bytes};
}

}  // namespace

bool has_stack_room(std::uintptr_t began, std::uintptr_t here) {
  const std::uintptr_t used = began - std::min(began, here);
  if (used <= kAlwaysAllowed) return true;
  thread_local Stack stack;
  if (stack.bytes == 0) stack = stack_of_thread();
  const bool is_known = here > stack.lowest && here - stack.lowest < stack.bytes;
  if (!is_known) return used <= 4 * kReserveBytes;
  return here - stack.lowest > std::min(kReserveBytes, stack.bytes / 4);
}

}  // namespace coracle::net
