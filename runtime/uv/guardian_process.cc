#include <coracle/runtime/uv/guardian_process.h>

#if defined(__linux__)

#include <poll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <optional>
#include <set>
#include <utility>

#include <coracle/runtime/core/boot_clock.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/uv/process_tree.h>
#include <coracle/runtime/uv/start_process.h>

namespace coracle::runtime_detail::uv {
namespace {

// The exit codes of shells.
constexpr int kCommandCannotRun = 126;
constexpr int kCommandNotFound = 127;

int report_failed_start(const std::string& program, int code, const std::string& cause = "") {
  std::fprintf(stderr, "cannot start %s: %s\n", quote(program).c_str(),
               cause.empty() ? std::strerror(code) : cause.c_str());
  return code == ENOENT ? kCommandNotFound : kCommandCannotRun;
}

// Unlike start_process(), it leaves the command what a shell would have given it.
[[noreturn]] void become_command(const GuardianPlan& plan, pid_t guardian) {
  std::vector<char*> words;
  words.reserve(plan.command.size() + 1);
  for (const std::string& word : plan.command) words.push_back(const_cast<char*>(word.c_str()));
  words.push_back(nullptr);
  const std::string file = file_of(plan.command[0]);
  if (plan.ignores_sigchld) std::signal(SIGCHLD, SIG_IGN);
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (::getppid() == guardian && ::setpgid(0, plan.group) == 0) {
    ::sigprocmask(SIG_SETMASK, &plan.signal_mask, nullptr);
    load_program(plan.command[0], file, words.data(), environ);
  }
  const int code = errno;
  ::_exit(report_failed_start(plan.command[0], code, missing_interpreter(code, file)));
}

class GuardianProcess {
 public:
  GuardianProcess(const GuardianPlan& plan, int socket) : plan_(plan), socket_(socket) {
    sigset_t ended;
    ::sigemptyset(&ended);
    ::sigaddset(&ended, SIGCHLD);
    children_ = ::signalfd(-1, &ended, SFD_CLOEXEC | SFD_NONBLOCK);
    timer_ = ::timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC);  // poll() would miss a suspend
    if (children_ < 0 || timer_ < 0) throw Error(errno, "start", "the guardian");
  }

  bool run() {
    for (take_orders(); has_owner_ && !is_started_; take_orders()) wait_until(kNever);
    if (!is_started_) return false;
    for (; reap(); take_orders()) wait_until(enforce(read_boot_clock()));
    ::send(socket_, &end_, sizeof(end_), MSG_NOSIGNAL);
    // To end with an order unread would reset the socket, and lose that report.
    for (; has_owner_; take_orders()) wait_until(kNever);
    return true;
  }

 private:
  void take_orders() {
    while (has_owner_) {
      GuardianOrder order;
      const ssize_t bytes = ::recv(socket_, &order, sizeof(order), MSG_DONTWAIT);
      if (bytes < 0 && errno == EAGAIN) return;
      has_owner_ = bytes > 0;
      if (!has_owner_) order.kind = GuardianOrder::Kind::stop;
      follow(order);
    }
  }

  void follow(const GuardianOrder& order) {
    switch (order.kind) {
      case GuardianOrder::Kind::deadline: deadline_ = TimePoint(Duration(order.number)); break;
      case GuardianOrder::Kind::variable: ::putenv(::strdup(order.text.data())); break;
      case GuardianOrder::Kind::start: start(); break;
      case GuardianOrder::Kind::signal_of_terminal:  // `timeout` and `setsid` leave the group
        if (command_ > 0 && ::getpgid(command_) == plan_.group) break;
        [[fallthrough]];
      case GuardianOrder::Kind::signal:
        if (command_ > 0) ::kill(command_, static_cast<int>(order.number));
        break;
      case GuardianOrder::Kind::stop: is_told_to_stop_ = true; break;
    }
  }

  void start() {
    is_started_ = true;
    end_.was_stopped = read_boot_clock() >= deadline_ - plan_.stop_time;
    if (end_.was_stopped) return;
    const pid_t self = ::getpid();
    command_ = ::fork();
    if (command_ == 0) become_command(plan_, self);
    if (command_ < 0) end_.status.code = report_failed_start(plan_.command[0], errno);
  }

  // Returns    whether any child is left.
  bool reap() {
    for (int status = 0;;) {
      const pid_t ended = ::waitpid(-1, &status, WNOHANG | __WALL);
      if (ended <= 0) return ended == 0;
      if (ended != command_) continue;
      command_ = 0;
      end_.status = WIFSIGNALED(status) ? ExitStatus{.signal = WTERMSIG(status)}
                                        : ExitStatus{.code = WEXITSTATUS(status)};
      must_look_again_ = true;
    }
  }

  // Returns    when to call it again at the latest.
  TimePoint enforce(TimePoint now) {
    if (!stopping_since_) {
      const TimePoint due = deadline_ - plan_.stop_time;
      if (command_ > 0 && !is_told_to_stop_ && now < due) return due;
      stopping_since_ = now;
      end_.was_stopped = command_ > 0;
      end_.had_leftovers = !end_.was_stopped;
      must_look_again_ = true;
    }
    const TimePoint last_moment = std::min(deadline_, *stopping_since_ + plan_.stop_time);
    if (now >= last_moment) {
      for (const pid_t each : list_descendants()) ::kill(each, SIGKILL);
      return now + kKillAgainAfter;
    }
    if (std::exchange(must_look_again_, false)) terminate_once();
    return last_moment;
  }

  // A process that starts after this may do the clean-up of another one, so it gets SIGTERM only
  // if it outlives the command.
  void terminate_once() {
    for (const pid_t each : list_descendants()) {
      if (!terminated_.insert(each).second) continue;
      ::kill(each, SIGTERM);
      ::kill(each, SIGCONT);
    }
  }

  // Also returns for an order, and when a child has ended.
  void wait_until(TimePoint time) const {
    const Duration since_boot = time.time_since_epoch();
    const auto seconds = std::chrono::floor<std::chrono::seconds>(since_boot);
    const itimerspec once{
        .it_interval = {},
        .it_value = {.tv_sec = seconds.count(), .tv_nsec = (since_boot - seconds).count()}};
    ::timerfd_settime(timer_, TFD_TIMER_ABSTIME, &once, nullptr);
    std::array<pollfd, 3> watched = {
        {{children_, POLLIN, 0}, {timer_, POLLIN, 0}, {has_owner_ ? socket_ : -1, POLLIN, 0}}};
    ::poll(watched.data(), watched.size(), -1);
    signalfd_siginfo taken{};
    static_cast<void>(!::read(children_, &taken, sizeof(taken)));
  }

  const GuardianPlan& plan_;
  const int socket_;
  int children_ = -1;  // readable when one has ended
  int timer_ = -1;
  bool has_owner_ = true;
  bool is_started_ = false;
  bool is_told_to_stop_ = false;
  pid_t command_ = 0;  // while it runs
  TimePoint deadline_{};
  std::optional<TimePoint> stopping_since_;
  bool must_look_again_ = false;
  std::set<pid_t> terminated_;
  GuardedEnd end_;
};

}  // namespace

bool guard_command(const GuardianPlan& plan, int socket) {
  ::setpgid(0, 0);                        // no signal to its owner's group stops or kills it
  ::prctl(PR_SET_NAME, "lock-guardian");  // nor does `killall -9` of its owner
  ::prctl(PR_SET_CHILD_SUBREAPER, 1);
  return GuardianProcess(plan, socket).run();
}

}  // namespace coracle::runtime_detail::uv

#endif
