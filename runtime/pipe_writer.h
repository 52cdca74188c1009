// Writing to a child process, and to standard output.
//
//   PipeWriter output = PipeWriter::standard_output();
//   co_await output.write(std::as_bytes(std::span(line)));
#pragma once

#include <cstddef>
#include <memory>
#include <span>

#include <coracle/runtime/core/leaf.h>
#include <coracle/runtime/core/pipe_end.h>

namespace coracle {

// What PipeWriter::write() returns; await it.
class [[nodiscard]] PipeWriteOperation final : public runtime_detail::Leaf,
                                               private runtime_detail::PipeSink {
 public:
  PipeWriteOperation(runtime_detail::PipeEnd& end, std::span<const std::byte> bytes)
      : end_(end), bytes_(bytes) {}

  bool try_complete();
  void start();
  void take() const;
  void on_cancel() override;
  void on_tear_down() override;
  [[nodiscard]] const char* waits_for() const override { return "room in a pipe"; }

 private:
  void ready() override;
  // Returns    whether all is written, or has failed.
  [[nodiscard]] bool write_more();
  void leave();

  runtime_detail::PipeEnd& end_;
  std::span<const std::byte> bytes_;  // those that are left
  int error_ = 0;
};

// The writing end of a pipe. Belongs to one loop. Any number of tasks may write: they take turns,
// and their writes are never interleaved.
class PipeWriter {
 public:
  // Writes to the standard output of this process: a terminal, a pipe, a file or anything else. If
  // its reader is slow, only the task that writes waits; `std::cout` would stop the whole loop (see
  // run()). Each write begins with what std::cout and printf have buffered, so the order is kept.
  // All these writers of a loop take turns, but while a write waits, std::cout and other threads
  // can print in the middle of it. Other processes may share the stream, so its flags stay
  // unchanged, and destroying the writer does not close it.
  //   Throws     Error if there is no standard output.
  //   Requires   a current loop.
  [[nodiscard]] static PipeWriter standard_output();

  // Internal, for Process.
  explicit PipeWriter(std::shared_ptr<runtime_detail::PipeEnd> end) : end_(std::move(end)) {}
  PipeWriter(PipeWriter&&) noexcept = default;
  PipeWriter& operator=(PipeWriter&&) noexcept = default;
  ~PipeWriter() = default;

  // Writes all of `bytes`. Returns when the pipe has accepted them.
  //   Throws     Error with std::errc::broken_pipe once the reading end is closed.
  //   Canceled   throws; it is unknown how much was written.
  //   Borrows    `bytes` and this writer until it returns; the writer may be moved.
  //   Requires   a writer that is not closed.
  [[nodiscard]] PipeWriteOperation write(std::span<const std::byte> bytes);

  // Closes it, so that the reader reaches the end of the data. The destructor does the same.
  // Closing it again has no effect.
  void close() { end_.reset(); }

 private:
  std::shared_ptr<runtime_detail::PipeEnd> end_;
};

}  // namespace coracle
