// Reading from a child process, or from standard input.
//
//   PipeReader input = PipeReader::standard_input();
//   const std::size_t count = co_await input.read(buffer);
#pragma once

#include <cstddef>
#include <memory>
#include <span>
#include <string>
#include <utility>

#include <coracle/runtime/core/leaf.h>
#include <coracle/runtime/core/pipe_end.h>
#include <coracle/runtime/task.h>

namespace coracle {

// What PipeReader::read() returns; await it.
class [[nodiscard]] PipeReadOperation final : public runtime_detail::Leaf,
                                              private runtime_detail::PipeSink {
 public:
  static constexpr bool kSelectable = true;

  PipeReadOperation(runtime_detail::PipeEnd& end, std::span<std::byte> buffer)
      : end_(end), buffer_(buffer) {}

  bool try_complete();
  void start() { end_.wait(*this); }
  [[nodiscard]] std::size_t take() const;
  void on_cancel() override;
  void on_tear_down() override;
  [[nodiscard]] const char* waits_for() const override { return "bytes from a pipe"; }

 private:
  void ready() override;

  runtime_detail::PipeEnd& end_;
  std::span<std::byte> buffer_;
  runtime_detail::PipeResult result_;
};

// The reading end of a pipe. Belongs to one loop. At most one read at a time.
class PipeReader {
 public:
  // Reads the standard input of this process: a terminal, a pipe, a file or anything else. Other
  // processes may share it, so its flags stay unchanged, and destroying the reader does not close
  // it. If another process reads from it at the same time, a read may block the loop.
  //   Throws     Error if there is no standard input.
  //   Requires   a current loop.
  [[nodiscard]] static PipeReader standard_input();

  // Internal, for Process.
  explicit PipeReader(std::unique_ptr<runtime_detail::PipeEnd> end) : end_(std::move(end)) {}

  // Reads at least one byte, at most `buffer.size()`.
  //   Returns    how many bytes arrived; 0 once all writers have closed their end.
  //   Throws     Error when the pipe failed.
  //   Canceled   loses nothing.
  //   Borrows    `buffer` and this reader until it returns; the reader may be moved.
  //   Requires   a non-empty buffer; no other read in progress.
  [[nodiscard]] PipeReadOperation read(std::span<std::byte> buffer);

  // Reads the rest.
  //   Returns    all of it in one string, once all writers have closed their end.
  //   Throws     Error; `File too large` if there are more than `bytes_max` bytes.
  //   Canceled   throws; the bytes read so far are lost.
  //   Borrows    this reader until it returns; it may be moved.
  //   Requires   no other read in progress.
  [[nodiscard]] Task<std::string> read_to_end(std::size_t bytes_max = std::size_t{16} << 20);

 private:
  std::unique_ptr<runtime_detail::PipeEnd> end_;
};

}  // namespace coracle
