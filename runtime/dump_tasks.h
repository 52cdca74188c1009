// Printing the tree of running tasks, with the chain of awaits of each.
#pragma once

#include <iosfwd>

#include <coracle/runtime/time.h>

namespace coracle {

// Prints every fiber of the current loop, with its children below it: its name, its state, the file
// and line of each await from the outermost to the innermost, what it is waiting for, and for how
// long if that is a second or more.
//   Throws     what the stream throws.
//   Requires   a current loop.
void dump_tasks(std::ostream& stream);
// The same, with the times that are at least as long as `waited_min`.
void dump_tasks(std::ostream& stream, Duration waited_min);

}  // namespace coracle
