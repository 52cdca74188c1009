// A replicated document store that keeps its state in SQLite. Documents may expire, and each change
// publishes the document's new version under its name; 0 if it is gone.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <coracle/net/rpc_server.h>
#include <coracle/raft/client_service.h>
#include <coracle/raft/durable_state_machine.h>
#include <coracle/runtime/mutex.h>
#include "apps/examples/sqlite.h"

namespace coracle::app {

// SQLite runs on the threads of run_blocking(), so that a slow disk does not delay heartbeats.
class Documents final : public raft::DurableStateMachine {
 public:
  // Opens the database, and makes it if there is none.
  explicit Documents(std::string path);

  // Registers `put(name, body, time_to_live)`, which takes milliseconds, or 0 for none, and returns
  // the version; `remove(name)`; and `get(name)`.
  //   Borrows    this object and `clients` as long as `server` serves.
  void add_to(net::RpcServer& server, raft::ClientService& clients);

  Task<std::vector<raft::SharedBytes>> apply(std::span<const raft::Command> commands) override;
  Task<> commit(const raft::ApplyProgress& progress) override;
  Task<std::vector<raft::SharedBytes>> load_progress() override;
  Task<std::unique_ptr<raft::StateImage>> image() override;
  Task<> restore(raft::SnapshotReader& in) override;
  [[nodiscard]] std::string state_machine_name() const override { return "documents"; }

 private:
  raft::SharedBytes apply_one(const raft::Command& command);
  Task<std::optional<std::string>> get(raft::ClientService& clients, std::string name);

  const std::string path_;
  Sqlite writer_;
  Sqlite reader_;  // sees only what is committed
  Mutex reading_;
};

}  // namespace coracle::app
