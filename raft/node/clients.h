// What a service asks of its node: commands, sessions and reads. (Raft §8; dissertation §6) Node
// documents the public functions. Internal to node.h.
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
#include <coracle/runtime/log_throttle.h>
#include <coracle/runtime/mutex.h>
#include <coracle/runtime/task.h>

namespace coracle::raft {

class Clients {
 public:
  explicit Clients(NodeCore& node);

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
  [[nodiscard]] Task<> read_barrier();
  [[nodiscard]] Task<> confirm_read();  // the same, but the statistics do not count it
  [[nodiscard]] Task<> local_read_barrier();
  [[nodiscard]] Task<> await_own_commands();
  [[nodiscard]] Task<LogIndex> await_applied(LogIndex index);
  [[nodiscard]] Task<> await_no_leader(TimeSpan span);
  [[nodiscard]] std::size_t pending_bytes() const {
    return state_.proposals().bytes() + forwarding_.bytes();
  }
  void set_quota(std::function<std::string(std::span<const std::byte>)> objection);

  // What this server asks the leader for, on behalf of its own clients.
  [[nodiscard]] Forwarding& leader() { return forwarding_; }
  // What other servers ask of this one, on behalf of theirs.
  [[nodiscard]] Task<std::optional<AnyReply>> answer(const Propose& request);
  [[nodiscard]] Task<std::optional<AnyReply>> answer(const ReadIndex& request);

  // The node has ended: fails everything that still waits.
  void end();

 private:
  friend class Node;

  struct Done {
    LogIndex index = 0;
    SharedBytes result{};
    bool was_repeated = false;  // after an attempt whose outcome is unknown
  };

  // Proposes an entry until there is a result, and measures how long that takes. With `term`, only
  // this server may append it, and only in that term.
  [[nodiscard]] Task<Done> propose_entry(EntryKind kind, SharedBytes data,
                                         Busy if_busy = Busy::wait, std::optional<Term> term = {});
  [[nodiscard]] Task<Done> repeat_proposal(EntryKind kind, SharedBytes data, Busy if_busy,
                                           std::optional<Term> term);
  [[nodiscard]] SharedBytes assign_session_id(SharedBytes session_change);
  [[nodiscard]] SharedBytes apply_key_limit(SharedBytes keyed_command);
  [[nodiscard]] Release committed_release() const;
  // Returns    why there is no space for this entry; empty if there is.
  [[nodiscard]] std::string lack_of_space(EntryKind kind, const SharedBytes& data) const;
  // Appends a command, if this server leads and there is space. `proposal` gets the result in any
  // case.
  void append_command(EntryKind kind, SharedBytes data, Proposal& proposal);
  // Waits until the leader is no longer `asked`, but at most for one heartbeat interval.
  //   Returns    false when no leader has helped for too long. `since` is the first attempt.
  [[nodiscard]] Task<bool> await_leader_change(ServerId asked, std::optional<TimePoint>& since);
  void check_size(const SharedBytes& command);
  [[nodiscard]] Task<std::vector<CommandResult>> propose_forwarded(
      const std::vector<ForwardedCommand>& commands);
  // Waits until this entry is applied, or the node has ended.
  [[nodiscard]] Task<> applied_up_to(LogIndex index);
  // Returns    the index up to which entries must be applied before a read that began before this
  //            call; nothing when this server does not lead, or stops leading before the index is
  //            known.
  [[nodiscard]] Task<std::optional<LogIndex>> own_read_index();

  NodeCore& node_;
  State& state_;
  Forwarding forwarding_;
  CommandQueue queue_;
  std::function<std::string(std::span<const std::byte>)> quota_;
  LogThrottle keys_full_;
  LogThrottle replies_dropped_;
  LogPosition dropping_{};  // the last entry that drops results
  LogIndex own_index_ = 0;  // the last entry whose result a proposal on this server has got
};

}  // namespace coracle::raft
