// Pipe ends that libuv watches.
#pragma once

#include <memory>
#include <string_view>

#include <coracle/runtime/core/pipe_end.h>
#include <coracle/runtime/uv/poll.h>

namespace coracle::runtime_detail::uv {

enum class PipeDirection : unsigned char { reading, writing };

// Takes ownership of `descriptor`, which no other process uses, and makes it non-blocking. Closes
// it even if this throws Error.
std::unique_ptr<PipeEnd> own_pipe_end(Polls& polls, int descriptor, PipeDirection direction,
                                      std::string_view name);

}  // namespace coracle::runtime_detail::uv
