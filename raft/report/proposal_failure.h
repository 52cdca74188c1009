// What an exception of Node::propose() and its variants means for the client. RPC, HTTP and the
// metrics each switch over these values without a default, so none of them can miss a new value.
#pragma once

#include <cstdint>

#include <coracle/runtime/error.h>

namespace coracle::raft {

// "Not applied" speaks of this call alone. An earlier call with the same command may have been.
enum class ProposalFailure : std::uint8_t {
  // Not applied. The client may retry.
  not_leader,   // with the leader, or once there is one. Reads fail in this way, too
  overloaded,   // after a pause
  disk_full,    // once there is space, on the disks or within the quota
  key_refused,  // once other idempotency keys have expired, or the upgrade is finalized

  // Not applied, and a retry would fail in the same way.
  command_too_large,  // or its idempotency key is too long
  session_expired,
  key_reused,  // for another command
  skipped,     // by a restore

  // Applied, or not. The client may retry only in the same session, or with the same key.
  outcome_unknown,

  // Applied, but the result is lost. The client must not retry.
  result_too_large,  // for the leader's reply to the server that has forwarded the command
  result_dropped,    // to make room for the results of newer idempotency keys

  // The error does not come from a proposal.
  none,
};

[[nodiscard]] ProposalFailure classify(const Error& error);

}  // namespace coracle::raft
