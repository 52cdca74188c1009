// Words for what a service has done in the simulator.
#pragma once

#include <span>
#include <string>

#include <coracle/raft/service/sim/replica.h>
#include <coracle/raft/service/text/data_texts.h>

namespace coracle::raft::service_detail {

inline constexpr std::string_view kAdviceOnDeterminism =
    "\n  It must not depend on a clock (use log_time or steady_time), on random numbers, on "
    "addresses, on global variables, or on the order of an unordered container. "
    "A const reference into a StateTable is out of date after non-const access to its key.";

inline constexpr std::size_t kCommandsShown = 12;
inline constexpr std::string_view kLatestCommands =
    "\n  the latest commands (`simulate --history FILE` writes all):";

[[nodiscard]] std::string text_of(const Refused& refused);
// Take replies as text. Of a refusal only the code counts: RPC drops its status.
[[nodiscard]] bool is_refusal(std::string_view reply);
[[nodiscard]] bool is_same_reply(std::string_view one, std::string_view other);
[[nodiscard]] std::string text_of_result(const Definition& service, const Logged& command,
                                         const SharedBytes& result);
[[nodiscard]] std::string text_of(const Definition& service, const CommandEffects& effects);

// Makes an entry, which has its data, that of a timer.
void name_timer(const Definition& service, std::string_view key, Logged& entry);

// Returns    `entry 7 (submit {"id":"a"})`.
[[nodiscard]] std::string name_of(const Logged& command);
// Returns    `submit {"id":"a"}`, or its beginning.
[[nodiscard]] std::string name_of(const Method& method, const SharedBytes& request);

// Return     lines that show where two texts, or two outcomes of a command, begin to differ.
[[nodiscard]] std::string contrast(std::string_view what, std::string_view one,
                                   std::string_view other);
[[nodiscard]] std::string contrast(const Definition& service, const Logged& command,
                                   const Done& one, const Done& other,
                                   std::string_view sides = "on two replicas");

// Returns    lines with the last of these commands, and their replies.
[[nodiscard]] std::string latest_of(const Definition& service, std::span<const Logged> log);

enum class Progress : std::uint8_t { begun, done };

// Returns    the line of `--history` for a command that is in this log, or follows it.
[[nodiscard]] std::string history_line(const Definition& service, std::span<const Logged> log,
                                       const Logged& command, Progress progress);
// Returns    such a line, with the whole state before and after its command.
[[nodiscard]] std::string with_states(const Definition& service, std::string_view line,
                                      const std::optional<SavedState>& before,
                                      const std::optional<SavedState>& after);
// Gives such a command to the CrashReport.
void keep_for_crash(const Definition& service, std::span<const Logged> log, const Logged& command,
                    Progress progress);

}  // namespace coracle::raft::service_detail
