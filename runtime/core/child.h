// The interface to a child process that a back end implements. Users include process.h.
#pragma once

#include <memory>

#include <coracle/runtime/core/pipe_end.h>
#include <coracle/runtime/process_options.h>

namespace coracle::runtime_detail {

// Our ends of the streams that are ChildStream::pipe.
struct ChildPipes {
  std::unique_ptr<PipeEnd> input;
  std::unique_ptr<PipeEnd> output;
  std::unique_ptr<PipeEnd> error;
};

// Notified when a child has ended.
class ChildSink {
 public:
  virtual void child_ended(ExitStatus status) = 0;

 protected:
  ChildSink() = default;
  ChildSink(const ChildSink&) = default;
  ChildSink& operator=(const ChildSink&) = default;
  ~ChildSink() = default;
};

// A child of this process. Destroying this object while the child is running kills the child and
// its descendants (SIGKILL); the loop does not end before the child is gone.
class Child {
 public:
  Child() = default;
  Child(const Child&) = delete;
  Child& operator=(const Child&) = delete;
  virtual ~Child() = default;

  [[nodiscard]] virtual int pid() const = 0;
  // Returns    false if it has ended.
  virtual bool kill(int signal) = 0;
};

}  // namespace coracle::runtime_detail
