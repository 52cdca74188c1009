// The folder with a log's segments, and its open files.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <coracle/raft/disk/log_segment.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/file.h>
#include <coracle/runtime/task.h>

namespace coracle::raft {

// Returns    whether the caller may go on, and try again later. Never after the failed sync of a
//            directory: unlike a file, it cannot be deleted and made again. (D3)
[[nodiscard]] bool says_disk_is_full(const Error& error);

// The files in a folder.
struct SegmentNames {
  std::vector<std::string> segments;    // in the order of their numbers
  std::vector<std::string> unfinished;  // left by an interrupted start or append
};

// Belongs to one loop. Its operations throw, and are canceled, like those of files (file.h).
class SegmentFiles {
 public:
  explicit SegmentFiles(std::string directory) : directory_(std::move(directory)) {}

  [[nodiscard]] const std::string& directory() const { return directory_; }
  [[nodiscard]] std::string path_of(std::uint64_t number) const;

  [[nodiscard]] Task<SegmentNames> list() const;

  // Returns    the server whose log this is, as its first segment says.
  //   Throws     also Error when there is no segment, or the first one is damaged.
  [[nodiscard]] Task<ServerId> owner() const;

  // Makes a segment without records, reserves its space, and fills that with zeros as long as
  // `wants_zeros` agrees. If a write or sync of the file fails, it is deleted. (D3)
  //   Returns    the file, once it would survive any crash.
  [[nodiscard]] Task<std::shared_ptr<File>> make(SegmentHeader header,
                                                 std::function<bool()> wants_zeros = {}) const;

  // Opens a segment to write to it.
  [[nodiscard]] Task<std::shared_ptr<File>> update(std::uint64_t number) const;

  // Opens a segment to read from it. The most recently used ones stay open.
  [[nodiscard]] Task<std::shared_ptr<File>> read(std::uint64_t number);
  // Closes a file, because it will be deleted. A read in progress keeps it open.
  void forget(std::uint64_t number);
  // Keeps a file open, as if read() had opened it.
  void keep(std::uint64_t number, std::shared_ptr<File> file);

  static constexpr std::size_t kOpenMax = 4;

 private:
  struct Open {
    std::uint64_t number;
    std::shared_ptr<File> file;
  };

  std::string directory_;
  std::vector<Open> open_;  // the most recently used one is last
};

}  // namespace coracle::raft
