// The conditions that a script expects or waits for: `one leader`, `on A,B: role=follower term>=2`,
// `event granted_vote on B peer=A`, `message request_vote A -> B times=2`.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include <coracle/raft/sim/script/scenario_run.h>
#include <coracle/raft/sim/script/script.h>

namespace coracle::raft::sim {

struct Condition {
  std::string text;
  std::function<bool(const ScenarioRun& run)> holds;
  std::function<std::string(const ScenarioRun& run)> found;  // describes the actual state
};

// Reads the words of a line up to its end, or up to `try_for`.
[[nodiscard]] Condition parse_condition(Words& words);

// Returns    a list of all conditions, one per line, for the help text.
[[nodiscard]] std::string_view condition_usage();

// ---- Parts of parse_condition() ----
// Each reads the rest of a condition, after its first word. Conditions on the answers that clients
// got, on the maps, and on the logs (client_statements.cc):
[[nodiscard]] Condition answer_condition(Words& words);
[[nodiscard]] Condition map_condition(Words& words);
[[nodiscard]] Condition logs_condition(Words& words);
// On the watch (service_statements.cc):
[[nodiscard]] Condition watched_condition(Words& words);
// Conditions on what has happened since the last `mark`; with `none` it must not have happened
// (history_condition.cc):
[[nodiscard]] Condition event_condition(Words& words, bool none);
[[nodiscard]] Condition message_condition(Words& words, bool none);

// Reads the name of an event.
[[nodiscard]] EventKind read_event_kind(Words& words);

// Returns    whether the value that was found fulfills the comparison.
[[nodiscard]] bool compares(std::string_view found, const Comparison& wanted);

}  // namespace coracle::raft::sim
