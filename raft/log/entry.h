// One entry of the log. (Raft §5.3)
#pragma once

#include <cstdint>
#include <string_view>
#include <tuple>

#include <coracle/raft/shared_bytes.h>
#include <coracle/raft/types.h>

namespace coracle::raft {

// The numbers are part of the wire format and of the log's.
enum class EntryKind : std::uint8_t {
  no_op = 0,
  command = 1,
  configuration = 2,
  session = 3,          // opens, keeps or closes a session (machine/sessions.h)
  session_command = 4,  // a command that is applied once, however often it is proposed
  tick = 5,             // records the time (log/log_clock.h), and fires a timer if one is due
  restore = 6,          // raises the fencing tokens (log/token_margin.h)
  keyed_command = 7,    // a command with an idempotency key (log/keyed_command.h)
  verify = 8,           // each server hashes its state here (node/state_digests.h)
  skipped = 9,          // a restore has left out its command (log/skipped_entry.h)
};
inline constexpr EntryKind kLastEntryKind = EntryKind::skipped;

// Returns the kind's name, such as "no-op" or "session command".
[[nodiscard]] constexpr std::string_view to_string(EntryKind kind) {
  switch (kind) {
    case EntryKind::no_op: return "no-op";
    case EntryKind::command: return "command";
    case EntryKind::configuration: return "configuration";
    case EntryKind::session: return "session";
    case EntryKind::session_command: return "session command";
    case EntryKind::tick: return "tick";
    case EntryKind::restore: return "restore";
    case EntryKind::keyed_command: return "keyed command";
    case EntryKind::verify: return "verify";
    case EntryKind::skipped: return "skipped";
  }
  return "unknown";
}

struct Entry {
  Term term = 0;
  EntryKind kind = EntryKind::no_op;
  std::int64_t log_time = 0;  // nanoseconds of the leader's wall clock; never decreases (R3)
  SharedBytes data{};

  static auto fields(auto& self) {
    return std::tie(self.term, self.kind, self.log_time, self.data);
  }
  friend bool operator==(const Entry&, const Entry&) = default;
};

}  // namespace coracle::raft
