#include <coracle/runtime/uv/start_process.h>

#include <sys/syscall.h>
#include <unistd.h>

namespace coracle::runtime_detail::uv {

Descriptor& Descriptor::operator=(Descriptor&& other) noexcept {
  std::swap(number_, other.number_);
  return *this;
}

Descriptor::~Descriptor() {
  if (number_ >= 0) ::close(number_);
}

namespace {

thread_local bool is_starting = false;

}  // namespace

bool becomes_program() { return is_starting; }

}  // namespace coracle::runtime_detail::uv

#if defined(__linux__)

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <sstream>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include <coracle/runtime/core/standard_streams.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/uv/descriptor_limit.h>
#include <coracle/runtime/uv/signal_actions.h>

namespace coracle::runtime_detail::uv {
namespace {

constexpr int kExecFailed = 127;  // the same exit code as in shells

struct CloseOnExecPipe {
  Descriptor read_end;
  Descriptor write_end;
};

// Makes sure that the descriptor's number is above the three standard streams. If those are closed
// in this process, the descriptor could have one of their numbers, and the child would overwrite it
// when it sets up its own streams.
Descriptor above_streams(int descriptor, const std::string& program) {
  Descriptor low(descriptor);
  if (descriptor > STDERR_FILENO) return low;
  const int high = ::fcntl(descriptor, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
  if (high < 0) throw Error(errno, "start", program);
  return Descriptor(high);
}

// Both ends are closed on exec.
CloseOnExecPipe make_pipe(const std::string& program) {
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) throw Error(errno, "start", program);
  return {above_streams(ends[0], program), above_streams(ends[1], program)};
}

// A list of strings in the form that execve needs.
class StringList {
 public:
  explicit StringList(std::vector<std::string> strings) : strings_(std::move(strings)) {
    for (std::string& string : strings_) pointers_.push_back(string.data());
    pointers_.push_back(nullptr);
  }
  [[nodiscard]] char* const* pointers() const { return pointers_.data(); }

