// A service's state machine on a simulated server. Everything that it does goes into the history.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <vector>

#include <coracle/raft/durable_state_machine.h>
#include <coracle/raft/service/sim/service_history.h>

namespace coracle::raft::service_detail {

class RecordedMachine;
using RunningMachines = std::map<ServerId, const RecordedMachine*>;

// The first server that gets a command applies it alone, so that a failure names that command. The
// others apply their batches. After a mistake, apply() never returns: the node would break an
// invariant of Raft, which says less than the model.
class RecordedMachine final : public DurableStateMachine {
 public:
  // It is in `running` while it lives.
  //   Borrows    everything for its lifetime.
  RecordedMachine(StateMachine& own, ServiceHistory& history, RunningMachines& running,
                  ServerId server);
  RecordedMachine(const RecordedMachine&) = delete;
  RecordedMachine& operator=(const RecordedMachine&) = delete;
  ~RecordedMachine() override { running_.erase(server_); }

  Task<std::vector<SharedBytes>> apply(std::span<const raft::Command> commands) override;
  Task<std::unique_ptr<StateImage>> image() override;
  Task<> restore(SnapshotReader& in) override;
  [[nodiscard]] bool can_abandon_restore() const override { return own_.can_abandon_restore(); }
  DurableStateMachine* as_durable() override { return durable_ == nullptr ? nullptr : this; }
  Task<std::vector<SharedBytes>> load_progress() override;
  Task<> commit(const ApplyProgress& progress) override;

  // Returns    the service's state machine; nullptr while it changes.
  [[nodiscard]] const StateMachine* idle() const { return is_busy_ ? nullptr : &own_; }

 private:
  Task<> apply_part(std::span<const raft::Command> part, std::vector<SharedBytes>& results);
  Task<> end_change();

  StateMachine& own_;
  DurableStateMachine* const durable_;
  ServiceHistory& history_;
  RunningMachines& running_;
  const ServerId server_;
  LogIndex last_ = 0;  // that it has applied since its start or restore
  std::uint64_t behaviour_ = 1;
  bool must_save_ = false;
  bool is_busy_;
};

}  // namespace coracle::raft::service_detail
