// A draft is a file or a directory that is made under a temporary name, and renamed once it is
// complete. Its name is new, so nothing that was there before is replaced or removed.
#pragma once

#include <string>

#include <coracle/runtime/file.h>
#include <coracle/runtime/task.h>

namespace coracle {

// Like file_to_replace(), but also refuses a link that stands for an open descriptor, such as
// /dev/stdout: its owner would go on writing to the old file.
[[nodiscard]] Task<std::string> named_file_to_replace(std::string path);

// Create an empty draft beside `path`: PATH.new-XXXXXX.
//   Return     the open file, and the path of the directory.
//   Throw      Error, which names `path`, when the disk fails; then there is no draft.
//   Canceled   throw, like that.
[[nodiscard]] Task<File> make_draft_file(std::string path);
[[nodiscard]] Task<std::string> make_draft_directory(std::string path);

// Awaits `work`, which fills a draft and renames it. If that fails or is canceled, removes the
// draft.
[[nodiscard]] Task<> finish_draft(std::string draft, Task<> work);

}  // namespace coracle