 private:
  std::vector<std::string> strings_;
  std::vector<char*> pointers_;
};

StringList arguments_of(const ProcessOptions& options) {
  std::vector<std::string> arguments = {options.program};
  arguments.insert(arguments.end(), options.arguments.begin(), options.arguments.end());
  return StringList(std::move(arguments));
}

StringList environment_of(const ProcessOptions& options) {
  std::vector<std::string> environment;
  const auto is_replaced = [&](std::string_view entry) {
    const std::string_view name = entry.substr(0, entry.find('='));
    return std::any_of(options.environment.begin(), options.environment.end(),
                       [&](const auto& added) { return added.first == name; });
  };
  for (char** entry = environ; *entry != nullptr; ++entry) {
    if (!is_replaced(*entry)) environment.emplace_back(*entry);
  }
  for (const auto& [name, value] : options.environment) environment.push_back(name + "=" + value);
  return StringList(std::move(environment));
}

// Returns    the first file of that name and access in a list of folders, or an empty text.
std::string find_in(const std::string& list, const std::string& program, int access = X_OK) {
  std::istringstream folders(list);
  for (std::string folder; std::getline(folders, folder, ':');) {
    std::string path = (folder.empty() ? "." : folder) + "/" + program;
    struct stat file{};
    const bool is_file = ::stat(path.c_str(), &file) == 0 && S_ISREG(file.st_mode);
    if (is_file && ::access(path.c_str(), access) == 0) return path;
  }
  return "";
}

bool is_path(const std::string& program) { return program.find('/') != std::string::npos; }

// Returns    the file that a PATH in `environment` leads to, else the program as it was given.
std::string program_of(const ProcessOptions& options) {
  if (is_path(options.program)) return options.program;
  for (const auto& [name, value] : options.environment) {
    std::string file = name == "PATH" ? find_in(value, options.program) : "";
    if (!file.empty()) return file;
  }
  return options.program;
}

// Everything that the child needs, prepared before it starts. Until its program is loaded, it
// shares our memory, so it only makes system calls.
struct Plan {
  const ProcessOptions& options;
  std::string program;
  std::string file = file_of(program);
  StringList arguments;
  StringList environment;
  std::array<Descriptor, 3> streams;  // the child's ends
  pid_t parent = ::getpid();
  rlimit descriptors = descriptor_limit_of_children();
};

// In the child: connects `target` as `kind` says, to `end` if that is a pipe.
bool set_stream(int target, ChildStream kind, int end) {
  if (kind == ChildStream::inherit) {
    make_blocking(target);
    return true;
  }
  if (kind == ChildStream::null) end = ::open("/dev/null", O_RDWR | O_CLOEXEC);
  if (end == target) return ::fcntl(end, F_SETFD, 0) == 0;  // the stream was closed in the parent
  return end >= 0 && ::dup2(end, target) == target;
}

// A program that was started with `nohup` goes on when its terminal is closed, and so do those that
// it starts.
bool survives_its_terminal() {
  struct sigaction action{};
  return ::sigaction(SIGHUP, nullptr, &action) == 0 && action.sa_handler == SIG_IGN;
}

void restore_signals() {
  struct sigaction action{};
  action.sa_handler = SIG_DFL;
  for (int number = 1; number < NSIG; ++number) {
    if (number != SIGHUP || !survives_its_terminal()) ::sigaction(number, &action, nullptr);
  }
  sigset_t none;
  ::sigemptyset(&none);
  ::sigprocmask(SIG_SETMASK, &none, nullptr);
}

// In the child: whether the first line has a zero byte, by which shells tell that it is no script.
// All descriptors below the soft limit may still be in use.
bool is_binary(const char* file) {
  rlimit limit{};
  ::getrlimit(RLIMIT_NOFILE, &limit);
  const rlimit most{.rlim_cur = limit.rlim_max, .rlim_max = limit.rlim_max};
  ::setrlimit(RLIMIT_NOFILE, &most);
  std::array<char, 128> start{};
  const ssize_t count = ::read(::open(file, O_RDONLY | O_CLOEXEC), start.data(), start.size());
  ::setrlimit(RLIMIT_NOFILE, &limit);
  const std::string_view text(start.data(), count < 0 ? 0 : static_cast<std::size_t>(count));
  return text.find('\0') < text.find('\n');
}

// In the child: everything up to the exec.
//   Returns    only if something failed; errno says what.
void become_program(const Plan& plan) {
  const ProcessOptions& options = plan.options;
  if (options.dies_with_parent) {
    if (::prctl(PR_SET_PDEATHSIG, SIGKILL) != 0) return;
    if (::getppid() != plan.parent) ::_exit(kExecFailed);  // the parent died before prctl()
  }
  if (options.own_group && ::setpgid(0, 0) != 0) return;
  if (!set_stream(STDIN_FILENO, options.input, plan.streams[0].number())) return;
  if (!set_stream(STDOUT_FILENO, options.output, plan.streams[1].number())) return;
  if (!set_stream(STDERR_FILENO, options.error, plan.streams[2].number())) return;
  restore_signals();
  if (::setrlimit(RLIMIT_NOFILE, &plan.descriptors) != 0) return;
  // Closes descriptors that other code opened without O_CLOEXEC. Before Linux 5.11, they stay open.
  constexpr unsigned kOnExec =
      1U << 2U;  // CLOSE_RANGE_CLOEXEC; musl has neither it nor the function
  static_cast<void>(::syscall(SYS_close_range, STDERR_FILENO + 1, ~0U, kOnExec));
  for (const int passed : options.passed_descriptors) {
    if (::fcntl(passed, F_SETFD, 0) != 0) return;
  }
  load_program(plan.program, plan.file, plan.arguments.pointers(), plan.environment.pointers());
}

// In the child. If it cannot start its program, it writes the errno value to `failure`.
[[noreturn, gnu::noinline]] void run_child(const Plan& plan, int failure) {
  become_program(plan);
  const int code = errno;
  static_cast<void>(!::write(failure, &code, sizeof(code)));
  ::_exit(kExecFailed);
}

// As in Go and Python. fork() would copy the page tables, for 100 ms per gigabyte, and
// posix_spawn() can neither tie the child's life to ours nor give it another limit.
[[gnu::noinline]] pid_t start_child(const Plan& plan, int failure) {
  // NOLINTBEGIN(*vfork,*Vfork,bugprone-unsafe-functions)
  const pid_t pid = ::vfork();
  if (pid == 0) run_child(plan, failure);
  // NOLINTEND(*vfork,*Vfork,bugprone-unsafe-functions)
  return pid;
}

// Blocks all signals meanwhile, so that none of our handlers runs in the child.
pid_t fork_child(const Plan& plan, int failure) {
  sigset_t all;
  sigset_t before;
  ::sigfillset(&all);
  ::pthread_sigmask(SIG_SETMASK, &all, &before);
  is_starting = true;
  const pid_t pid = start_child(plan, failure);
  is_starting = false;
  const int code = errno;
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
  errno = code;
  return pid;
}

// Waits until the child has started its program.
//   Returns    the errno value if it could not, otherwise 0.
int failure_of(int descriptor) {
  int code = 0;
  ssize_t count = 0;
  do {
    count = ::read(descriptor, &code, sizeof(code));
  } while (count < 0 && errno == EINTR);
  return count == sizeof(code) ? code : 0;
}

// Starts a process once.
//   Returns    the errno value if its program could not be started, otherwise 0.
int try_to_start(const Plan& plan, int& pid) {
  const std::string& program = plan.options.program;
  CloseOnExecPipe failure = make_pipe(program);
  pid = fork_child(plan, failure.write_end.number());
  if (pid < 0) throw Error(errno, "start", program);
  failure.write_end = Descriptor();
  const int code = failure_of(failure.read_end.number());
  if (code != 0) ::waitpid(pid, nullptr, 0);
  return code;
}

// A program that was written a moment ago is busy while another child, which has not loaded its own
// program yet, still has a copy of the descriptor. That takes about a millisecond.
int start_when_not_busy(const Plan& plan, int& pid) {
  constexpr int kTries = 10;
  int code = try_to_start(plan, pid);
  for (int tries = 1; code == ETXTBSY && tries < kTries; ++tries) {
    std::this_thread::sleep_for(std::chrono::milliseconds(tries));
    code = try_to_start(plan, pid);
  }
  return code;
}

}  // namespace

std::string file_of(const std::string& program) {
  if (is_path(program)) return program;
  const char* const path = std::getenv("PATH");
  if (path == nullptr) return "";
  const std::string executable = find_in(path, program);
  return executable.empty() ? find_in(path, program, F_OK) : executable;
}

void load_program(const std::string& program, const std::string& file, char* const* arguments,
                  char* const* environment) {
  ::execve(file.c_str(), arguments, environment);
  const int code = errno;
  if (code == ENOEXEC && is_binary(file.c_str())) return;
  // This starts a script without `#!`, or a later program in PATH.
  ::execvpe(program.c_str(), arguments, environment);
  if (errno == EACCES) errno = code;
}

std::string missing_interpreter(int code, const std::string& file) {
  if (code != ENOENT || ::access(file.c_str(), F_OK) != 0) return "";
  return "its interpreter is missing, or its first line ends with CRLF";
}

StartedProcess start_process(const ProcessOptions& options) {
  Plan plan{.options = options,
            .program = program_of(options),
            .arguments = arguments_of(options),
            .environment = environment_of(options),
            .streams = {}};
  StartedProcess started;
  const std::array kinds = {options.input, options.output, options.error};
  for (std::size_t i = 0; i < kinds.size(); ++i) {
    if (kinds[i] != ChildStream::pipe) continue;
    CloseOnExecPipe pipe = make_pipe(options.program);
    const bool child_reads = i == STDIN_FILENO;
    plan.streams[i] = std::move(child_reads ? pipe.read_end : pipe.write_end);
    started.streams[i] = std::move(child_reads ? pipe.write_end : pipe.read_end);
  }
  if (options.output == ChildStream::inherit) flush_prints();
  keep_exit_statuses();
  if (const int code = start_when_not_busy(plan, started.pid); code != 0) {
    const std::string cause = missing_interpreter(code, plan.file);
    throw Error(code, "start", options.program + (cause.empty() ? "" : " (" + cause + ")"));
  }
  return started;
}

}  // namespace coracle::runtime_detail::uv

#endif
