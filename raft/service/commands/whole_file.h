// Writes files for the user of a command: whole, or not at all.
#pragma once

#include <string>
#include <string_view>

#include <coracle/runtime/task.h>
#include <coracle/runtime/time.h>

namespace coracle::raft::service_detail {

// The time limit for changes that belong together, which an interrupt must not separate.
inline constexpr Duration kWriteTimeout = std::chrono::minutes(1);

// Writes a whole file, replacing its old content. Unlike replace_file() (runtime/file.h), it keeps
// the permissions of an old file, and also writes to what is not a regular file, such as
// /dev/stdout.
//   Throws     Error when the disk fails or is full. Then a new file does not appear, and an old
//              one has kept its content.
//   Canceled   throws, like that; or ignores it, once it has begun to replace an old file.
//   Borrows    `content` until it returns.
[[nodiscard]] Task<> write_whole_file(std::string_view path, std::string_view content);

// Call this before a long run that writes `path` at its end.
//   Throws     Error when the folder of `path` is missing. An empty path passes.
[[nodiscard]] Task<> demand_folder_of(std::string path);

// For a page whose name the user has not chosen.
//   Throws     Error when there is a file of that name that is not one of our pages.
[[nodiscard]] Task<> demand_own_page(std::string path);

}  // namespace coracle::raft::service_detail
