// Commands and reads on a server that does not lead: it asks the leader. (Dissertation §6.2, §6.4)
// Internal to node.h.
#pragma once

#include <cstddef>
#include <list>
#include <memory>
#include <optional>
#include <vector>

#include <coracle/raft/node/core.h>
#include <coracle/runtime/completion.h>
#include <coracle/runtime/condition.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/task_group.h>

namespace coracle::raft {

class Forwarding {
 public:
  explicit Forwarding(NodeCore& node) : node_(node), state_(node.state) {}

  // Has the leader append a command; commands that wait share a message.
  //   Canceled   throws; a command that has not been sent yet never is.
  [[nodiscard]] Task<CommandResult> forward(EntryKind kind, SharedBytes data, bool waits = true);
  // Returns    how many bytes of commands have no result yet.
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

  // Asks the leader up to which index entries must be applied before a read that began before this
  // call. Many reads share one request.
  //   Returns    nothing if there is no leader, or it does not answer.
  [[nodiscard]] Task<std::optional<LogIndex>> read_index();

  // Waits until the leader is no longer `asked`, but at most for one heartbeat interval.
  //   Returns    false when no leader has helped for too long. `since` is the first attempt.
  [[nodiscard]] Task<bool> await_leader_change(ServerId asked, std::optional<TimePoint>& since);

  // Tasks of the node, which run until they are canceled.
  [[nodiscard]] Task<> forward_commands();
  [[nodiscard]] Task<> forward_reads();

  // The node has ended: nothing that still waits was sent.
  void end();

 private:
  struct Command {
    ForwardedCommand command{};
    std::size_t bytes = 0;
    bool is_queued = true;
    Completion<CommandResult> result{};
  };
  using Batch = std::vector<std::shared_ptr<Command>>;
  using Read = std::shared_ptr<Completion<std::optional<LogIndex>>>;

  [[nodiscard]] Batch take_batch();
  [[nodiscard]] Task<> forward_batch(Batch batch, std::list<TimePoint>::iterator sent);
  [[nodiscard]] TimePoint next_batch_at() const;
  [[nodiscard]] Task<> give_up_on(ServerId leader, const Batch& batch);
  [[nodiscard]] Task<> await_end_of(ServerId leader);
  void release(const Command& command);
  [[nodiscard]] Task<std::optional<LogIndex>> ask_for_read_index();

  NodeCore& node_;
  State& state_;
  std::list<std::shared_ptr<Command>> commands_;  // not sent yet
  std::size_t bytes_ = 0;                         // of all that have no result yet
  std::list<TimePoint> batches_;                  // when those that are on their way were sent
  std::size_t impatient_ = 0;  // commands without a result that the leader may refuse
  Condition command_forwarded_;
  std::vector<Read> reads_;
  Condition read_forwarded_;
};

}  // namespace coracle::raft
