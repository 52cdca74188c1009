// Files and directories. The loop never waits for a disk: each operation runs on one of the four
// threads that each loop has for files. For every operation here:
//   Throws     Error with the operation and the path: `write node.state: No space left on device`.
//              `Invalid argument` if a path contains a zero byte.
//   Canceled   throws if the operation had not started, which then never does. If it had started,
//              waits for it and returns its result.
//   Borrows    the file and the given buffers until it returns, even when it is canceled.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <coracle/runtime/core/file_request.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/wall_time.h>

namespace coracle {

// An open file. Several operations may run at the same time, in no particular order.
class File {
 public:
  // Opens a file, or creates it if the mode allows that. Only this user can access a new file
  // (0600). A named pipe is refused (`Operation not supported`), because it has no offsets.
  [[nodiscard]] static Task<File> open(std::string_view path, OpenMode mode);

  // Opens a file in `directory` for reading, where `path` comes from somebody who must not see
  // anything else. Nothing in `path` may be a link, `..`, `.` or empty: then there is no such file
  // (`No such file or directory`). `directory` itself may be any path.
  [[nodiscard]] static Task<File> open_below(std::string_view directory, std::string_view path);

  File(File&& other) noexcept;
  File& operator=(File&& other) noexcept;
  File(const File&) = delete;
  File& operator=(const File&) = delete;
  // Closes it immediately, on the loop's thread. A power failure can still lose unsynced data.
  //   Requires   that no operation is in progress; a current loop.
  ~File();

  // Reads `buffer.size()` bytes from `offset`.
  //   Returns    how many were read: fewer than requested only at the end of the file, 0 after it.
  [[nodiscard]] Task<std::size_t> read_at(std::span<std::byte> buffer, std::uint64_t offset);

  // Writes all of `bytes` at `offset`; the file grows as needed. After an Error, any part of them
  // may have been written.
  //   Requires   a mode other than OpenMode::append.
  [[nodiscard]] Task<> write_at(std::span<const std::byte> bytes, std::uint64_t offset);

  // The same, followed by a datasync(), in one trip to another thread instead of two. An Error
  // names the operation that failed.
  [[nodiscard]] Task<> write_durably_at(std::span<const std::byte> bytes, std::uint64_t offset);

  // Writes all of `bytes` at the end, wherever that is by then: other tasks and processes may
  // append to the same file. After an Error, any part of them may have been written.
  //   Requires   OpenMode::append.
  [[nodiscard]] Task<> append(std::span<const std::byte> bytes);
  [[nodiscard]] Task<> append(std::string_view text) {
    return append(std::as_bytes(std::span(text)));
  }

  // Returns    its size in bytes.
  [[nodiscard]] Task<std::uint64_t> size();

  // Returns    when its content was last changed. In a simulation, only a number that changes with
  //            the content.
  [[nodiscard]] Task<WallTime> modified();

  // The same, but also counts a new name, owner or permission (ctime). Unlike modified(), no
  // program can set this time.
  [[nodiscard]] Task<WallTime> changed();

  // Cuts it to `bytes` bytes, or extends it with zeros to that size.
  [[nodiscard]] Task<> truncate(std::uint64_t bytes);

  // Reserves space for `length` bytes from `offset`, so that writes there cannot fail for lack of
  // space. The file grows to hold them all, so that a datasync after such a write has no new size
  // to store. Existing data stays; the rest reads as zeros. If the file system cannot reserve
  // space, the file only grows.
  //   Requires   a length that is not 0.
  [[nodiscard]] Task<> allocate(std::uint64_t offset, std::uint64_t length);

  // Returns when all earlier writes are on the disk, with the file size needed to read them. This
  // does not cover the name of a new file: call sync_directory(). After an Error, the state of the
  // disk is unknown. Another datasync may report success for bytes that are lost, even if they are
  // written again, and reads still show them: so write a new file instead.
  [[nodiscard]] Task<> datasync();

  // Returns    the path it was opened with.
  [[nodiscard]] const std::string& path() const { return path_; }
  // Mechanism: the number by which the loop's back end knows it.
  [[nodiscard]] int descriptor() const { return descriptor_; }

 private:
  class Use;

  File(int descriptor, std::string_view path, bool appends = false)
      : descriptor_(descriptor), appends_(appends), path_(path) {}
  Task<> write(std::span<const std::byte> bytes, std::uint64_t offset, bool then_datasync);
  Task<WallTime> time_of(bool any_change);
  static Task<File> open_path(std::string path, OpenMode mode);
  static Task<File> open_path_below(std::string directory, std::string path);
  void close() noexcept;

