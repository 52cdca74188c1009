// Lets a thread say something before it ends the process: by a crash, an abort, exit() or a hang.
#pragma once

#include <cstdint>
#include <functional>
#include <initializer_list>
#include <memory>
#include <string_view>
#include <vector>

namespace coracle {

// While it lives, a fatal signal of this thread first calls a function. Then the earlier handler
// gets the signal, so that sanitizers and core dumps work. Ten seconds without made_progress()
// abort the process, except in a debugger, or while its output waits for a reader. For that, the
// thread gets SIGURG once a second.
class LastWords {
 public:
  static constexpr std::string_view kAborted = "has aborted";
  static constexpr std::string_view kHangs = "hangs: it has not returned for 10 s";

  // With `process`, it speaks for any thread, nothing counts as a hang, and exit() goes on.
  enum class Of : bool { thread, process };

  // `speak` gets a text such as `has crashed (SIGSEGV)`. It runs at most once, in a signal handler,
  // so it must not allocate memory.
  //   Requires   no other such object on this thread.
  explicit LastWords(std::function<void(std::string_view ending)> speak, Of whom = Of::thread);
  LastWords(const LastWords&) = delete;
  LastWords& operator=(const LastWords&) = delete;
  ~LastWords();

  void made_progress();
  // From now on, nothing counts as a hang.
  void stop_ticks();
  // Once a signal is certain to end the process, its TCP connections, and its listeners on these
  // ports, are shut down, except for the listeners that it shares with another process. So peers do
  // not wait for the core dump. For Of::process.
  void hang_up_at_death(std::vector<std::uint16_t> ports, const std::vector<int>& shared);

  // ---- For `speak`; they ignore errors ----
  // Returns    the descriptor of an empty file.
  [[nodiscard]] static int create(const char* path);
  static void put(int file, std::initializer_list<std::string_view> texts);
  // Writes a log line with the time to standard error, unless that stays full for a second.
  static void log(std::string_view level, std::string_view text);

 private:
  struct Watch;

  std::unique_ptr<Watch> watch_;
};

}  // namespace coracle
