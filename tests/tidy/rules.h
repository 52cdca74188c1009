// The rules of the source tree, each a function from files to findings. tidy_test.cc tests each
// rule with a bad snippet, and then applies all of them to the tree.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "tests/tidy/source.h"

namespace tidy {

using Findings = std::vector<Finding>;

// Dependencies go one way: apps -> raft -> net -> runtime. Only its factory includes a back end,
// and in raft only the RPC transport, snapshots, watches, metrics and the client include net.
[[nodiscard]] Findings check_directions(const Source& source);

// If headers include each other in a circle, one of them is read before a header that it needs.
[[nodiscard]] Findings check_circles(const std::vector<Source>& sources);

// No clock, random source, socket or file is used outside the back ends.
[[nodiscard]] Findings check_outside_world(const Source& source);

// A command of apps/cli calls run_command() instead of run(), which would return normally when the
// command is interrupted, unless it serves until then.
[[nodiscard]] Findings check_commands(const Source& source);

// No full expression draws twice from rng(): compilers evaluate the draws in different orders.
[[nodiscard]] Findings check_draws(const Source& source);

// No statement that awaits contains `Name{`: g++ 12 destroys such a temporary twice.
[[nodiscard]] Findings check_awaited_braces(const Source& source);

// No operand of &&, || or ?: awaits, except where g++ evaluates it only if it is needed; and no do
// loop awaits in its condition. docs/guide/cancellation.md has the table.
[[nodiscard]] Findings check_awaited_operands(const Source& source);

// A header begins with a comment that says what it provides, and has #pragma once.
[[nodiscard]] Findings check_header(const Source& source);

// A folder is named after a concept.
[[nodiscard]] Findings check_folders(std::string_view path);

// No two files of a test program declare the same name: they are compiled together.
[[nodiscard]] Findings check_names(const std::vector<Source>& program);

// Returns the text of a folder's CMakeLists.txt, or nothing.
using ReadList = std::string (*)(const std::string& folder);

// A source is listed in the CMakeLists.txt of its folder, or of a parent folder.
[[nodiscard]] Findings check_listed(std::string_view path, ReadList list);

// A public header of a layer includes only public headers of ours, because users get no others.
[[nodiscard]] Findings check_public_header(const Source& source, ReadList list);

}  // namespace tidy
