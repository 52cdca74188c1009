// The way of a command from Node::propose() into the leader's log, and of its result back: with
// sessions, idempotency keys and admission control. (Raft §8; dissertation §6.3) Node documents the
// public functions.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <vector>

#include <coracle/raft/idempotency_key.h>
#include <coracle/raft/machine/sessions.h>
#include <coracle/raft/node/command_queue.h>
#include <coracle/raft/node/core.h>
#include <coracle/raft/node/forwarding.h>
#include <coracle/raft/node/reads.h>
#include <coracle/runtime/log_throttle.h>
#include <coracle/runtime/mutex.h>
#include <coracle/runtime/task.h>

namespace coracle::raft {

class Proposer {
 public:
  Proposer(NodeCore& node, Forwarding& forwarding, Reads& reads);

  // Whether a command waits or is refused while the cluster is overloaded.
  enum class Busy : std::uint8_t { wait, refuse };

  [[nodiscard]] Task<SharedBytes> propose(SharedBytes command, Busy if_busy = Busy::wait);
  [[nodiscard]] Task<SharedBytes> propose(SharedBytes command, SessionCommand in_session,
                                          Busy if_busy = Busy::wait);
  [[nodiscard]] Task<SharedBytes> propose_once(SharedBytes command, IdempotencyKey key,
                                               Busy if_busy = Busy::wait);
  [[nodiscard]] Task<SharedBytes> propose_in_term(SharedBytes command, Term term);
  [[nodiscard]] Task<SessionId> open_session(Duration idle_max);
  [[nodiscard]] Task<> keep_session(SessionId session);
  [[nodiscard]] Task<> close_session(SessionId session);
  [[nodiscard]] std::size_t pending_bytes() const {
    return state_.proposals().bytes() + forwarding_.bytes();
  }
  void set_quota(std::function<std::string(std::span<const std::byte>)> objection);

  // Appends the commands that another server has forwarded, and answers with their results.
  [[nodiscard]] Task<std::optional<AnyReply>> answer(const Propose& request);

 private:
  struct Done {
    LogIndex index = 0;
    SharedBytes result{};
    bool was_repeated = false;  // after an attempt whose outcome is unknown
  };

  // Proposes an entry until there is a result, and measures how long that takes. With `term`, only
  // this server may append it, and only in that term.
  [[nodiscard]] Task<Done> propose_entry(EntryKind kind, SharedBytes data,
                                         Busy if_busy = Busy::wait, std::optional<Term> term = {});
  [[nodiscard]] Task<Done> propose_until_done(EntryKind kind, SharedBytes data, Busy if_busy,
                                              std::optional<Term> term);
  [[nodiscard]] SharedBytes assign_session_id(SharedBytes session_change);
  [[nodiscard]] SharedBytes apply_key_limit(SharedBytes keyed_command);
  [[nodiscard]] Release committed_release() const;
  // Returns    why there is no space for this entry; empty if there is.
  [[nodiscard]] std::string lack_of_space(EntryKind kind, const SharedBytes& data) const;
  // Appends a command, if this server leads and there is space. `proposal` gets the result in any
  // case.
  void append_command(EntryKind kind, SharedBytes data, Proposal& proposal);
  void check_size(const SharedBytes& command);
  [[nodiscard]] Task<std::vector<CommandResult>> propose_forwarded(
      const std::vector<ForwardedCommand>& commands);

  NodeCore& node_;
  State& state_;
  Forwarding& forwarding_;
  Reads& reads_;
  CommandQueue queue_;
  std::function<std::string(std::span<const std::byte>)> quota_;
  LogThrottle keys_full_;
  LogThrottle replies_dropped_;
  LogPosition dropping_{};  // the last entry that drops results
};

}  // namespace coracle::raft
