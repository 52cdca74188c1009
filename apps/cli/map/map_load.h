// Clients that read and write the map while faults hit a real or simulated cluster, and the history
// of what they saw. `coracle simulate` runs them.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <coracle/net/host_port.h>
#include <coracle/raft/sim/linearizability/history.h>
#include <coracle/raft/sim/store_workload.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/time.h>
#include "apps/cli/map/map_client.h"

namespace coracle::app {

// The setup of one client.
struct LoadClient {
  std::uint64_t number = 0;
  std::vector<net::HostPort> servers{};
  MapClientOptions options{};
  Duration pause{};  // between two operations, on average
  bool only_reads = false;
  std::size_t at_once = 1;  // maximum number of operations in progress
  bool has_sessions = true;
};

// Returns    clients that behave differently. Of six, one often gives up, one lets its sessions
//            expire, one runs several operations at once, one has no session, and two only read.
//            Each tries a different server first.
[[nodiscard]] std::vector<LoadClient> all_manners(const std::vector<net::HostPort>& servers,
                                                  Duration pause, std::size_t count = 6);

// All clients together. They switch to new keys from time to time, which keeps the history of each
// key short enough to check. One key in each period is only appended to, and never with the same
// text twice.
class MapLoad final : public raft::sim::StoreWorkload {
 public:
  // ---- For simulations (raft/sim/workload.h) ----
  [[nodiscard]] std::shared_ptr<void> serve(raft::Node& node, const raft::ReplicatedMap& map,
                                            net::RpcServer& server) override;
  [[nodiscard]] Task<> run(raft::sim::Clients clients, Servers servers) override;
  void stop() override { stopped_ = true; }
  [[nodiscard]] Task<> finish(Servers servers) override;
  [[nodiscard]] const raft::sim::History& history() const { return history_; }
  [[nodiscard]] std::string history_lines() const override { return history_.to_json_lines(); }
  // Checks the history.
  //   Returns    an empty string if it is linearizable and every acknowledged append is present
  //              exactly once at the end; otherwise a description of the problem.
  [[nodiscard]] std::string verdict() const override;

  // ---- Step by step ----
  // Reads and writes until stop().
  //   Borrows    this object until it returns.
  [[nodiscard]] Task<> run_client(LoadClient client);

  // Reads every key from each server.
  //   Throws     TimedOut when a server does not answer.
  [[nodiscard]] Task<> read_all(std::vector<net::HostPort> servers);

  // Returns    the number of operations with this outcome.
  [[nodiscard]] std::size_t count(raft::sim::OperationOutcome outcome) const;
  // Returns    the number of acknowledged writes that started at `since` or later.
  [[nodiscard]] std::size_t acknowledged_writes(TimePoint since = {}) const;

 private:
  struct Life;

  [[nodiscard]] raft::MapCommand draw(Life& life);
  Task<> operate_until_stopped(Life& life);
  Task<> operate(Life& life);
  Task<> do_read(Life& life, std::string key);
  Task<> do_write(Life& life, raft::MapCommand command);
  Task<> write_once(Life& life, raft::MapCommand command);
  Task<std::optional<std::string>> read_from(net::HostPort server, std::string key);

  raft::sim::History history_;
  std::uint64_t drawn_ = 0;
  bool stopped_ = false;
};

}  // namespace coracle::app
