// The merged log of the demo: the servers' log lines, formatted for people.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <coracle/runtime/wall_time.h>

namespace coracle::raft::service_detail {

enum class LogDetail : std::uint8_t {
  quiet,   // answers only
  normal,  // changes: elections, leaders, servers that start and stop
  all,     // every event of every server
};

class DemoLog {
 public:
  // If `colored`, each server has its own color.
  explicit DemoLog(bool colored) : colored_(colored) {}

  void set_detail(LogDetail detail) { detail_ = detail; }

  // Prints one line of a server's log, if the chosen detail includes it:
  //     0.183s  node 2  term 1  leader     became_leader votes=2
  // A line that is not a Raft event is printed unchanged.
  void print(std::uint64_t server, std::string_view line);

  // Prints an answer to a command, or another message from the demo itself.
  static void answer(std::string_view text);

 private:
  bool colored_;
  LogDetail detail_ = LogDetail::normal;
  WallTime start_ = wall_time_now();
};

// A parsed log line. The views refer to the original text.
struct LogLine {
  WallTime time{};
  std::string_view level;  // empty if the line is not from a log, such as a failed check
  std::string_view term;
  std::string_view role;
  std::string_view event;
  std::string details;  // the remaining pairs, separated by spaces
};

// Reads `2026-11-22T08:50:38.042317Z info task=main node=2 term=7 role=leader event=became_leader`.
//   Returns    whether the line is a Raft event.
[[nodiscard]] bool parse_log_line(std::string_view text, LogLine& line);

}  // namespace coracle::raft::service_detail
