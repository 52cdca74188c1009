// Starts a program with arguments, and reads its output and exit code.
#pragma once

#include <fcntl.h>
#include <gtest/gtest.h>
#include <poll.h>
#include <pty.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <utility>
#include <vector>

namespace coracle {

enum class Streams : std::uint8_t {
  pipes,     // one for standard input, and one for standard output and error
  terminal,  // of its own: what it shows is the output, with \r\n
};

// A child process. It is killed if it is still running when this object is destroyed.
class Program {
 public:
  // Returns    the path of one of our programs; the environment variable APPS names the folder.
  static std::string path(const std::string& name) {
    const char* folder = std::getenv("APPS");
    return (folder == nullptr ? "APPS is not set" : folder) + ("/" + name);
  }

  explicit Program(std::vector<std::string> command, Streams streams = Streams::pipes) {
    if (streams == Streams::terminal) {
      pid_ = forkpty(&output_, nullptr, nullptr, nullptr);
      if (pid_ == 0) execute(std::move(command));
      fcntl(output_, F_SETFD, FD_CLOEXEC);
      input_ = fcntl(output_, F_DUPFD_CLOEXEC, 0);
      return;
    }
    std::array<int, 2> ends{};
    std::array<int, 2> input{};
    if (pipe2(ends.data(), O_CLOEXEC) != 0) ADD_FAILURE() << "no pipe";
    if (pipe2(input.data(), O_CLOEXEC) != 0) ADD_FAILURE() << "no pipe";
    pid_ = fork();
    if (pid_ == 0) {
      dup2(input[0], STDIN_FILENO);
      dup2(ends[1], STDOUT_FILENO);
      dup2(ends[1], STDERR_FILENO);
      execute(std::move(command));
    }
    close(ends[1]);
    close(input[0]);
    output_ = ends[0];
    input_ = input[1];
  }
  Program(const Program&) = delete;
  Program& operator=(const Program&) = delete;
  ~Program() {
    if (pid_ > 0) {
      send(SIGKILL);
      waitpid(pid_, nullptr, 0);
    }
    close_input();
    close(output_);
  }

  [[nodiscard]] pid_t pid() const { return pid_; }
  void send(int signal) const { kill(pid_, signal); }
  // On a terminal, where all programs in the foreground get the signal.
  void press_ctrl_c() const { EXPECT_EQ(write(input_, "\x03", 1), 1); }

  // Types a line, or closes the input.
  void type(const std::string& line) const {
    const std::string typed = line + "\n";
    const ssize_t bytes = write(input_, typed.data(), typed.size());
    EXPECT_EQ(bytes, static_cast<ssize_t>(typed.size()));
  }
  void close_input() {
    if (input_ >= 0) close(std::exchange(input_, -1));
  }

  // Reads until the output contains `text`.
  //   Returns    the whole output so far. The test fails if there is no output for a minute.
  const std::string& read_until(const std::string& text) {
    while (printed_.find(text) == std::string::npos) {
      if (!read_on()) {
        ADD_FAILURE() << "`" << text << "` was not printed, but:\n" << printed_;
        break;
      }
    }
    return printed_;
  }

  // Waits until the program ends, and reads its output.
  //   Returns    its exit code, or 128 + the signal that killed it.
  int wait() {
    while (read_on()) {
    }
    int status = 0;
    waitpid(std::exchange(pid_, -1), &status, 0);
    while (read_on(0)) {  // what it has printed after a silent minute
    }
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
  }

  [[nodiscard]] const std::string& printed() const { return printed_; }

  // Reads the next output.
  //   Returns    false at the end of the output, and if there is none in time.
  bool read_on(int timeout_ms = 60'000) {
    pollfd readable{output_, POLLIN, 0};
    if (poll(&readable, 1, timeout_ms) <= 0) return false;
    std::array<char, 4096> part;
    const ssize_t bytes = read(output_, part.data(), part.size());
    if (bytes > 0) printed_.append(part.data(), static_cast<std::size_t>(bytes));
    return bytes > 0;
  }

 private:
  [[noreturn]] static void execute(std::vector<std::string> command) {
    std::vector<char*> arguments;
    for (std::string& word : command) arguments.push_back(word.data());
    arguments.push_back(nullptr);
    execvp(arguments[0], arguments.data());
    _exit(127);
  }

  pid_t pid_ = -1;
  int input_ = -1;
  int output_ = -1;
  std::string printed_;
};

// The exit code and the output of a program.
struct Ended {
  int status;
  std::string printed;
};

// Runs `coracle` with these arguments until it ends.
inline Ended coracle(std::vector<std::string> arguments) {
  arguments.insert(arguments.begin(), Program::path("coracle"));
  Program program(std::move(arguments));
  const int status = program.wait();
  return {status, program.printed()};
}

}  // namespace coracle
