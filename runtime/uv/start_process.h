// Starting a process with vfork and exec.
#pragma once

#include <array>
#include <string>
#include <utility>

#include <coracle/runtime/core/child.h>

namespace coracle::runtime_detail::uv {

// Owns a descriptor, and closes it when destroyed.
class Descriptor {
 public:
  Descriptor() = default;
  explicit Descriptor(int number) : number_(number) {}
  Descriptor(Descriptor&& other) noexcept : number_(other.release()) {}
  Descriptor& operator=(Descriptor&& other) noexcept;
  Descriptor(const Descriptor&) = delete;
  Descriptor& operator=(const Descriptor&) = delete;
  ~Descriptor();

  [[nodiscard]] int number() const { return number_; }
  [[nodiscard]] int release() { return std::exchange(number_, -1); }

 private:
  int number_ = -1;
};

// A started process, and our ends of its three streams; -1 if a stream is not a pipe.
struct StartedProcess {
  int pid = -1;
  std::array<Descriptor, 3> streams;
};

// Starts a process and waits until it has loaded its program.
//   Throws     Error if that fails; there is no process then.
[[nodiscard]] StartedProcess start_process(const ProcessOptions& options);

// execvp() reports missing permission instead of the cause if PATH has a folder that we may not
// search. So it gets the result of this search.
//   Returns    the executable file that PATH leads to, else `program` as it was given.
[[nodiscard]] std::string look_up(const std::string& program);

struct StartFailure {
  int code;
  std::string cause = {};  // empty if the code says it all
};

// Explains the errno value of a failed execvp() of `program`, which comes from look_up().
[[nodiscard]] StartFailure explain_failed_start(int code, const std::string& program);

// Returns    whether this thread is starting a process. ThreadSanitizer makes a fork() of that,
//            after which the new process only loads its program.
[[nodiscard]] bool becomes_program();

}  // namespace coracle::runtime_detail::uv
