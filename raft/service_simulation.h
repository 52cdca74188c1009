// What a service adds to each run of its simulation (docs/guide/simulating-a-service.md).
//
//   outbox.on_simulation([](raft::ServiceSimulation<Outbox>& simulation) {
//     const auto received = std::make_shared<std::set<std::uint64_t>>();
//     simulation.add_host("shop", [received] { return receive(*received); });
//     simulation.check_at_end("each record is delivered", [received](const Outbox& state) {
//       return received->size() == state.added;
//     });
//   });
#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coracle/net/host_port.h>
#include <coracle/net/http_client.h>
#include <coracle/raft/service.h>

namespace coracle::raft::service_detail {

// Mechanism: what a ServiceSimulation has been told.
struct SimulationPlan {
  struct RouteRequests {
    std::function<net::HttpClientRequest(const StateMachine&, Random&)> draw;
    std::function<bool(const net::HttpClientRequest&, const net::HttpResponse&)> is_expected;
  };
  struct FinalCheck {
    std::string rule;
    std::function<bool(const StateMachine&)> holds;
    Duration within;
  };

  Random random{0};
  std::vector<net::HostPort> servers;
  std::vector<net::HostPort> apis;
  std::vector<std::pair<std::string, std::function<Task<>()>>> hosts;
  std::vector<RouteRequests> routes;
  std::vector<FinalCheck> checks;
  net::HttpHeaderList headers;
  std::vector<std::string> subjects;
  std::vector<std::string> tokens;
};

}  // namespace coracle::raft::service_detail

namespace coracle::raft {

// Lives only during the call of Service::on_simulation()'s function. The functions that it is given
// are kept until the run has ended, so let them capture by value.
template <class Data>
class ServiceSimulation {
 public:
  // Adds a machine outside the cluster, which servers find by `name`. `main` is the main task of
  // its process. That process crashes and starts again, and its links are slow or cut, so what
  // `main` has captured stands for its disk. The seed fails if `main` or a route of it throws.
  void add_host(std::string_view name, std::function<Task<>()> main) {
    plan_.hosts.emplace_back(name, std::move(main));
  }

  // Adds a client that sends `net::HttpClientRequest draw(const Data&, Random&)` to any server's
  // API, again and again. The URL is a path, such as `/report?day=3`. The seed fails if the route
  // throws an exception that has no response, or if `is_expected` returns false. Faults cause the
  // statuses 503, 504 and 507, so `is_expected` is not asked about them.
  template <class Draw>
  void random_http_request(
      Draw draw, std::function<bool(const net::HttpClientRequest&, const net::HttpResponse&)>
                     is_expected = {}) {
    plan_.routes.push_back({[draw](const StateMachine& machine, Random& from) {
                              return draw(Service<Data>::state_in(machine), from);
                            },
                            std::move(is_expected)});
  }

  // When all faults are repaired and the clients have stopped, `bool holds(const Data&)` must
  // become true within this time. It sees the latest state.
  template <class Holds>
  void check_at_end(std::string_view rule, Holds holds, Duration within = std::chrono::minutes(2)) {
    plan_.checks.push_back({std::string(rule),
                            [holds](const StateMachine& machine) -> bool {
                              return holds(Service<Data>::state_in(machine));
                            },
                            within});
  }

  // Adds a header to the clients' HTTP requests that lack it, such as a token for your middleware.
  void set_header(std::string_view name, std::string_view value) { plan_.headers.set(name, value); }

  // Gives the clients and the added hosts a certificate with this subject, such as `CN=worker`, so
  // that Program::authorize() is asked. Nothing is encrypted. Otherwise servers run without --tls.
  void call_as(std::string_view subject) {
    plan_.subjects.assign(subject.empty() ? 0 : 1, std::string(subject));
  }
  // Add a caller. Each call by RPC has one of the certificates, and each HTTP request has one of
  // the bearer tokens, which need not be valid. Added hosts, and HTTP, use the first certificate.
  // With tokens alone, all clients use HTTP, and there are no bursts of commands.
  void add_certificate(std::string_view subject) { plan_.subjects.emplace_back(subject); }
  void add_token(std::string_view token) { plan_.tokens.emplace_back(token); }

  // Return     where the servers offer RPC, and HTTP: for an added host that is a client.
  [[nodiscard]] std::vector<net::HostPort> servers() const { return plan_.servers; }
  [[nodiscard]] std::vector<net::HostPort> apis() const { return plan_.apis; }

  // Returns    numbers that depend on the seed, to vary the setup. Tasks use rng().
  [[nodiscard]] Random& random() { return plan_.random; }

  // Mechanism.
  explicit ServiceSimulation(service_detail::SimulationPlan& plan) : plan_(plan) {}
  ServiceSimulation(const ServiceSimulation&) = delete;
  ServiceSimulation& operator=(const ServiceSimulation&) = delete;

 private:
  service_detail::SimulationPlan& plan_;
};

}  // namespace coracle::raft
