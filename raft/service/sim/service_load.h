// A service and its clients in a simulated cluster.
//
// Scripts use the key-value store, so the service runs beside it: its commands and timers begin
// with a byte that the store ignores. Each server has a replica of its own. The node only gets what
// the first replica has done, so that Raft's invariants hold whatever the service does, and the
// model (model.h) can say what is wrong with it.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <coracle/raft/client.h>
#include <coracle/raft/service/sim/model.h>
#include <coracle/raft/sim/workload.h>

namespace coracle::service_detail {

// A verdict about a service begins with this.
inline constexpr std::string_view kMistakeMark = "mistake: ";

class ServiceLoad final : public raft::sim::Workload {
 public:
  //   Borrows    `service` for its lifetime.
  explicit ServiceLoad(const Definition& service) : service_(service) {}

  std::shared_ptr<void> serve(raft::Node& node, const raft::ReplicatedMap& map,
                              net::RpcServer& server) override;
  Task<> applied(const raft::ReplicatedMap& map, std::span<const raft::Command> commands,
                 std::span<raft::SharedBytes> results) override;
  Task<> run(raft::sim::Clients clients, Servers servers) override;
  void stop() override { stopped_ = true; }
  Task<> finish(Servers servers) override;
  [[nodiscard]] std::string history_lines() const override;
  // The service applies no further commands afterwards: a script may go on to restore the cluster.
  [[nodiscard]] std::string verdict() const override;
  [[nodiscard]] std::string describe_command(std::span<const std::byte> command) const override;
  [[nodiscard]] std::string describe_state(const raft::ReplicatedMap& map) const override;

  [[nodiscard]] const std::vector<Logged>& log() const { return verdict_ ? judged_.log : run_.log; }

 private:
  class Server;

  // ---- service_load.cc: the servers ----
  [[nodiscard]] std::size_t position_at(raft::LogIndex index) const;
  [[nodiscard]] Logged logged(const raft::Command& command, std::uint64_t newest) const;
  void record(std::size_t place, const raft::Command& command, Logged entry);
  void note(const std::string& mistake);
  [[nodiscard]] static raft::SharedBytes marked(std::size_t operation,
                                                const raft::SharedBytes& command);
  // Returns    the state machine of some server; nullptr if none can be read now.
  [[nodiscard]] const raft::StateMachine* any_machine() const;

  // ---- service_clients.cc ----
  Task<> run_client(std::size_t number, std::vector<net::HostPort> servers, Duration pause);
  Task<> operate_until_stopped(raft::Client& client, bool uses_keys, Duration pause);
  [[nodiscard]] std::optional<Operation> draw();
  Task<> operate(raft::Client& client, bool uses_keys, std::size_t operation);
  Task<std::string> reply_to(raft::Client& client, bool uses_keys, std::size_t operation);

  const Definition& service_;
  Run run_;
  std::vector<Server*> servers_;                 // that run
  const raft::StateMachine* initial_ = nullptr;  // while clients run
  std::size_t seen_ = 0;                         // the highest position that a client has seen
  std::string mistake_;                          // the first that has come up during the run
  mutable std::optional<std::string> verdict_;
  mutable Run judged_;  // with the timers that were left
  bool stopped_ = false;
};

}  // namespace coracle::service_detail
