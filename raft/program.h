// The program around a state machine: its server, the operator's commands, the demo and the
// simulator. Make one as a Service (service.h); this is the part that is the same for all types.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <coracle/raft/service/typed/method.h>
#include <coracle/runtime/random.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/time.h>

namespace coracle {
class Flags;  // runtime/flags.h
}

namespace coracle::raft::service_detail {
struct SimulationPlan;  // service_simulation.h
}

namespace coracle::net {
struct HttpServerOptions;  // net/http_server.h
class RpcServer;           // net/rpc_server.h
struct RpcServerOptions;   // net/rpc_server.h
}  // namespace coracle::net

namespace coracle::raft {

struct ClientSetup;     // client.h
struct DiskLogOptions;  // disk_options.h
class LocalCluster;     // local_cluster.h
struct Migrations;      // migrations.h
class Node;             // node.h
struct Options;         // options.h
struct ServerSetup;     // service_server.h
class ServiceServer;    // service_server.h
class TimersAndEvents;  // service.h
namespace sim {
class Workload;  // sim/workload.h
}

// Any command or query of a service, as a value.
class ServiceRequest {
 public:
  template <net::fields_detail::Named Request>
  // NOLINTNEXTLINE(google-explicit-constructor): so that one function can return any request
  ServiceRequest(const Request& request) : ServiceRequest(service_detail::Value(request)) {}

  // Mechanism.
  explicit ServiceRequest(service_detail::Value value);
  const service_detail::Type* type;
  SharedBytes packed;
};

// A command or query that has been added. Each function returns it, so that calls can be chained.
class ServiceMethod {
 public:
  explicit ServiceMethod(service_detail::Method& method) : method_(method) {}

  // Says what it does, in `call --help` and in OpenAPI.
  ServiceMethod& describe(std::string_view text);
  // Declares one of its own error codes there, with the arguments of the Refused that it throws.
  ServiceMethod& refuses(std::string_view code, std::string_view when, int status = 409);
  // It is new in this Service::version(), and is refused until all servers have that version.
  //   Requires   a command of a struct or a DatabaseState.
  ServiceMethod& since(std::uint64_t version);
  // Reserves it for the service's own tasks. Clients are refused, also through routes of your own.
  ServiceMethod& internal();

 private:
  service_detail::Method& method_;
};

// The flags of `simulate`, for Program::simulate().
struct SimulationOptions {
  std::uint64_t seed = 1;                    // The first seed.
  std::uint64_t seeds = 1;                   // How many seeds to run.
  Duration time = std::chrono::seconds(60);  // How long to inject faults.
  std::string_view faults = "all";           // `all`, `none`, or a list as for `--faults`.
  double operations = 20;  // The most requests per second, of all clients together.
};

// Describe it completely before you run it. It must outlive its servers and clients.
class Program {
 public:
  // `directory` is the server's data directory, which exists. In the simulator, in
  // `replay`, `backup` and `restore`, and for the demo's load, it is empty: then each call must
  // return a new, empty state machine that shares nothing with any other.
  using MakeMachine = std::function<std::unique_ptr<StateMachine>(const std::string& directory)>;

  Program(Program&& other) noexcept;
  ~Program();

  // ---- Running it ----

  // Parses the command line, and runs `serve`, `call`, `demo`, `simulate` or another command.
  //   Returns    the exit status.
  [[nodiscard]] int main(int argc, char** argv) const;
  // The same without `simulate` and `scenario`. Needs only the library Coracle::program.
  [[nodiscard]] int main_without_simulator(int argc, char** argv) const;

  // Runs one server, as `serve` does; also on a simulated host.
  //   Returns    never.
  //   Throws     as Node::run(); MustNotRun also if an address needs encryption.
  //   Canceled   shuts down gracefully, and throws.
  //   Requires   `setup.id` among the members; valid options.
  [[nodiscard]] Task<> serve(const ServerSetup& setup) const;
  // Name the setup first: GCC 12 would destroy a temporary twice.
  Task<> serve(ServerSetup&& setup) const = delete;

