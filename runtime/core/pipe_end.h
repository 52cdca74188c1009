// The interface below pipe_reader.h and pipe_writer.h: one end of a pipe, or a terminal or file
// used in its place. Internal.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <span>
#include <string>
#include <string_view>

#include <coracle/runtime/core/home.h>

namespace coracle::runtime_detail {

// The result of one attempt to read or write.
struct PipeResult {
  std::size_t bytes = 0;  // read: 0 at the end
  int error = 0;          // an errno value, 0 if there was none
  bool blocked = false;   // nothing could be read or written: wait, then try again
};

// Waits for an end of a pipe.
class PipeSink {
 public:
  // Called once for each wait(), when reading or writing may succeed again.
  virtual void ready() = 0;

 protected:
  PipeSink() = default;
  PipeSink(const PipeSink&) = default;
  PipeSink& operator=(const PipeSink&) = default;
  ~PipeSink() = default;
};

// One end, for reading or for writing. Destroying it closes it, except for standard input and
// output, which other processes may share.
class PipeEnd {
 public:
  // `name` is used in error messages.
  explicit PipeEnd(std::string_view name) : name_(name) {}
  PipeEnd(const PipeEnd&) = delete;
  PipeEnd& operator=(const PipeEnd&) = delete;
  virtual ~PipeEnd() = default;

  [[nodiscard]] const std::string& name() const { return name_; }
  // Fails a check on any thread but that of the loop.
  void check_thread() const { home_.check("the pipe", name_); }

  // Each reads or writes as much as it can without waiting.
  virtual PipeResult read(std::span<std::byte> buffer) = 0;
  virtual PipeResult write(std::span<const std::byte> bytes) = 0;

  // Calls `sink.ready()` on the loop's thread when a blocked read or write may be tried again. Only
  // one sink may wait at a time.
  virtual void wait(PipeSink& sink) = 0;
  virtual void stop_waiting() = 0;

  // The writes that are not complete, in order. Only the first one waits for the pipe.
  [[nodiscard]] std::list<PipeSink*>& writers() { return writers_; }

 private:
  std::list<PipeSink*> writers_;
  std::string name_;
  Home home_;
};

}  // namespace coracle::runtime_detail
