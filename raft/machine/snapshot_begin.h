// The first record of a snapshot: what the sessions, the timers and the state machine's own records
// follow.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <tuple>

#include <coracle/raft/machine/sessions.h>
#include <coracle/raft/shared_bytes.h>
#include <coracle/raft/snapshot.h>
#include <coracle/runtime/task.h>

namespace coracle::raft {

struct SnapshotEffects {
  std::uint64_t timers = 0;        // how many timers follow the sessions (machine/timers.h)
  std::uint64_t token_offset = 0;  // what restores have added to the fencing tokens
  LogIndex last_event = std::numeric_limits<LogIndex>::max();  // no later entry has published
  std::uint64_t keys = 0;  // how many idempotency keys follow the timers

  static constexpr std::size_t kRequiredFields = 3;
  static auto fields(auto& self) {
    return std::tie(self.timers, self.token_offset, self.last_event, self.keys);
  }
};

struct SnapshotBegin {
  SharedBytes configuration{};               // a Membership, encoded
  std::uint64_t sessions = 0;                // how many records of a SavedSession come next
  std::optional<SteadyClock> clock{};        // empty before release 2
  std::optional<SnapshotEffects> effects{};  // empty before release 3, unless there are timers

  // Returns    nothing if the snapshot has no such record.
  [[nodiscard]] static Task<std::optional<SnapshotBegin>> read(SnapshotReader& in);
  //   Borrows    this record until it returns.
  [[nodiscard]] Task<> write(SnapshotWriter& out) const;
};

}  // namespace coracle::raft
