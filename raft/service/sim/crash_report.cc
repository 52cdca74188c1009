#include <coracle/raft/service/sim/crash_report.h>

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <fstream>
#include <mutex>
#include <utility>

#include <coracle/raft/service/sim/report.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/core/loop.h>
#include <coracle/runtime/sim/host.h>
#include <coracle/runtime/sim/sim_back_end.h>
#include <coracle/runtime/sim/sim_process.h>

namespace coracle::service_detail {
namespace {

constexpr std::string_view kReportMark = "\nthe simulation ends: ";
constexpr int kTick = SIGURG;  // does nothing if it arrives late
constexpr int kIdleTicksMax = 10;
constexpr std::size_t kHandlerStackBytes = std::size_t{256} << 10;

struct HandledSignal {
  int number;
  std::string_view ending;
  struct sigaction earlier{};
};

std::array<HandledSignal, 7> handled_signals = {{{SIGSEGV, "has crashed (SIGSEGV)"},
                                                 {SIGBUS, "has crashed (SIGBUS)"},
                                                 {SIGFPE, "has crashed (SIGFPE)"},
                                                 {SIGILL, "has crashed (SIGILL)"},
                                                 {SIGTRAP, "has crashed (SIGTRAP)"},
                                                 {SIGABRT, "has aborted"},
                                                 {kTick, ""}}};
std::mutex handlers_mutex;
int reports_of_process = 0;
thread_local CrashReport* report_of_thread = nullptr;

const Fiber* running_task() {
  const Loop* const loop = Loop::current_or_null();
  return loop == nullptr ? nullptr : loop->running_fiber();
}

const sim::SimProcess* running_process() {
  Loop* const loop = Loop::current_or_null();
  auto* const simulated =
      loop == nullptr ? nullptr : dynamic_cast<sim::SimBackEnd*>(&loop->back_end());
  return simulated == nullptr ? nullptr : &simulated->process();
}

void put(int file, std::initializer_list<std::string_view> texts) {
  for (std::string_view rest : texts) {
    while (!rest.empty()) {
      const ssize_t count = ::write(file, rest.data(), rest.size());
      if (count <= 0) return;
      rest.remove_prefix(static_cast<std::size_t>(count));
    }
  }
}

bool is_debugged() {
  std::ifstream status("/proc/self/status");
  std::string word;
  while (status >> word && word != "TracerPid:") continue;
  return status >> word && word != "0";
}

// As in `scenario --explain | less`.
bool waits_for_reader() {
  std::array<pollfd, 2> outputs = {{{STDOUT_FILENO, POLLOUT, 0}, {STDERR_FILENO, POLLOUT, 0}}};
  const int error = errno;
  const int ready = poll(outputs.data(), outputs.size(), 0);
  errno = error;
  return ready < 2;
}

// Ticks are counted instead of time, so that a process that was stopped does not seem to hang.
std::optional<timer_t> start_ticks() {
  sigevent event{};
  event.sigev_notify = SIGEV_THREAD_ID;
  event.sigev_signo = kTick;
  event._sigev_un._tid = gettid();
  timer_t timer{};
  if (is_debugged() || timer_create(CLOCK_MONOTONIC, &event, &timer) != 0) return std::nullopt;
  const itimerspec each_second{.it_interval = {1, 0}, .it_value = {1, 0}};
  timer_settime(timer, 0, &each_second, nullptr);
  return timer;
}

}  // namespace

CrashReport::CrashReport(std::string prefix, std::string history_path)
    : prefix_(std::move(prefix)),
      history_path_(std::move(history_path)),
      stack_(kHandlerStackBytes),
      ticks_(start_ticks()) {
  CORACLE_CHECK(report_of_thread == nullptr, "a simulation must not start another one");
  report_of_thread = this;
  const stack_t own{.ss_sp = stack_.data(), .ss_flags = 0, .ss_size = stack_.size()};
  sigaltstack(&own, &earlier_stack_);
  [[maybe_unused]] static const int registered = std::atexit(on_exit);
  const std::scoped_lock lock(handlers_mutex);
  if (reports_of_process++ > 0) return;
  for (HandledSignal& each : handled_signals) {
    struct sigaction action{};
    action.sa_flags = SA_ONSTACK | (each.number == kTick ? SA_RESTART : SA_SIGINFO);
    action.sa_sigaction = on_fatal_signal;
    if (each.number == kTick) action.sa_handler = on_tick;
    sigaction(each.number, &action, &each.earlier);
  }
}

CrashReport::~CrashReport() {
  report_of_thread = nullptr;
  stop_ticks();
  sigaltstack(&earlier_stack_, nullptr);
  const std::scoped_lock lock(handlers_mutex);
  if (--reports_of_process > 0) return;
  for (const HandledSignal& each : handled_signals) sigaction(each.number, &each.earlier, nullptr);
}

void CrashReport::stop_ticks() {
  if (ticks_) timer_delete(*std::exchange(ticks_, std::nullopt));
}

CrashReport::Activity::Activity(std::string what, std::optional<raft::LogIndex> last)
    : report_(report_of_thread),
      what_(std::move(what)),
      last_(last),
      process_(running_process()),
      task_(running_task()) {
  if (report_ != nullptr) report_->activities_.push_front(this);
  made_progress();
}

CrashReport::Activity::~Activity() {
  if (report_ != nullptr) report_->activities_.remove(this);
}

void CrashReport::made_progress() {
  if (report_of_thread != nullptr)
    report_of_thread->idle_ticks_.store(0, std::memory_order_relaxed);
}

std::string CrashReport::latest_activity() {
  const bool is_known = report_of_thread != nullptr && !report_of_thread->activities_.empty();
  return is_known ? report_of_thread->activities_.front()->what_ : "the state machine";
}

bool CrashReport::writes_history() {
  return report_of_thread != nullptr && !report_of_thread->history_path_.empty();
}

void CrashReport::set_command(raft::LogIndex index, std::string line, std::string history_line) {
  if (report_of_thread != nullptr)
    report_of_thread->commands_[index] = {std::move(line), std::move(history_line)};
}

// ---- In signal handlers ----

// A fault happens again when this returns, with its own address for the earlier handler.
void CrashReport::on_fatal_signal(int number, siginfo_t* info, void* /*context*/) {
  const HandledSignal& fatal = *std::ranges::find(handled_signals, number, &HandledSignal::number);
  sigaction(number, &fatal.earlier, nullptr);
  if (report_of_thread != nullptr) report_of_thread->write(fatal.ending);
  if (info->si_code <= 0 || number == SIGTRAP) raise(number);
}

void CrashReport::on_tick(int /*number*/) {
  if (report_of_thread == nullptr || waits_for_reader()) return;
  if (++report_of_thread->idle_ticks_ <= kIdleTicksMax) return;
  report_of_thread->write(kHangs);
  std::abort();
}

void CrashReport::on_exit() {
  if (report_of_thread == nullptr) return;
  report_of_thread->write("has called exit()");
  _exit(1);
}

// The function of run_blocking() runs in its process, but without a task.
const CrashReport::Activity* CrashReport::culprit() const {
  for (const Activity* const each : activities_) {
    const bool fits = running_task() != nullptr
                          ? each->task_ == running_task()
                          : each->process_ == nullptr || each->process_->in_pass();
    if (each->last_ && fits) return each;
  }
  return nullptr;
}

void CrashReport::write(std::string_view ending) {
  report_of_thread = nullptr;
  const Activity* const guilty = culprit();
  put(STDERR_FILENO, {kReportMark, prefix_});
  if (guilty != nullptr) {
    put(STDERR_FILENO, {guilty->what_, " ", ending});
  } else if (running_task() != nullptr && running_process() != nullptr) {
    put(STDERR_FILENO, {"the task \"", running_task()->name(), "\" on the host ",
                        running_process()->host().name(), " ", ending});
  } else {
    put(STDERR_FILENO, {"the process ", ending});
  }
  for (const Activity* const each : activities_) {
    if (guilty == nullptr) put(STDERR_FILENO, {"\n  in progress: ", each->what_});
  }
  const auto end = guilty == nullptr ? commands_.end() : commands_.upper_bound(*guilty->last_);
  auto shown = end;
  for (std::size_t count = 0; count < kCommandsShown && shown != commands_.begin(); ++count)
    --shown;
  if (shown != end) put(STDERR_FILENO, {kLatestCommands});
  for (; shown != end; ++shown) put(STDERR_FILENO, {shown->second.first});
  put(STDERR_FILENO, {"\n"});
  if (history_path_.empty()) return;
  const int file = open(history_path_.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0666);
  for (auto each = commands_.begin(); each != end; ++each) put(file, {each->second.second});
  close(file);
}

// ---- In the parent process ----

// The service may have printed much before.
std::string crash_report_in(std::string_view errors) {
  const std::size_t mark = errors.rfind(kReportMark);
  if (mark == errors.npos) return {};
  std::string report(errors.substr(mark + kReportMark.size()));
  const std::size_t line_end = std::min(report.find('\n'), report.size());
  const bool has_aborted = std::string_view(report).substr(0, line_end).ends_with("aborted");
  std::string_view said = errors.substr(0, mark);
  said = said.substr(0, said.find_last_not_of('\n') + 1);
  if (said.empty()) return report;
  for (const std::string_view word : {"check failed: ", "Assertion ", "terminate called "}) {
    const std::size_t found = said.rfind(word);
    if (has_aborted && found != said.npos)
      return report.insert(line_end, ": " + std::string(said.substr(said.rfind('\n', found) + 1)));
  }
  return report.insert(line_end, "\n  the last line of its standard error: " +
                                     std::string(said.substr(said.rfind('\n') + 1)));
}

}  // namespace coracle::service_detail
