// Signals by which the system ends a process that fails to write.
#pragma once

namespace coracle::runtime_detail::uv {

// Makes such writes fail with an error instead: to a connection or pipe that the other side has
// closed (SIGPIPE), and beyond the limit of a file's size (SIGXFSZ). Programs that this process
// starts in any way have the default action. Keeps a handler that the program has installed.
void let_writes_fail();

}  // namespace coracle::runtime_detail::uv
