#include <coracle/runtime/files/log_writer.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <new>
#include <system_error>
#include <utility>

#include <coracle/runtime/check.h>
#include <coracle/runtime/core/back_end.h>
#include <coracle/runtime/core/file_operation.h>
#include <coracle/runtime/core/loop.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/files/page_cache.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/sleep.h>

namespace coracle {

using runtime_detail::ScopeGuard;

namespace {

// The buffer is used again up to this size, because the first access to new memory is slow.
constexpr std::size_t kDirectBytesMax = std::size_t{4} << 20;
constexpr std::size_t kZerosBytes = std::size_t{256} << 10;  // an append may wait behind so many

std::size_t in_whole_blocks(std::size_t bytes) {
  return (bytes + kFileBlockBytes - 1) / kFileBlockBytes * kFileBlockBytes;
}

// Returns    the descriptor, or the negative error if the file cannot be opened in this way.
Task<int> open_direct(const std::string& path) {
  const FileOutcome opened = co_await FileOperation({.action = FileAction::open,
                                                     .path = &path,
                                                     .mode = OpenMode::update,
                                                     .way = FileWay::direct});
  const int error = opened.result.error;
  if (error == 0) co_return static_cast<int>(opened.result.value);
  if (error == EOPNOTSUPP || error == EINVAL || error == EWOULDBLOCK) co_return -error;
  throw Error(error, "open", path);
}

// Returns    false if the disk does not take blocks of this size; then nothing was written.
Task<bool> write_blocks(const std::string& path, int descriptor, std::span<const std::byte> blocks,
                        std::uint64_t offset) {
  const FileOutcome written = co_await FileOperation({.action = FileAction::write,
                                                      .path = &path,
                                                      .descriptor = descriptor,
                                                      .from = blocks,
                                                      .offset = offset,
                                                      .then_datasync = true,
                                                      .way = FileWay::direct});
  const int error = written.result.error;
  if (error == EINVAL && written.action == FileAction::write) co_return false;
  if (error != 0) throw Error(error, to_string(written.action), path);
  co_return true;
}

Task<> await_writers(const std::string& path) {
  constexpr int kLooksPerSecond = 100;
  for (int looks = 1;; ++looks) {
    const FileOutcome opened = co_await FileOperation(
        {.action = FileAction::open, .path = &path, .way = FileWay::after_direct});
    const int error = opened.result.error;
    if (error == 0) co_return close_file(static_cast<int>(opened.result.value));
    if (error != EWOULDBLOCK) throw Error(error, "open", path);
    if (looks == kLooksPerSecond) {
      log_warn(
          "event=waits_for_earlier_write path={} advice=\"the disk has not finished a write of the "
          "previous process, or another program has locked the file\"",
          quote(path));
    }
    co_await sleep_for(std::chrono::milliseconds(1000 / kLooksPerSecond));
  }
}

}  // namespace

LogWriter::Blocks LogWriter::allocate(std::size_t bytes) {
  return Blocks(static_cast<std::byte*>(::operator new(bytes, std::align_val_t{kFileBlockBytes})));
}

void LogWriter::Free::operator()(std::byte* blocks) const {
  ::operator delete(blocks, std::align_val_t{kFileBlockBytes});
}

void LogWriter::resize_buffer(std::size_t bytes) {
  Blocks resized = allocate(bytes);
  std::memcpy(resized.get(), buffer_.get(), tail_bytes());
  buffer_ = std::move(resized);
  capacity_ = bytes;
}

void LogWriter::close_direct() {
  if (direct_ >= 0) close_file(std::exchange(direct_, -1));
}

Task<> LogWriter::begin(std::shared_ptr<File> file, std::uint64_t size,
                        std::span<const std::byte> content) {
  close_direct();
  file_ = std::move(file);
  size_ = size;
  end_ = content.size();
  std::ranges::copy(content.last(tail_bytes()), buffer_.get());
  if (is_refused_) co_return;
  direct_ = co_await open_direct(file_->path());
  if (direct_ >= 0) {
    obstacle_ = Loop::current().back_end().prepare_direct_writes();
  } else if (direct_ == -EOPNOTSUPP) {
    obstacle_ = "the file system is neither ext4 nor XFS";
  } else {
    obstacle_ = "open with O_DIRECT: " + std::generic_category().message(-direct_);
  }
}

std::span<std::byte> LogWriter::prepare(std::size_t bytes) {
  CORACLE_CHECK(end_ + bytes <= size_, "a log's file must have room for what is appended");
  const std::size_t needed = in_whole_blocks(tail_bytes() + bytes);
  if (needed > capacity_) resize_buffer(std::max(needed, std::min(2 * capacity_, kDirectBytesMax)));
  prepared_ = bytes;
  return {buffer_.get() + tail_bytes(), bytes};
}

Task<> LogWriter::append() {
  const std::size_t used = tail_bytes() + prepared_;
  const std::span<std::byte> blocks(buffer_.get(), in_whole_blocks(used));
  const std::uint64_t offset = end_ - tail_bytes();
  bool is_written = false;
  if (direct_ >= 0 && offset + blocks.size() <= size_ && blocks.size() <= kDirectBytesMax) {
    std::memset(blocks.data() + used, 0, blocks.size() - used);
    is_written = co_await write_blocks(file_->path(), direct_, blocks, offset);
    if (!is_written) {
      obstacle_ = "the disk refuses direct writes of 4 KiB";
      is_refused_ = true;
      close_direct();
    }
  }
  if (!is_written) co_await file_->write_durably_at(blocks.subspan(tail_bytes(), prepared_), end_);
  end_ += std::exchange(prepared_, 0);
  std::memmove(blocks.data(), blocks.data() + used - tail_bytes(), tail_bytes());
  if (capacity_ > kDirectBytesMax) resize_buffer(kFileBlockBytes);
}

Task<> LogWriter::write_zeros(std::string path, std::uint64_t from, std::uint64_t end,
                              std::function<bool()> goes_on) {
  end -= end % kFileBlockBytes;
  if (from >= end || !goes_on()) co_return;
  const int descriptor = co_await open_direct(path);
  if (descriptor < 0) co_return;
  const ScopeGuard at_end([descriptor] { close_file(descriptor); });
  const std::size_t step = std::min<std::uint64_t>(kZerosBytes, end - from);
  const Blocks zeros = allocate(step);
  std::memset(zeros.get(), 0, step);
  for (bool works = true; works && from < end && goes_on(); from += step) {
    const std::span<const std::byte> piece(zeros.get(), std::min<std::uint64_t>(step, end - from));
    works = co_await write_blocks(path, descriptor, piece, from);
  }
}

Task<> LogWriter::take_over(std::string path) {
  co_await await_writers(path);
  File file = co_await File::open(path, OpenMode::read);
  co_await drop_from_cache(file);
}

}  // namespace coracle
