// Explains a simulation that does not return: it crashes, fails an assertion, exits or hangs.
#pragma once

#include <list>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include <coracle/raft/types.h>
#include <coracle/runtime/core/last_words.h>

namespace coracle {
class Fiber;
namespace sim {
class SimProcess;
}
}  // namespace coracle

namespace coracle::raft::service_detail {

inline constexpr std::string_view kHistoryNotWritten = "cannot write the history to ";

// While it lives, the LastWords of this thread say on standard error what the thread was doing, and
// list the commands before that.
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
  void stop_ticks() { last_words_.stop_ticks(); }

  // What the current task does while this object lives: `apply() of entry 7 (...)`.
  class Activity {
   public:
    // The report shows the commands up to `last`. Without that, this is a client's request, which
    // is listed if the crashed task has no activity.
    explicit Activity(std::string what, std::optional<LogIndex> last = {});
    Activity(const Activity&) = delete;
    Activity& operator=(const Activity&) = delete;
    ~Activity();

   private:
    friend class CrashReport;

    CrashReport* const report_;
    const std::string what_;
    const std::optional<LogIndex> last_;
    const coracle::sim::SimProcess* const process_;
    const Fiber* const task_;
  };
  static constexpr LogIndex kAllCommands = ~LogIndex();

  static void made_progress();
  [[nodiscard]] static std::string latest_activity();
  [[nodiscard]] static bool writes_history();
  // Adds or replaces a command's line in the report, and its line in the history's file.
  static void set_command(LogIndex index, std::string line, std::string history_line);

 private:
  [[nodiscard]] const Activity* culprit() const;
  void write(std::string_view ending) const;

  const std::string prefix_;
  const std::string history_path_;
  std::list<const Activity*> activities_;  // the newest first
  std::map<LogIndex, std::pair<std::string, std::string>> commands_;
  LastWords last_words_{[this](std::string_view ending) { write(ending); }};
};

// Returns    the report in the standard error of a process, with the failed assertion in its first
//            line; an empty text if there is none.
[[nodiscard]] std::string crash_report_in(std::string_view errors);

}  // namespace coracle::raft::service_detail