  int descriptor_;
  int operations_ = 0;  // in progress
  bool appends_;
  std::string path_;
};

inline constexpr std::size_t kAnySize = std::numeric_limits<std::size_t>::max();

// Reads a whole file; or a pipe, such as `/dev/stdin` or `<(command)`, until its writers have
// closed it. Waiting for a pipe can be canceled, and loses what was read.
//   Returns    its content.
//   Throws     also Error (`File too large`) if it has more than `bytes_max` bytes; kAnySize sets
//              no limit.
[[nodiscard]] Task<std::string> read_file(std::string_view path,
                                          std::size_t bytes_max = std::size_t{16} << 20);

// Replaces the content of a file, or creates the file. After a crash or an Error, it has either the
// old content or the new one. Writes a new file `PATH.new-XXXXXX` first, which only a crash leaves
// behind, and renames it; so only this user can access the file (0600), whoever could before. If
// `path` is a link, it stays one, and the file that it leads to is replaced.
//   Returns    when the new content is on the disk.
//   Throws     also Error if it is no regular file (EINVAL); or if it is mounted by itself, as into
//              a container (EBUSY), because then nothing can take its place.
//   Requires   no other replacement of this file in progress.
[[nodiscard]] Task<> replace_file(std::string_view path, std::string_view content);

// Writes the content in place, or creates the file. It keeps its owner and permissions, and a full
// disk is noticed before the old content is lost. But a crash may leave a mixture of old and new,
// and readers may see one meanwhile.
//   Returns    when the new content is on the disk.
//   Canceled   is ignored, for up to a minute.
[[nodiscard]] Task<> overwrite_file(std::string_view path, std::string_view content);

// replace_file() wherever that is possible; overwrite_file() for a file that is mounted by itself,
// or whose directory may not be written.
[[nodiscard]] Task<> replace_or_overwrite_file(std::string_view path, std::string_view content);

// Renames the file `from` to `to`, replacing any file of that name. Atomic: at any time, `to` is
// either the old file or the new one. Durable after sync_directory().
[[nodiscard]] Task<> rename_file(std::string_view from, std::string_view to);

// Removes a file.
//   Returns    true if it removed the file, false if there was none.
[[nodiscard]] Task<bool> remove_file(std::string_view path);

// Removes a directory with everything below it, without following links.
//   Returns    how many files and directories it removed; 0 if there was no such directory.
[[nodiscard]] Task<std::uint64_t> remove_tree(std::string_view path);

// Creates a directory and any missing parents. Only this user can access them (0700).
//   Returns    true if it created the directory, false if it existed already.
[[nodiscard]] Task<bool> make_directory(std::string_view path);

// Creates a new directory where the system keeps temporary files (TMPDIR, else /tmp). Only this
// user can access it. It is not removed automatically: use remove_tree().
//   Returns    its path; the last part begins with `prefix`.
[[nodiscard]] Task<std::string> make_temporary_directory(std::string_view prefix);

// Returns    the names in a directory, sorted, without "." and "..".
[[nodiscard]] Task<std::vector<std::string>> list_directory(std::string_view path);

// Returns when the names in this directory (files created, renamed, removed) are on the disk. Some
// file systems cannot do that (CIFS, some FUSE file systems): there it does nothing, and logs a
// warning the first time.
[[nodiscard]] Task<> sync_directory(std::string_view path);

// Returns    whether a file, directory or anything else of that name exists.
[[nodiscard]] Task<bool> file_exists(std::string_view path);

// Returns    the path whose file a new one should replace: that to which links lead, even if
//            nothing is there yet.
//   Throws     Error (EINVAL) if it is a directory, a device, a pipe or the like, because
//              rename_file() would destroy that.
[[nodiscard]] Task<std::string> file_to_replace(std::string_view path);

// Returns    the absolute path of a file or directory, without links, `.` and `..`. If there is no
//            such file, and in a simulation, a path that may still have them.
[[nodiscard]] Task<std::string> real_path(std::string_view path);

// Returns    the directory that contains the file or directory of this name: "data" for "data/log"
//            and for "data/log/", "." for "log", and "/" for "/". Looks only at the text.
[[nodiscard]] std::string parent_directory(std::string_view path);

// Returns    how full the file system that holds this file or directory is, in percent, as shown
//            by df. At 100, ordinary users can store nothing more.
[[nodiscard]] Task<std::uint64_t> disk_use(std::string_view path);

}  // namespace coracle
