// Appends durably to a file whose space is reserved, and which has only zeros after its content.
//
// If the file system overwrites in place (ext4, XFS), it writes whole blocks past the page cache,
// through io_uring or on a thread: the last incomplete block again, the new bytes, and zeros.
// Otherwise it calls File::write_durably_at(). The file has the same bytes either way.
//
// Operations throw, and are canceled, like those of file.h.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>

#include <coracle/runtime/file.h>
#include <coracle/runtime/task.h>

namespace coracle {

class LogWriter {
 public:
  LogWriter() = default;
  LogWriter(const LogWriter&) = delete;
  LogWriter& operator=(const LogWriter&) = delete;
  ~LogWriter() { close_direct(); }

  // From now on it appends to this file of `size` bytes, after `content`. It never grows the file.
  [[nodiscard]] Task<> begin(std::shared_ptr<File> file, std::uint64_t size,
                             std::span<const std::byte> content);
  // Returns    why it does not write through io_uring; empty if it does.
  [[nodiscard]] const std::string& obstacle() const { return obstacle_; }

  // Returns    the memory for the next append(), of which the caller must set every byte.
  //   Requires   that the file has room for it.
  [[nodiscard]] std::span<std::byte> prepare(std::size_t bytes);
  // Returns    when those bytes would survive any crash.
  [[nodiscard]] Task<> append();

  // Reserved blocks count as unwritten, so the first write to each also writes metadata. This pays
  // for that in advance, in small synced pieces, as long as `goes_on` agrees. It does nothing on a
  // file system that would not gain.
  //   Requires   only zeros in that range, and no writer; a multiple of kFileBlockBytes as `from`.
  [[nodiscard]] static Task<> write_zeros(std::string path, std::uint64_t from, std::uint64_t end,
                                          std::function<bool()> goes_on);

  // To be called before reading a file that an earlier process may have appended to. A direct write
  // outlives a process that is killed, and so do the pages of a failed sync (page_cache.h).
  //   Returns    when the file has no direct writer, and reads show what the disk has.
  [[nodiscard]] static Task<> take_over(std::string path);

 private:
  struct Free {
    void operator()(std::byte* blocks) const;
  };
  using Blocks = std::unique_ptr<std::byte[], Free>;

  [[nodiscard]] static Blocks allocate(std::size_t bytes);
  [[nodiscard]] std::size_t tail_bytes() const { return end_ % kFileBlockBytes; }
  void resize_buffer(std::size_t bytes);
  void close_direct();

  std::shared_ptr<File> file_;
  std::uint64_t size_ = 0;
  std::uint64_t end_ = 0;
  int direct_ = -1;  // a second descriptor
  std::string obstacle_;
  bool is_refused_ = false;  // by the disk, so for later files, too
  std::size_t capacity_ = kFileBlockBytes;
  Blocks buffer_ = allocate(capacity_);  // begins with the last incomplete block
  std::size_t prepared_ = 0;
};

}  // namespace coracle
