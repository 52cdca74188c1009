// The interface between file.h and the two disks: the real one (uv/perform_file.cc) and the
// simulated one. Internal; users include file.h.
#pragma once

#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <coracle/runtime/core/request.h>
#include <coracle/runtime/time.h>

namespace coracle {

// How File::open() opens a file. Except with `read` and `append`, it can be read and written.
enum class OpenMode : std::uint8_t {
  read,        // must exist; for reading only
  update,      // must exist
  create,      // is created, empty, if it does not exist
  create_new,  // must not exist
  replace,     // is created, or emptied if it exists
  append,      // like `create`, but only for File::append(); may be a pipe
};

// As the offset of a write: at the end of a file that was opened for appending. Of a read: whatever
// a pipe has now; EAGAIN if that is nothing. Of a lock: write no process id, and share the lock.
inline constexpr std::uint64_t kNoOffset = std::numeric_limits<std::uint64_t>::max();

// The operations of a disk, with their arguments, and FileResult::value in brackets.
enum class FileAction : std::uint8_t {
  open,                      // path, mode                [descriptor]
  open_below,                // path: a directory, to: a path in it  [descriptor]
  read,                      // descriptor, into, offset  [bytes read; fewer than asked: the end]
  write,                     // descriptor, from, offset  [bytes written: all]
  size,                      // descriptor                [bytes]
  modified,                  // descriptor                [nanoseconds since 1970]
  truncate,                  // descriptor, offset: the new size
  allocate,                  // descriptor, offset, length
  datasync,                  // descriptor
  rename,                    // path, to
  remove,                    // path                      [1; 0 if there was none]
  remove_tree,               // path                      [how many files and directories]
  make_directory,            // path                      [1; 0 if there was one]
  make_temporary_directory,  // path: how its name begins; fills `text`
  list_directory,            // path; fills `names`
  sync_directory,            // path
  exists,                    // path                      [1; 0 if there is none]
  follow_links,              // path, mode; fills `text`  [1; 0 if it is no regular file]
  disk_use,                  // path                      [percent]
  lock,                      // path                      [descriptor; with an error: who holds it]
};

inline constexpr std::size_t kFileActions = static_cast<std::size_t>(FileAction::lock) + 1;

// Returns    whether its result is a descriptor, which somebody must close.
[[nodiscard]] constexpr bool gives_descriptor(FileAction action) {
  return action == FileAction::open || action == FileAction::open_below ||
         action == FileAction::lock;
}

// Returns    the action as errors name it: "write".
[[nodiscard]] std::string_view to_string(FileAction action);

// How an operation treats the page cache. With `direct`, open fails with EOPNOTSUPP unless the file
// system overwrites in place.
enum class FileWay : std::uint8_t {
  usual,
  by_blocks,     // obsolete: the same as `usual`
  direct,        // aligned blocks from aligned memory, past the page cache; always synced
  after_direct,  // open fails with EWOULDBLOCK while a direct descriptor or write exists
  uncached,      // a datasync, after which the file is dropped from the page cache
};
inline constexpr std::size_t kFileBlockBytes = 4096;

struct DiskSpace;  // files/disk_space.h

// The arguments of one operation. They refer to the caller's memory.
struct FileCall {
  FileAction action;
  const std::string* path = nullptr;  // also set for an operation on a descriptor, for errors
  const std::string* to = nullptr;
  int descriptor = -1;
  OpenMode mode = OpenMode::read;
  std::span<std::byte> into = {};
  std::span<const std::byte> from = {};
  std::uint64_t offset = 0;
  std::uint64_t length = 0;
  std::vector<std::string>* names = nullptr;
  std::string* text = nullptr;
  bool then_datasync = false;  // a write that is followed by a datasync if it succeeds
  bool allows_pipe = false;    // open
  bool any_change = false;     // modified: also by a rename, or by setting its times
  bool is_absolute = false;    // follow_links: those of the directories, too
  FileWay way = FileWay::usual;
  DiskSpace* space = nullptr;  // disk_use: is filled, if it is given
};

namespace runtime_detail {

// The result of one operation.
struct FileResult {
  int error = 0;  // an errno value, 0 if it succeeded
  std::int64_t value = 0;
  Duration took{};  // how long the disk needed; set by the back end

  static FileResult failed(int error) { return {.error = error}; }
  static FileResult succeeded(std::int64_t value = 0) { return {.value = value}; }
};

// An operation in progress. The back end performs `call` and fills `result`.
class FileRequest : public Request {
 public:
  FileCall call;
  FileResult result;

  // Called after `call` was performed: turns it into the call that must follow immediately.
  //   Returns    false if there is none.
  [[nodiscard]] bool goes_on() {
    if (!call.then_datasync || result.error != 0) return false;
    call.action = FileAction::datasync;
    call.then_datasync = false;
    return true;
  }

  void lost() noexcept override { result = FileResult::failed(ECANCELED); }

 protected:
  explicit FileRequest(const FileCall& asked) : call(asked) {}
  FileRequest(const FileRequest&) = default;
  FileRequest& operator=(const FileRequest&) = default;
  ~FileRequest() = default;
};

}  // namespace runtime_detail
}  // namespace coracle