  // Does what `simulate` does, in this process: `EXPECT_EQ(jobs.simulate({.seeds = 20}), "")`.
  //   Returns    the first seed that fails, and why; an empty text if all pass.
  //   Requires   no current loop.
  [[nodiscard]] std::string simulate(const SimulationOptions& options = {}) const;

  // ---- The server ----

  // Calls `extend` when a server starts, before it serves: to add routes, middleware, RPC methods,
  // metrics and tasks.
  void on_start(std::function<void(ServiceServer& server)> extend);
  // Has simulated servers call those functions, too. All servers then share one thread and its
  // variables, so the functions must use Coracle's sockets, files, clocks and random numbers.
  void simulate_on_start();

  // Lets `change` adjust each server's options after the flags, such as the size of commands.
  void configure(std::function<void(Options& options)> change);
  // The same for its log on disk, such as `quick_start`.
  void configure_log(std::function<void(DiskLogOptions& options)> change);
  // The same for the limits of its HTTP API, and those of its RPC clients.
  void configure_api(std::function<void(net::HttpServerOptions& options)> change);
  void configure_rpc(std::function<void(net::RpcServerOptions& options)> change);

  // Sets how long an Idempotency-Key is remembered: one hour by default.
  void keep_idempotency_keys(Duration lifetime);

  // ---- Callers (docs/guide/callers.md) ----
  // The server that gets a request asks these rules, and each must agree. No rule is asked about
  // the service's own tasks, or about a client with the certificate of a server. With any rule, a
  // server needs TLS or ServerSetup::insecure, and only authorize() grants the operator's methods.

  // Decides which methods a client with a certificate or a token may call. `client` is
  // Caller::to_string(), such as `CN=worker`. `method` is the name of a command or query, `events`,
  // the name of any other RPC method (`coracle.take_backup`), or a route of your own (`GET
  // /report`). It is not asked about sessions, status and health checks.
  void authorize(std::function<bool(std::string_view client, std::string_view method)> allows);

  // `bool rule(const Caller&, const Request&)` decides about each such request, whichever way it
  // comes. It may throw Refused.
  //   Requires   a command or query that has been added, and has no rule yet.
  template <class Request, class Rule>
  void permit(Rule rule) {
    set_rule(service_detail::TypeOf<Request>::kType,
             [rule](const Caller& caller, const void* request) -> bool {
               return rule(caller, *static_cast<const Request*>(request));
             });
  }
  // The same for a watch, which gets the events of all keys that begin with `prefix`. Once a
  // query has permit(), watches are denied without this rule.
  void permit_watch(std::function<bool(const Caller& caller, std::string_view prefix)> rule);

  // Lets clients of `--api` send a bearer token in place of a certificate, and refuses those who
  // have neither. `verify(const std::string& token)` returns a
  // std::optional<TokenOwner>, or a Task of that: nothing for an invalid token. It may have
  // `ServiceServer&` or `ServerOf<Data>&` as its first parameter, and calls that server as the
  // service. It runs for each request, and is canceled after 10 s. Then, and if it throws anything
  // but Refused, the client gets 503.
  template <class Verify>
  void accept_tokens(Verify verify);

  // ---- The command line ----

  // Set the first line of `--help`, and the output of `--version`.
  void describe(std::string_view text);
  void describe_version(std::string_view line);

  // Lets `backup` and `restore` accept the data of any state machine, as those of `coracle` do.
  void handle_any_data();

  // Let `add` add flags to `serve`, and commands to the program. They keep their names: a flag of
  // Coracle with the same name is then `--coracle-NAME`, and such a command `coracle-NAME`.
  void add_flags(std::function<void(Flags& serve)> add);
  void add_commands(std::function<void(Flags& program)> add);

