// The limit of open files and connections of this process. Internal to run().
#pragma once

#include <sys/resource.h>

namespace coracle::runtime_detail::uv {

// Raises the soft limit to the hard one. The soft limit, usually 1,024, protects programs that call
// select(), which nothing here does. A server would reach it long before it runs out of anything
// else.
void raise_descriptor_limit();

// Returns    the limit for a child process, which may call select(): the limit before it was
//            raised, or the current one if that has been lowered since.
[[nodiscard]] rlimit descriptor_limit_of_children();

}  // namespace coracle::runtime_detail::uv
