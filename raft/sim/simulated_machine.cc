#include <coracle/raft/sim/simulated_machine.h>

#include <algorithm>
#include <chrono>

#include <coracle/raft/sim/simulated_server.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/random.h>
#include <coracle/runtime/sleep.h>

namespace coracle::raft::sim {

SimulatedMachine::SimulatedMachine(SimulatedServer& server, std::unique_ptr<StateMachine> inner)
    : ScriptedMachine(std::move(inner), server.state_machine, server.newest_behaviour),
      server_(server) {}

Task<std::vector<SharedBytes>> SimulatedMachine::apply(std::span<const Command> commands) {
  for (const Command& command : commands) server_.cluster.applies(server_.id, command);
  server_.machine_index = commands.back().index;
  if (server_.apply_delay > Duration::zero()) co_await delay();
  std::vector<SharedBytes> results = co_await ScriptedMachine::apply(commands);
  for (const Command& command : commands) server_.cluster.has_applied(server_.id, command);
  co_return results;
}

// Looks again and again, because the delay is changed from outside of the process.
Task<> SimulatedMachine::delay() {
  constexpr Duration kLookEvery = std::chrono::milliseconds(20);
  const TimePoint began = now();
  while (now() < deadline_after(began, server_.apply_delay)) {
    co_await sleep_until(std::min(deadline_after(began, server_.apply_delay), now() + kLookEvery));
  }
}

Task<std::vector<SharedBytes>> SimulatedStore::apply(std::span<const Command> commands) {
  CORACLE_CHECK(database_ == nullptr || commands.front().index > database_->committed.index,
                "a command that the database includes must not be applied again (R12)");
  std::vector<Command> wrong;
  std::vector<SharedBytes> bytes;
  if (server_.applies_wrongly) {
    wrong.assign(commands.begin(), commands.end());
    commands = wrong;
  }
  for (Command& command : wrong) {
    std::optional<MapCommand> write = decode_map_command(command.data);
    if (!write) continue;
    write->value += "?";
    command.data = bytes.emplace_back(encode(*write));
  }
  co_return co_await map_.apply(commands);
}

// Takes several transactions, as a large database would.
Task<> SimulatedStore::restore(SnapshotReader& in) {
  if (database_ != nullptr) database_->committed.map = {};
  co_await map_.restore(in);
  if (database_ != nullptr) co_await sleep_for(std::chrono::milliseconds(5));
}

Task<std::vector<SharedBytes>> SimulatedStore::load_progress() {
  SimulatedDatabase::Content& content = database_->committed;
  content.records = std::make_shared<std::vector<SharedBytes>>(*content.records);
  content.records->resize(content.record_count);
  map_ = content.map;
  server_.machine_index = content.index;
  co_return *content.records;
}

Task<> SimulatedStore::commit(const ApplyProgress& progress) {
  constexpr std::uint64_t kCommitsPerSync = 8;
  SimulatedDatabase::Content& content = database_->committed;
  if (progress.replaces) content.records = std::make_shared<std::vector<SharedBytes>>();
  content.records->insert(content.records->end(), progress.records.begin(), progress.records.end());
  content.record_count = content.records->size();
  content.map = map_;
  content.index = progress.index;
  if (rng().below(kCommitsPerSync) == 0) database_->synced = content;
  co_return;
}

}  // namespace coracle::raft::sim
