// How much of this thread's stack is left. Mechanism of Unpacker.
#pragma once

#include <cstdint>

namespace coracle::net {

// `began` and `here` are addresses of frames: near the beginning of a recursion, and its latest.
//   Returns    whether it may go on. It always may while it has used little.
[[nodiscard]] bool has_stack_room(std::uintptr_t began, std::uintptr_t here);

}  // namespace coracle::net
