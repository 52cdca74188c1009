#include <coracle/raft/service/sim/simulated_service.h>

#include <algorithm>
#include <utility>

#include <coracle/raft/disk_options.h>
#include <coracle/raft/node/internals.h>
#include <coracle/raft/rpc_transport.h>
#include <coracle/raft/service/server/run_server.h>
#include <coracle/raft/service/sim/crash_report.h>
#include <coracle/raft/service/sim/no_encryption.h>
#include <coracle/raft/service/sim/report.h>
#include <coracle/raft/service/typed/migration_commands.h>
#include <coracle/raft/service/typed/struct_machine.h>
#include <coracle/raft/sim/random_script_text.h>
#include <coracle/raft/sim/simulated_server.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/duration_text.h>

namespace coracle::raft::service_detail {

using runtime_detail::ScopeGuard;

static_assert(sim::kApiDrain == kApiDrain, "random scripts must wait for a server that stops");

namespace {

using namespace std::chrono_literals;

constexpr Duration kPauseBetweenParts = 500ms;  // of a migration, for commands and faults
using net::sim::Network;

constexpr std::uint16_t kApiPort = 7080;

const NoEncryption kNoEncryption;

}  // namespace

SimulatedService::SimulatedService(const Definition& service) : service_(service) {
  service_.make_machine = [&service](const std::string& /*directory*/) {
    return service.make_machine("");
  };
  service_.configure_log.emplace_back(
      [](DiskLogOptions& log) { log.segment_bytes = sim::kSegmentBytes; });
  if (!service.simulates_on_start) service_.on_start.clear();
  service_.pause_between_parts = kPauseBetweenParts;
  for (Method& method : service_.methods) {
    if (!method.encode) continue;
    method.encode = [this, &method, encode = method.encode](const void* request,
                                                            const Caller& caller) {
      SharedBytes command = encode(request, caller);
      history_.encoded(method, Value(method.request, request).packed(), command);
      return command;
    };
  }
}

SimulatedService::Kind SimulatedService::begin(sim::RaftCluster& cluster) {
  cluster_ = &cluster;
  plan_.random = Random(~cluster.world().seed());  // other numbers than the script's
  for (const auto& [id, address] : cluster.addresses(cluster.ids())) {
    plan_.servers.push_back(address);
    plan_.apis.emplace_back(Network::address_of(cluster.host(id), kApiPort));
    watch_log(cluster.host(id), true);
  }
  for (const auto& prepare : service_.on_simulation) prepare(plan_);
  add_hosts();
  if (!service_.on_start.empty() || !plan_.hosts.empty() || !plan_.subjects.empty() ||
      service_.has_caller_rules())
    history_.expect_own_code();
  Kind kind;
  const std::string failure = mistake_found_by([&]() -> Task<> {
    const Replica replica = co_await Replica::open(service_);
    kind = {replica.machine().state_machine_name(), replica.machine().newest_behaviour()};
  });
  if (!failure.empty()) throw Mistake(failure);
  return kind;
}

// ---- Servers ----

// A script's small snapshots and batches are faults, so they stay. Its timeouts are like flags,
// which configure() may change; but that may count on their defaults.
Options SimulatedService::options_for(const Options& given) const {
  const Options usual;
  Options options = configured(service_, given);
  if (!validate(options).empty()) {
    options = given;
    options.timing = usual.timing;
    options = configured(service_, options);
  }
  if (given.snapshot_log_bytes < usual.snapshot_log_bytes)
    options.snapshot_log_bytes = given.snapshot_log_bytes;
  if (given.replication.batch_bytes < usual.replication.batch_bytes)
    options.replication.batch_bytes = given.replication.batch_bytes;
  options.joins = given.joins;
  options.newest_release = given.newest_release;
  options.keep_release = given.keep_release;
  options.keep_behaviour = given.keep_behaviour;
  return options;
}

// Faults end a server, too: before it is assembled, or through its node.
Task<> SimulatedService::run_server(sim::SimulatedServer& server, Options options) {
  const ServerSetup setup{
      .id = server.id,
      .members = server.members,
      .listen = cluster_->uses_dns() ? std::nullopt : std::optional(server.address()),
      .api = server.address().with_port(kApiPort),
      .data = server.directory,
      .options = options,
      .encryption = plan_.subjects.empty() ? nullptr : &kNoEncryption,
      .insecure = true,
      .auto_join = options.joins ? server.auto_join : std::nullopt};
  sim::WireTap* wire = nullptr;
  bool is_to_blame = false;
  const ScopeGuard at_end([&] { accounts_.watch(server, nullptr); });
  ServerHooks hooks;
  hooks.wrap_transport = [&](Transport& transport) {
    auto tap = server.wire_tap_on(transport);
    wire = tap.get();
    return tap;
  };
  hooks.wrap_machine = [&](StateMachine& own) {
    return std::make_unique<sim::SimulatedMachine>(
        server, std::make_unique<RecordedMachine>(own, history_, machines_, server.id));
  };
  hooks.events = [&, tell = server.events()](const Event& event) {
    accounts_.happened(server.id, event);
    tell(event);
  };
  hooks.timeouts = server.timeout_source();
  hooks.assembled = [&](ServiceServer& whole, const ServerObserver& observer) {
    accounts_.watch(server, &observer);
    whole.api().on_response(ServiceClients::seal);
    is_to_blame = true;
  };
  hooks.run_node = [&](Node& node) -> Task<> {
    try {
      co_await server.run(node, *wire, nullptr);
    } catch (const std::exception&) {
      is_to_blame = false;
      throw;
    }
  };
  try {
    co_await service_detail::run_server(service_, setup, hooks);
  } catch (const Canceled&) {
    throw;
  } catch (...) {
    if (is_to_blame) {
      history_.note("on_start() or a task of it has ended server " + server.host.name() +
                    ": it has thrown " + quote(describe_exception(std::current_exception())));
    }
    throw;
  }
}

// Servers survive the exceptions of their handlers, whatever the protocol, and only log them.
void SimulatedService::watch_log(coracle::sim::Host& host, bool is_server) {
  host.options().log_sink = [this, &host, is_server](std::string_view line) {
    if (!is_server && !history_.is_open()) return;
    for (const std::string_view event :
         {" http_failed ", " rpc_method_threw ", " handler_threw "}) {
      const std::size_t found = line.find(event);
      if (found == line.npos) continue;
      std::string_view facts = line.substr(found + event.size());
      if (facts.starts_with("peer=")) facts.remove_prefix(facts.find(' ') + 1);
      history_.note(fmt::format("a {} of {} {} has thrown an unexpected exception: {}",
                                event == " http_failed " ? "route" : "handler",
                                is_server ? "server" : "the host", host.name(),
                                facts.substr(0, facts.rfind(" count="))));
    }
  };
}

void SimulatedService::after_pass(const sim::SimulatedServer* server) {
  history_.let_model_follow();
  if (history_.has_mistake()) throw Mistake("the service has made a mistake");
  if (server != nullptr && server->node != nullptr)
    history_.look_at(NodeInternals::of(*server->node).log());
  if (server != nullptr) accounts_.after_pass(server->id);
  CrashReport::made_progress();
}

// ---- The world outside ----

void SimulatedService::add_hosts() {
  for (const auto& [name, main] : plan_.hosts) {
    coracle::sim::Host& host = cluster_->world().add_host("outside-" + name);
    cluster_->network().set_addresses(name, {Network::address_of(host, 0)});
    cluster_->outside().add(host);
    watch_log(host, false);
    host.start(&SimulatedService::run_host, this, name, std::cref(main));
  }
  // A script has a watcher and an operator of its own, whom no rule may refuse.
  if (plan_.subjects.empty() && !service_.has_caller_rules()) return;
  cluster_->network().set_certificates([this](const net::Address& peer) -> net::sim::Certificate {
    for (const auto& host : cluster_->world().hosts()) {
      if (Network::address_of(*host, peer.port()) != peer) continue;
      const bool is_outside = host->name().starts_with("outside-");
      if (!is_outside && host->name() != "clients") break;
      if (plan_.subjects.empty()) return {};
      return {.subject = is_outside ? plan_.subjects.front() : clients_.take_subject(peer.port())};
    }
    return {.subject = "CN=member", .name = std::string(RpcTransportOptions().member_name)};
  });
}

// After the verdict, a restore may lose what the host has seen.
Task<> SimulatedService::run_host(std::string name, const std::function<Task<>()>& main) {
  try {
    co_await main();
  } catch (const std::exception& thrown) {
    if (history_.is_open())
      history_.note("the host " + name + " has thrown " + quote(thrown.what()));
  }
}

// ---- The end ----

LogIndex SimulatedService::last_command() const {
  return log().empty() ? 0 : log().back().at.index;
}

const StateMachine* SimulatedService::machine_at(LogIndex index) const {
  for (const auto& [id, machine] : machines_) {
    if (machine->idle() != nullptr && cluster_->is_up(id) &&
        NodeInternals::of(cluster_->node(id)).applied_index() >= index)
      return machine->idle();
  }
  return nullptr;
}

void SimulatedService::settle(const std::vector<ServerId>& servers) {
  if (!history_.is_open()) return;
  const LogIndex last = last_command();
  for (const ServerId id : servers) {
    const auto has_all = [&] {
      return cluster_->is_up(id) && NodeInternals::of(cluster_->node(id)).applied_index() >= last;
    };
    if (!cluster_->run_until(has_all, cluster_->stretched(15s)))
      throw std::runtime_error(
          fmt::format("server {} has not applied entry {}", cluster_->name(id), last));
  }
  if (service_.migrations_in != nullptr && !servers.empty()) {
    const std::uint64_t version = cluster_->node(servers.front()).service_version();
    // From now on, a migration in small parts gets as many calls as one in the usual parts.
    if (const Method* const migration = service_.find(name_of_migration(version)))
      service_.pause_between_parts =
          std::min(kPauseBetweenParts, migration->calls_per_part * kPauseBetweenParts / 1000);
    const auto has_finished = [version](const StateMachine& machine) {
      const std::uint64_t next =
          static_cast<const StructMachine&>(machine).migration_status().value().next;
      return next == 0 || next > version;
    };
    check_at_end({"each migration finishes", has_finished, 1min});
  }
  for (const SimulationPlan::FinalCheck& check : plan_.checks) check_at_end(check);
}

void SimulatedService::check_at_end(const SimulationPlan::FinalCheck& check) {
  const std::string name = "the check " + quote(check.rule);
  const TimePoint end = deadline_after(cluster_->now(), check.within);
  for (;; cluster_->run_for(100ms)) {
    const StateMachine* machine = nullptr;
    const auto can_read = [&] { return (machine = machine_at(last_command())) != nullptr; };
    if (!cluster_->run_until(can_read, cluster_->stretched(15s)))
      throw std::runtime_error("no server has applied all commands");
    const CrashReport::Activity activity(name, CrashReport::kAllCommands);
    try {
      if (check.holds(*machine)) return;
    } catch (const std::exception& thrown) {
      return history_.note(name + " has thrown " + quote(thrown.what()));
    }
    if (cluster_->now() < end) continue;
    return history_.note(
        name + " still fails " + print_duration(check.within) +
        " after the clients have stopped\n  the state: " + summary_of(service_, *machine));
  }
}

Task<> SimulatedService::finish(Servers servers) {
  std::vector<net::HostPort> apis;
  for (const auto& [id, address] : servers) apis.push_back(plan_.apis[id - 1]);
  return clients_.finish(std::move(apis));
}

std::string SimulatedService::verdict() const {
  const std::string mistake = cluster_ == nullptr ? "" : history_.verdict();
  return mistake.empty() ? "" : std::string(kMistakeMark) + mistake;
}

std::string SimulatedService::describe_command(std::span<const std::byte> command) const {
  return history_.describe(command);
}

std::string SimulatedService::describe_server(ServerId server) const {
  const StateMachine* const machine = machines_.at(server)->idle();
  const std::string text = machine == nullptr ? "" : summary_of(service_, *machine);
  return text.empty() ? "..." : text;
}

}  // namespace coracle::raft::service_detail
