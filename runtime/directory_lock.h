// One process per data directory.
#pragma once

#include <string>
#include <string_view>

#include <coracle/runtime/task.h>

namespace coracle {

// Locks a directory for this process, until the lock is destroyed or the process ends in any way.
// Advisory: it keeps out only processes that take the same lock.
class DirectoryLock {
 public:
  // Locks the file LOCK in `directory`. Creates that file if it is missing, and never removes it.
  // The file contains the process id of its last holder, for people to read.
  //   Throws     Error with std::errc::device_or_resource_busy if another process, or another
  //              DirectoryLock in this one, holds it: `lock data/LOCK (held by process 4711):
  //              Device or resource busy`; other Errors as for files.
  //   Canceled   as for files (file.h).
  [[nodiscard]] static Task<DirectoryLock> acquire(std::string_view directory);

  // For a process that only reads the directory: keeps out acquire(), but not other readers. Writes
  // nothing, so the directory may be read-only. If it has no file LOCK, nothing is locked.
  //   Throws, Canceled   like acquire().
  [[nodiscard]] static Task<DirectoryLock> acquire_to_read(std::string_view directory);

  DirectoryLock(DirectoryLock&& other) noexcept;
  DirectoryLock& operator=(DirectoryLock&& other) noexcept;
  DirectoryLock(const DirectoryLock&) = delete;
  DirectoryLock& operator=(const DirectoryLock&) = delete;
  // Releases it.
  //   Requires   a current loop.
  ~DirectoryLock();

 private:
  explicit DirectoryLock(int descriptor) : descriptor_(descriptor) {}
  static Task<DirectoryLock> acquire_path(std::string path, bool only_reads);
  void release() noexcept;

  int descriptor_;
};

}  // namespace coracle