  // Adds a command to the console of `demo`. In `usage`, such as `get KEY [DEFAULT]`, words in
  // brackets are optional. The console prints what `act` returns, or throws.
  using DemoAction =
      std::function<Task<std::string>(LocalCluster& cluster, std::vector<std::string> arguments)>;
  void add_demo_command(std::string_view usage, std::string_view about, DemoAction act);

  // Says what a command in the log means, for `log`, `replay` and the web UI. Only a StateMachine
  // with an encoding of its own needs it.
  void describe_commands(std::function<std::string(const SharedBytes& command)> describe);

  // ---- Mechanism ----

  [[nodiscard]] const service_detail::Definition& definition() const { return *definition_; }

  // For the key-value store of `coracle`. The simulator runs its own servers, with these clients.
  void set_workload(std::function<std::unique_ptr<sim::Workload>()> make);
  // `json_of` gives `replay` the result of a command whose method cannot be told from its bytes;
  // nothing if the result is malformed.
  void set_result_json(
      std::function<std::optional<std::string>(const SharedBytes& result)> json_of);

 protected:
  Program(std::string_view name, MakeMachine make);
  Program(std::string_view name, const service_detail::Type& state);
  using OpenDatabase = std::function<std::shared_ptr<DatabaseState>(const std::string& directory)>;
  // `data_in` converts to the Data of the service.
  Program(std::string_view name, OpenDatabase open, void* (*data_in)(DatabaseState&));

  service_detail::Method& add_method(std::string_view name, service_detail::Method::Kind kind,
                                     const service_detail::Type& request,
                                     const service_detail::Type& reply);
  using ClientAction =
      std::function<Task<int>(const service_detail::Definition&, const ClientSetup&)>;
  void add_client_action(std::string_view name, std::string_view about, ClientAction act,
                         std::function<void(Flags&)> add_flags);
  void set_events(const service_detail::Type& type);
  void set_version(std::uint64_t version);
  void set_migrations(Migrations& (*in_state)(void* state));
  void add_migration(std::uint64_t version, std::uint32_t calls_per_part,
                     const service_detail::Type& cursor,
                     decltype(service_detail::Method::migrate) migrate);
  void add_versions_without_migration(std::uint64_t first, std::uint64_t last);
  void set_retired(std::uint64_t version);
  void add_renamed_field(std::string_view old_name, std::string_view new_name);
  void set_runs_on_thread();
  void set_records_callers(bool records);
  void set_state_text(std::function<std::string(const StateMachine&)> describe);
  void set_draw(std::function<ServiceRequest(const StateMachine&, Random&)> draw);
  void add_rule(std::string_view rule,
                std::function<bool(const StateMachine& before, const StateMachine& after,
                                   const TimersAndEvents& effects)>
                    holds);
  void add_preparation(std::function<void(service_detail::SimulationPlan&)> prepare);
  void set_server_type(std::shared_ptr<ServiceServer> (*make)(const service_detail::Definition&,
                                                              Node&, StateMachine&, net::RpcServer&,
                                                              const net::HttpServerOptions&));

 private:
  void set_rule(const service_detail::Type& request,
                decltype(service_detail::Method::permits) rule);
  void set_verify(
      std::function<Task<std::optional<TokenOwner>>(ServiceServer&, const std::string&)> verify);

  std::unique_ptr<service_detail::Definition> definition_;
};

// ---- Mechanism ----

template <class Verify>
void Program::accept_tokens(Verify verify) {
  auto ask = [verify = std::move(verify)]([[maybe_unused]] ServiceServer& server,
                                          const std::string& token) mutable {
    if constexpr (std::is_invocable_v<Verify&, const std::string&>) {
      return verify(token);
    } else {
      return verify(server, token);
    }
  };
  using Owner = std::optional<TokenOwner>;
  set_verify([ask](ServiceServer& server, const std::string& token) mutable -> Task<Owner> {
    if constexpr (std::is_convertible_v<decltype(ask(server, token)), Owner>) {
      co_return ask(server, token);
    } else {
      co_return co_await ask(server, token);
    }
  });
}

}  // namespace coracle::raft
