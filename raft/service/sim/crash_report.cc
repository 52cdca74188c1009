#include <coracle/raft/service/sim/crash_report.h>

#include <unistd.h>

#include <algorithm>
#include <utility>

#include <coracle/raft/service/sim/report.h>
#include <coracle/runtime/core/loop.h>
#include <coracle/runtime/sim/host.h>
#include <coracle/runtime/sim/sim_back_end.h>
#include <coracle/runtime/sim/sim_process.h>

namespace coracle::raft::service_detail {
namespace {

constexpr std::string_view kReportMark = "\nthe simulation ends: ";
thread_local CrashReport* report_of_thread = nullptr;

const Fiber* running_task() {
  const Loop* const loop = Loop::current_or_null();
  return loop == nullptr ? nullptr : loop->running_fiber();
}

const coracle::sim::SimProcess* running_process() {
  Loop* const loop = Loop::current_or_null();
  auto* const simulated =
      loop == nullptr ? nullptr : dynamic_cast<coracle::sim::SimBackEnd*>(&loop->back_end());
  return simulated == nullptr ? nullptr : &simulated->process();
}

void tell_user(std::initializer_list<std::string_view> texts) {
  LastWords::put(STDERR_FILENO, texts);
}

}  // namespace

CrashReport::CrashReport(std::string prefix, std::string history_path)
    : prefix_(std::move(prefix)), history_path_(std::move(history_path)) {
  report_of_thread = this;
}

CrashReport::~CrashReport() { report_of_thread = nullptr; }

CrashReport::Activity::Activity(std::string what, std::optional<LogIndex> last)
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
  if (report_of_thread != nullptr) report_of_thread->last_words_.made_progress();
}

std::string CrashReport::latest_activity() {
  const bool is_known = report_of_thread != nullptr && !report_of_thread->activities_.empty();
  return is_known ? report_of_thread->activities_.front()->what_ : "the state machine";
}

bool CrashReport::writes_history() {
  return report_of_thread != nullptr && !report_of_thread->history_path_.empty();
}

void CrashReport::set_command(LogIndex index, std::string line, std::string history_line) {
  if (report_of_thread != nullptr)
    report_of_thread->commands_[index] = {std::move(line), std::move(history_line)};
}

// ---- In signal handlers ----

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

void CrashReport::write(std::string_view ending) const {
  const Activity* const guilty = culprit();
  tell_user({kReportMark, prefix_});
  if (guilty != nullptr) {
    tell_user({guilty->what_, " ", ending});
  } else if (running_task() != nullptr && running_process() != nullptr) {
    tell_user({"the task \"", running_task()->name(), "\" on the host ",
               running_process()->host().name(), " ", ending});
  } else {
    tell_user({"the process ", ending});
  }
  for (const Activity* const each : activities_) {
    if (guilty == nullptr) tell_user({"\n  in progress: ", each->what_});
  }
  const auto end = guilty == nullptr ? commands_.end() : commands_.upper_bound(*guilty->last_);
  auto shown = end;
  for (std::size_t count = 0; count < kCommandsShown && shown != commands_.begin(); ++count)
    --shown;
  if (shown != end) tell_user({kLatestCommands});
  for (; shown != end; ++shown) tell_user({shown->second.first});
  tell_user({"\n"});
  if (history_path_.empty()) return;
  const int file = LastWords::create(history_path_.c_str());
  if (file < 0) tell_user({"  ", kHistoryNotWritten, history_path_, "\n"});
  for (auto each = commands_.begin(); each != end; ++each)
    LastWords::put(file, {each->second.second});
}

// ---- In the parent process ----

// The service may have printed much before.
std::string crash_report_in(std::string_view errors) {
  const std::size_t mark = errors.rfind(kReportMark);
  if (mark == errors.npos) return {};
  std::string report(errors.substr(mark + kReportMark.size()));
  const std::size_t line_end = std::min(report.find('\n'), report.size());
  const bool has_aborted =
      std::string_view(report).substr(0, line_end).ends_with(LastWords::kAborted);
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

}  // namespace coracle::raft::service_detail
