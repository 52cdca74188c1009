// A service in a simulated cluster: the servers of run_server(), their clients, and the hosts that
// the service adds. The run ends at the first mistake, and then the model (model.h) looks for its
// cause.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <coracle/raft/service/sim/account_check.h>
#include <coracle/raft/service/sim/service_clients.h>
#include <coracle/runtime/sim/host.h>

namespace coracle::raft::service_detail {

// A verdict about a service begins with this.
inline constexpr std::string_view kMistakeMark = "mistake: ";

class SimulatedService final : public sim::HostedService {
 public:
  //   Borrows    `service` for its lifetime.
  explicit SimulatedService(const Definition& service);
  SimulatedService(const SimulatedService&) = delete;
  SimulatedService& operator=(const SimulatedService&) = delete;

  Kind begin(sim::RaftCluster& cluster) override;
  [[nodiscard]] Options options_for(const Options& given) const override;
  Task<> run_server(sim::SimulatedServer& server, Options options) override;
  [[nodiscard]] std::unique_ptr<StateMachine> make_machine() const override {
    return service_.make_machine("");
  }
  Task<std::optional<SharedBytes>> random_command(bool in_session) override {
    return clients_.random_command(in_session);
  }
  void exchanges(ServerId server, const sim::Message& message) override {
    accounts_.exchanges(server, message);
  }
  void after_pass(const sim::SimulatedServer* server) override;
  void settle(const std::vector<ServerId>& servers) override;
  void end_history() override {
    history_.close();
    accounts_.start_over();
  }

  Task<> run(sim::Clients clients, Servers /*servers*/) override { return clients_.run(clients); }
  void stop() override { clients_.stop(); }
  Task<> finish(Servers servers) override;
  [[nodiscard]] std::string history_lines() const override { return history_.lines(); }
  // Later commands are not judged: a script may go on to restore the cluster.
  [[nodiscard]] std::string verdict() const override;
  [[nodiscard]] std::string describe_command(std::span<const std::byte> command) const override;
  [[nodiscard]] std::string describe_server(ServerId server) const override;

  [[nodiscard]] const std::vector<Logged>& log() const { return history_.log(); }
  [[nodiscard]] const LowestStatuses& statuses() const { return clients_.statuses(); }

 private:
  void add_hosts();
  Task<> run_host(std::string name, const std::function<Task<>()>& main);
  void watch_log(coracle::sim::Host& host, bool is_server);
  // Returns    a state machine that has applied this entry; nullptr if none can be read now.
  [[nodiscard]] const StateMachine* machine_at(LogIndex index) const;
  void check_at_end(const SimulationPlan::FinalCheck& check);
  [[nodiscard]] LogIndex last_command() const;

  Definition service_;  // as its simulated servers get it
  mutable ServiceHistory history_{service_};
  SimulationPlan plan_;
  RunningMachines machines_;
  AccountCheck accounts_{service_.simulates_on_start && !service_.on_start.empty()};
  ServiceClients clients_{service_, plan_, history_, machines_, on_write};
  sim::RaftCluster* cluster_ = nullptr;
};

}  // namespace coracle::raft::service_detail
