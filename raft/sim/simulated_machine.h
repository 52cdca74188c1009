// The state machine of a simulated server: the key-value store, which may be slow, and may keep its
// state in a database. Reports each command to the cluster. Mechanism of RaftCluster.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include <coracle/raft/durable_state_machine.h>
#include <coracle/raft/replicated_map.h>

namespace coracle::raft::sim {

class SimulatedServer;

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

class SimulatedMachine final : public DurableStateMachine {
 public:
  // Without a database, it is a plain StateMachine.
  //   Borrows    all three for its own life.
  SimulatedMachine(SimulatedServer& server, ReplicatedMap& map, SimulatedDatabase* database)
      : server_(server), map_(map), database_(database) {}

  Task<std::vector<SharedBytes>> apply(std::span<const Command> commands) override;
  Task<std::unique_ptr<StateImage>> image() override { return map_.image(); }
  Task<> restore(SnapshotReader& in) override;
  [[nodiscard]] std::uint64_t newest_behaviour() const override;
  [[nodiscard]] std::string state_machine_name() const override;

  DurableStateMachine* as_durable() override { return database_ == nullptr ? nullptr : this; }
  Task<std::vector<SharedBytes>> load_progress() override;
  Task<> commit(const ApplyProgress& progress) override;

 private:
  Task<> delay();

  SimulatedServer& server_;
  ReplicatedMap& map_;
  SimulatedDatabase* const database_;
};

}  // namespace coracle::raft::sim
