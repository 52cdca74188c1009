// The clients of a simulated service. They use its RPC methods and its HTTP API, as real clients
// do.
#pragma once

#include <list>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <coracle/net/http_request.h>
#include <coracle/raft/client.h>
#include <coracle/raft/service/sim/event_follower.h>
#include <coracle/raft/service/sim/recorded_machine.h>
#include <coracle/raft/service_simulation.h>
#include <coracle/raft/sim/hosted_service.h>

namespace coracle::raft::service_detail {

// For each kind of HTTP request, the lowest status that it has got.
using LowestStatuses = std::map<std::string, int>;
inline constexpr int kNoAnswer = 999;
void add_status(LowestStatuses& statuses, const std::string& kind, int status);

class ServiceClients {
 public:
  using OnWrite = decltype(sim::Workload::on_write);

  //   Borrows    everything for its lifetime.
  ServiceClients(const Definition& service, const SimulationPlan& plan, ServiceHistory& history,
                 const RunningMachines& machines, const OnWrite& on_write)
      : service_(service),
        plan_(plan),
        history_(history),
        machines_(machines),
        on_write_(on_write) {}

  // As in Workload and HostedService.
  [[nodiscard]] Task<> run(sim::Clients clients);
  void stop() { stopped_ = true; }
  [[nodiscard]] Task<std::optional<SharedBytes>> random_command(bool in_session);
  // Has the followers of events read what they lack, from these addresses.
  [[nodiscard]] Task<> finish(std::vector<net::HostPort> apis);
  [[nodiscard]] const LowestStatuses& statuses() const { return statuses_; }
  // Returns    the subject of the certificate that the new connection from this port has.
  [[nodiscard]] std::string take_subject(std::uint16_t port);

  // Lets clients tell a response that the service's middleware has changed, which they cannot
  // judge; and tells them who they are.
  static void seal(const net::HttpRequest& request, net::HttpResponse& response);

 private:
  struct Answer {
    std::string reply;
    std::optional<LogIndex> read{};
  };
  using ClientsByCaller = std::map<std::string, Client>;

  // ---- service_clients.cc ----
  Task<> run_client(std::size_t number, Duration pause);
  Task<> operate_until_stopped(ClientsByCaller& rpc, net::HttpClient* http, Duration pause);
  // Returns    an empty text if there are none.
  [[nodiscard]] static std::string any_of(const std::vector<std::string>& texts);
  [[nodiscard]] bool has_only_tokens() const {
    return !plan_.tokens.empty() && plan_.subjects.empty();
  }
  Task<> rest(Duration mean) const;
  // Calls `use` with the state of some server; with an empty state if none can be read now.
  Task<> with_state(std::string name, const std::function<void(const StateMachine&)>& use);
  Task<std::optional<Operation>> draw();
  Task<> operate(ClientsByCaller& rpc, net::HttpClient* http, Operation operation);
  Task<std::optional<Answer>> call_by_rpc(Client& client, std::size_t number);
  [[nodiscard]] Answer refused(const Operation& operation, const Refused& refusal);
  void note_limit(const Method& method, std::string_view error, bool is_command_too_large);

  // ---- http_clients.cc ----
  [[nodiscard]] static net::HttpClientOptions http_options();
  // Returns    nothing for a request that JSON would change, such as a text that is not UTF-8.
  [[nodiscard]] static std::optional<std::string> json_of(const Operation& operation);
  [[nodiscard]] net::HttpClientRequest addressed(const net::HttpClientRequest& request,
                                                 const net::HostPort& api,
                                                 const std::string& token) const;
  [[nodiscard]] const net::HostPort& any_api() const;
  Task<std::optional<Answer>> call_by_http(net::HttpClient& client, std::size_t number,
                                           std::string json);
  Task<> use_routes(const SimulationPlan::RouteRequests& routes, Duration pause);
  Task<> follow_events(bool has_prefix);

  const Definition& service_;
  const SimulationPlan& plan_;
  ServiceHistory& history_;
  const RunningMachines& machines_;
  const OnWrite& on_write_;
  std::vector<Operation> keyed_;                                // that have been sent
  std::list<std::pair<EventFollower, std::string>> followers_;  // with their tokens
  std::map<std::uint16_t, std::string> subjects_;               // by port
  LowestStatuses statuses_;
  bool stopped_ = false;
};

}  // namespace coracle::raft::service_detail
