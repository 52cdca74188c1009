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

// Returns    the file that `program` names: itself if it has a slash, else the first executable one
//            in PATH, else the first one there, else an empty text.
[[nodiscard]] std::string file_of(const std::string& program);

// In a child: execvpe(), except that `file`, which comes from file_of(), is not passed to the shell
// if it is a program for another machine. It makes only system calls.
//   Returns    only if it fails; errno says why. A folder in PATH that we may not search does not
//              turn that into EACCES.
void load_program(const std::string& program, const std::string& file, char* const* arguments,
                  char* const* environment);

// The kernel reports a script's missing interpreter as if the script itself were missing.
//   Returns    that cause, if it explains the errno value `code`; otherwise an empty text.
[[nodiscard]] std::string missing_interpreter(int code, const std::string& file);

// Returns    whether this thread is starting a process. ThreadSanitizer makes a fork() of that,
//            after which the new process only loads its program.
[[nodiscard]] bool becomes_program();

}  // namespace coracle::runtime_detail::uv
