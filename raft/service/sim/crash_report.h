// Explains a simulation that does not return: it crashes, fails an assertion, exits or hangs.
#pragma once

#include <atomic>
#include <csignal>
#include <ctime>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <coracle/raft/types.h>

namespace coracle {
class Fiber;
namespace sim {
class SimProcess;
}
}  // namespace coracle

namespace coracle::service_detail {

// While it lives, a fatal signal first writes to standard error what this thread was doing, and the
// commands before that. Then the earlier handler gets the signal, so that sanitizers and core dumps
// work. Ten seconds without progress abort the process in the same way, except in a debugger.
// All texts are prepared beforehand, because a crashed process cannot allocate memory.
//
// The static functions and Activity concern this thread's report, and do nothing without a report.
class CrashReport {
 public:
  // `prefix` begins the report. With a `history_path`, the report also writes that file.
  //   Requires   no other report on this thread.
  explicit CrashReport(std::string prefix = {}, std::string history_path = {});
  CrashReport(const CrashReport&) = delete;
  CrashReport& operator=(const CrashReport&) = delete;
  ~CrashReport();

  // From now on, nothing counts as a hang.
  void stop_ticks();

  // What the current task does while this object lives: `apply() of entry 7 (...)`.
  class Activity {
   public:
    // The report shows the commands up to `last`. Without that, this is a client's request, which
    // is listed if the crashed task has no activity.
    explicit Activity(std::string what, std::optional<raft::LogIndex> last = {});
    Activity(const Activity&) = delete;
    Activity& operator=(const Activity&) = delete;
    ~Activity();

   private:
    friend class CrashReport;

    CrashReport* const report_;
    const std::string what_;
    const std::optional<raft::LogIndex> last_;
    const sim::SimProcess* const process_;
    const Fiber* const task_;
  };
  static constexpr raft::LogIndex kAllCommands = ~raft::LogIndex();

  static void made_progress();
  [[nodiscard]] static std::string latest_activity();
  [[nodiscard]] static bool writes_history();
  // Adds or replaces a command's line in the report, and its line in the history's file.
  static void set_command(raft::LogIndex index, std::string line, std::string history_line);

 private:
  static void on_fatal_signal(int number, siginfo_t* info, void* context);
  static void on_tick(int number);
  static void on_exit();
  [[nodiscard]] const Activity* culprit() const;
  void write(std::string_view ending);

  const std::string prefix_;
  const std::string history_path_;
  std::list<const Activity*> activities_;  // the newest first
  std::map<raft::LogIndex, std::pair<std::string, std::string>> commands_;
  std::vector<std::byte> stack_;  // for the handlers, in case the thread's own has overflowed
  stack_t earlier_stack_{};
  std::optional<timer_t> ticks_;
  std::atomic<int> idle_ticks_ = 0;
};

inline constexpr std::string_view kHangs = "hangs: it has not returned for 10 s";

// Returns    the report in the standard error of a process, with the failed assertion in its first
//            line; an empty text if there is none.
[[nodiscard]] std::string crash_report_in(std::string_view errors);

}  // namespace coracle::service_detail
