// The state machines of a simulated server. Mechanism of RaftCluster.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <coracle/raft/durable_state_machine.h>
#include <coracle/raft/replicated_map.h>

namespace coracle::raft::sim {

class SimulatedServer;

// Any state machine, with the name and behaviour that a script has given its program.
class ScriptedMachine : public StateMachine {
 public:
  ScriptedMachine(std::unique_ptr<StateMachine> inner, std::string name, std::uint64_t behaviour)
      : inner_(std::move(inner)), name_(std::move(name)), behaviour_(behaviour) {}

  Task<std::vector<SharedBytes>> apply(std::span<const Command> commands) override {
    return inner_->apply(commands);
  }
  Task<std::unique_ptr<StateImage>> image() override { return inner_->image(); }
  Task<> restore(SnapshotReader& in) override { return inner_->restore(in); }
  [[nodiscard]] bool can_abandon_restore() const override { return inner_->can_abandon_restore(); }
  [[nodiscard]] std::uint64_t newest_behaviour() const override { return behaviour_; }
  [[nodiscard]] std::string state_machine_name() const override { return name_; }
  DurableStateMachine* as_durable() override { return inner_->as_durable(); }

 private:
  const std::unique_ptr<StateMachine> inner_;
  const std::string name_;
  const std::uint64_t behaviour_;
};

// That of a member: it may be slow, and reports each command to the cluster.
class SimulatedMachine final : public ScriptedMachine {
 public:
  //   Borrows    `server` for its lifetime.
  SimulatedMachine(SimulatedServer& server, std::unique_ptr<StateMachine> inner);

  Task<std::vector<SharedBytes>> apply(std::span<const Command> commands) override;

 private:
  Task<> delay();

  SimulatedServer& server_;
};

// Outlives the process. Its transactions are atomic, and a power loss undoes the latest.
struct SimulatedDatabase {
  struct Content {
    ReplicatedMap map{};
    // Later contents append to the same records.
    std::shared_ptr<std::vector<SharedBytes>> records =
        std::make_shared<std::vector<SharedBytes>>();
    std::size_t record_count = 0;
    LogIndex index = 0;
  };

  Content committed{};
  Content synced{};
};

// The key-value store, which may keep its state in a database.
class SimulatedStore final : public DurableStateMachine {
 public:
  // Without a database, it is a plain StateMachine.
  //   Borrows    everything for its lifetime.
  SimulatedStore(SimulatedServer& server, ReplicatedMap& map, SimulatedDatabase* database)
      : server_(server), map_(map), database_(database) {}

  Task<std::vector<SharedBytes>> apply(std::span<const Command> commands) override;
  Task<std::unique_ptr<StateImage>> image() override { return map_.image(); }
  Task<> restore(SnapshotReader& in) override;
  [[nodiscard]] bool can_abandon_restore() const override { return true; }

  DurableStateMachine* as_durable() override { return database_ == nullptr ? nullptr : this; }
  Task<std::vector<SharedBytes>> load_progress() override;
  Task<> commit(const ApplyProgress& progress) override;

 private:
  SimulatedServer& server_;
  ReplicatedMap& map_;
  SimulatedDatabase* const database_;
};

}  // namespace coracle::raft::sim
