#include <coracle/raft/sim/cluster.h>

#include <algorithm>
#include <csignal>
#include <utility>

#include <coracle/raft/log/version_rules.h>
#include <coracle/raft/node/internals.h>
#include <coracle/raft/policy/election_timer.h>
#include <coracle/raft/sim/invariants.h>
#include <coracle/raft/sim/simulated_server.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/core/loop.h>
#include <coracle/runtime/sim/sim_process.h>

namespace coracle::raft::sim {

using runtime_detail::CurrentLoop;

namespace {

// Returns    whether nothing was done, according to an answer.
bool is_refusal(ClientAnswer::Kind kind) {
  return kind == ClientAnswer::Kind::not_leader || kind == ClientAnswer::Kind::disk_full ||
         kind == ClientAnswer::Kind::refused;
}

std::string host_name_of(ServerId server) { return "server" + std::to_string(server) + ".example"; }

}  // namespace

RaftCluster::RaftCluster(const ClusterSetup& setup)
    : world_(setup.seed),
      workload_(setup.workload),
      service_(setup.service),
      kind_{.name = std::string(kMapName)},
      is_upgrade_(setup.release.number < kNewestRelease),
      uses_dns_(setup.uses_dns),
      port_(kPort) {
  CORACLE_CHECK(setup.servers > 0, "a cluster must have at least one server");
  CORACLE_CHECK(validate(setup.options).empty(), "options must be valid");
  for (ServerId id = 1; id <= setup.servers; ++id) {
    const std::string name =
        id <= setup.names.size() ? setup.names[id - 1] : "s" + std::to_string(id);
    servers_.push_back(std::make_unique<SimulatedServer>(*this, id, world_.add_host(name)));
    ids_.push_back(id);
    if (uses_dns_) network_.set_addresses(host_name_of(id), {servers_.back()->address()});
  }
  if (service_ != nullptr) kind_ = service_->begin(*this);
  const std::vector<ServerId>& bootstrap_members = setup.members.empty() ? ids_ : setup.members;
  for (const auto& server : servers_) {
    server->options = setup.options;
    server->state_machine = kind_.name;
    if (setup.release.number > 0 || service_ != nullptr) {
      Release binary = setup.release;
      binary.number = std::max(binary.number, kOldestPeerRelease);
      set_program(server->id, binary, setup.release.number);
    }
    set_members(server->id, bootstrap_members);
    if (std::ranges::count(bootstrap_members, server->id) == 0) let_join(server->id);
  }
  if (!setup.is_new) {
    founded_.cluster = 1;
    founded_.release = setup.release;
    if (service_ != nullptr) founded_.release = {.behaviour = behaviour_for(1)};
    if (names_state_machine(founded_.release)) founded_.state_machine = kind_.name;
    // That of a ScriptedMachine, whatever it wraps.
    if (records_kind(founded_.release)) founded_.state_machine_kind = StateMachineKind::custom;
    for (const auto& [id, address] : servers_.front()->members) {
      founded_.members.push_back({.id = id,
                                  .directory = id,
                                  .address = address.to_string(),
                                  .votes = std::ranges::count(setup.learners, id) == 0});
    }
  }
  if (!setup.is_new && bootstrap_members.size() == 1)
    set_members(bootstrap_members.front(), ids_);  // it may grow
  if (setup.fail_disk_operation > 0) disk(1).fail({.nth = setup.fail_disk_operation});
  if (setup.check_invariants) invariants_ = std::make_unique<Invariants>();
  world_.after_pass([this](coracle::sim::SimProcess& process) { after_pass(process.host()); });
}

// Nodes report events while their processes are torn down, so seats and observers must live longer.
RaftCluster::~RaftCluster() {
  observer_ = nullptr;  // nothing that happens now is part of the run
  for (const auto& server : servers_) server->host.end_all();
}

SimulatedServer& RaftCluster::simulated(ServerId server) const {
  CORACLE_CHECK(server > 0 && server <= servers_.size(), "the server must belong to the cluster");
  return *servers_[server - 1];
}

// ---- Before a server starts ----

void RaftCluster::set_options(ServerId server, const Options& options) {
  CORACLE_CHECK(validate(options).empty(), "options must be valid");
  Options& own = simulated(server).options;
  const Options before = std::exchange(own, options);
  own.newest_release = before.newest_release;
  own.keep_release = before.keep_release;
}

// Services have never run on earlier cluster versions: their upgrades are those of their own rules.
void RaftCluster::set_program(ServerId server, const Release& newest, std::uint64_t keeps) {
  SimulatedServer& at = simulated(server);
  at.options.newest_release = service_ == nullptr ? newest.number : kNewestRelease;
  at.options.keep_release = service_ == nullptr ? keeps : kNewestRelease;
  at.newest_behaviour = behaviour_for(newest.behaviour);
  // The script expects that this binary is too old for the data, also if there is only one version.
  if (service_ != nullptr && is_upgrade_ && is_restored_ && newest.behaviour < 2)
    --at.options.newest_release;
}

std::uint64_t RaftCluster::behaviour_for(std::uint64_t scripted) const {
  if (service_ == nullptr) return scripted;
  const bool is_previous = is_upgrade_ && scripted < 2 && kind_.newest_behaviour > 1;
  return kind_.newest_behaviour - (is_previous ? 1 : 0);
}

Duration RaftCluster::stretched(Duration limit) const {
  if (service_ == nullptr) return limit;
  const Options& given = servers_.front()->options;
  const Duration own = service_->options_for(given).timing.timeout_max;
  const auto factor = (own - Duration(1)) / given.timing.timeout_max + 1;
  return limit < Duration::max() / factor ? limit * factor : Duration::max();
}

void RaftCluster::set_state_machine(ServerId server, std::string name) {
  simulated(server).state_machine = std::move(name);
}

void RaftCluster::set_priority(ServerId server, std::uint32_t priority) {
  simulated(server).options.priority = priority;
}

void RaftCluster::set_timing(ServerId server, const Timing& timing) {
  simulated(server).options.timing = timing;
}

void RaftCluster::set_members(ServerId server, const std::vector<ServerId>& members) {
  simulated(server).members = addresses(members);
}

std::map<ServerId, net::HostPort> RaftCluster::addresses(
    const std::vector<ServerId>& servers) const {
  std::map<ServerId, net::HostPort> found;
  for (const ServerId id : servers) {
    found.emplace(id, uses_dns_ ? net::HostPort(host_name_of(id), port_) : simulated(id).address());
  }
  return found;
}

void RaftCluster::let_join(ServerId server) {
  simulated(server).options.joins = true;
  simulated(server).auto_join.reset();
  std::vector<ServerId> known = ids_;  // it is enough that one of them is a member
  set_members(server, known);
}

void RaftCluster::let_auto_join(ServerId server, JoinAs role) {
  let_join(server);
  simulated(server).auto_join = role;
}

void RaftCluster::set_log(ServerId server, std::vector<Term> terms) {
  SimulatedServer& at = simulated(server);
  CORACLE_CHECK(!at.started, "a log must be set before the server's first start");
  const Term last = terms.empty() ? 0 : terms.back();
  at.given_log = std::move(terms);
  const Term given = at.given_hard_state.value_or(HardState()).term;
  if (given < last) at.given_hard_state = {.term = last, .vote = kNobody};
}

void RaftCluster::set_hard_state(ServerId server, const HardState& hard_state) {
  SimulatedServer& at = simulated(server);
  CORACLE_CHECK(!at.started, "a hard state must be set before the server's first start");
  at.given_hard_state = hard_state;
}

void RaftCluster::add_timeouts(ServerId server, const std::vector<Duration>& timeouts) {
  SimulatedServer& at = simulated(server);
  at.timeouts.insert(at.timeouts.end(), timeouts.begin(), timeouts.end());
}

void RaftCluster::start(ServerId server) {
  SimulatedServer& at = simulated(server);
  if (!at.started) {
    started_by_hand_ = true;
    at.start();
  } else if (!at.host.running()) {
    at.host.restart();
  }
}

void RaftCluster::start_all() {
  started_ = true;
  for (const auto& server : servers_) {
    if (!server->started) server->start();
  }
}

void RaftCluster::start_unless_by_hand() {
  if (!started_by_hand_ && !started_) start_all();
}

// ---- Time ----

void RaftCluster::run_for(Duration span) {
  start_unless_by_hand();
  world_.run_for(span);
}

bool RaftCluster::run_until(const std::function<bool()>& holds, Duration limit) {
  start_unless_by_hand();
  return world_.run_until(holds, limit);
}

ServerId RaftCluster::run_until_leader(Duration limit) {
  return run_until([this] { return majority_agrees(); }, limit) ? leader() : kNobody;
}

bool RaftCluster::elect(ServerId server, Duration limit) {
  start_unless_by_hand();
  const TimePoint end = deadline_after(now(), limit);
  const auto leads = [this, server] {
    if (!is_up(server) || state(server).role() != Role::leader) return false;
    return std::ranges::all_of(ids_, [&](ServerId id) {
      const bool can_follow = is_up(id) && state(server).is_peer(id) && !host(id).paused() &&
                              id != server && !network_.is_cut(host(server), host(id)) &&
                              !network_.is_cut(host(id), host(server));
      return !can_follow || state(id).leader() == server;
    });
  };
  while (!leads() && now() < end) {
    if (!is_up(server)) {
      world_.run_for(std::chrono::milliseconds(1));
      continue;
    }
    const ServerId current = state(server).leader();
    const Timing& timing = state(server).options().timing;
    if (current != kNobody && current != server) {
      ask_to_take_over(current, server);
    } else if (state(server).role() != Role::leader) {
      const View seen = simulated(server).view();
      const Duration ahead = state(server).timer().deadline() - seen.now;
      if (ahead > Duration::zero()) host(server).jump_clock(ahead);
    }
    static_cast<void>(world_.run_until(leads, timing.timeout_min));
  }
  return leads();
}

// ---- Faults ----

void RaftCluster::crash_process(ServerId server) { host(server).crash(); }

void RaftCluster::crash_machine(ServerId server) { host(server).crash_machine(); }

void RaftCluster::stop(ServerId server) {
  simulated(server).was_told_to_stop = true;
  host(server).signal(SIGTERM);
}

void RaftCluster::restart(ServerId server) { host(server).restart(); }

void RaftCluster::pause(ServerId server) { host(server).pause(); }

void RaftCluster::resume(ServerId server) { host(server).resume(); }

void RaftCluster::crash_at(ServerId server, EventKind event, bool machine,
                           std::uint64_t operations) {
  SimulatedServer& at = simulated(server);
  at.crashes_at = event;
  at.crashes_after = operations;
  at.crashes_machine = machine;
}

void RaftCluster::spare(ServerId server) {
  simulated(server).crashes_at.reset();
  disk(server).observe({});
}

void RaftCluster::crash_at_disk_operation(ServerId server, std::uint64_t nth, bool machine) {
  coracle::sim::Host& crashes = host(server);
  crashes.disk().observe([&crashes, nth, machine](std::uint64_t begun, const FileCall&) {
    if (begun != nth) return;
    machine ? crashes.crash_machine() : crashes.crash();
  });
}

void RaftCluster::apply_wrongly(ServerId server) { simulated(server).applies_wrongly = true; }

void RaftCluster::slow_down_apply(ServerId server, Duration delay) {
  simulated(server).apply_delay = delay;
}

std::string RaftCluster::newest_snapshot(ServerId server) const {
  const std::string folder = simulated(server).directory + "/snapshots/";
  std::vector<std::string> names = disk(server).list(simulated(server).directory + "/snapshots");
  std::erase_if(names, [](const std::string& name) { return !name.ends_with(".snapshot"); });
  return names.empty() ? "" : folder + names.back();
}

void RaftCluster::partition(const std::vector<std::set<ServerId>>& sides) {
  for (auto side = sides.begin(); side != sides.end(); ++side) {
    for (auto other = std::next(side); other != sides.end(); ++other) {
      for (const ServerId one : *side) {
        for (const ServerId two : *other) network_.partition({&host(one)}, {&host(two)});
      }
    }
  }
}

void RaftCluster::isolate(ServerId server) {
  for (const ServerId other : ids_) {
    if (other != server) network_.partition({&host(server)}, {&host(other)});
  }
}

void RaftCluster::cut(ServerId from, ServerId to) { network_.cut(host(from), host(to)); }

void RaftCluster::mend(ServerId from, ServerId to) { network_.mend(host(from), host(to)); }

void RaftCluster::reject(ServerId from, ServerId to) {
  network_.reject(host(from), host(to));
  for (const auto& [one, other] : {std::pair(from, to), std::pair(to, from)}) {
    if (simulated(one).lost_connection_to == other) simulated(one).lost_by_firewall = true;
  }
}

void RaftCluster::heal() {
  network_.heal();
  message_faults_.deliver_all();
}

void RaftCluster::renumber(ServerId server) {
  CORACLE_CHECK(uses_dns_, "a server must have a name to get a new address");
  const net::Address address = network_.renumber(host(server));
  simulated(server).new_address = address;
  simulated(server).renumbered_at = now();
  network_.set_addresses(host_name_of(server), {address});
}

void RaftCluster::repair() {
  heal();
  outside_.restart();
  for (const ServerId id : ids_) {
    outside_.mend(host(id));
    network_.set_lookups(host(id), net::sim::Lookups::answered);
    host(id).set_clock_rate(coracle::sim::HostClock::kTrueRate);
    disk(id).heal();
    slow_down_apply(id, {});
    spare(id);
    resume(id);
    if (!simulated(id).options.joins) set_members(id, ids_);
    for (const ServerId other : ids_) {
      if (other != id) network_.link_one_way(host(id), host(other), {});
    }
  }
}

void RaftCluster::post(ServerId to, AnyRequest request) {
  CORACLE_CHECK(is_up(to), "a server must be up to receive a message");
  coracle::sim::SimProcess& process = *host(to).process();
  {
    const CurrentLoop current(process.loop());
    simulated(to).tap->post(std::move(request));
  }
  process.look();
}

bool RaftCluster::ask(ServerId server, ClientRequest request, LocalClientPort::Answered answered) {
  if (!is_up(server) || host(server).paused()) return false;
  auto* const command = std::get_if<AskedCommand>(&request);
  if (command != nullptr) command->is_random = service_ != nullptr;
  if (observer_ != nullptr) {
    observer_->asked(server, request);
    answered = [this, server, request, answered](const ClientAnswer& answer) {
      if (observer_ != nullptr) observer_->answered(server, request, answer);
      answered(answer);
    };
  }
  if (command != nullptr && !command->is_random && invariants_ != nullptr) {
    const SharedBytes bytes = encode(command->command);
    invariants_->asked(bytes);
    if (!command->session) {
      answered = [this, bytes, answered](const ClientAnswer& answer) {
        if (is_refusal(answer.kind)) invariants_->refused(bytes);
        answered(answer);
      };
    }
  }
  if (const auto* read = std::get_if<AskedRead>(&request); read != nullptr && read->local) {
    answered = [this, server, bounds = *read->local, answered](const ClientAnswer& answer) {
      check_local_read(server, bounds, answer);
      answered(answer);
    };
  }
  coracle::sim::SimProcess& process = *host(server).process();
  {
    const CurrentLoop current(process.loop());
    simulated(server).port->ask(std::move(request), std::move(answered));
  }
  process.look();
  return true;
}

// Its request id is so high that a reply to a real request cannot be mistaken for a reply to it.
RequestHeader RaftCluster::header(ServerId from, ServerId to) {
  constexpr RequestId kForged = RequestId{1} << 40U;
  Incarnation sender = simulated(from).identity.incarnation;
  if (sender.start == 0) sender = {.directory = from, .start = 1};  // it has not run yet
  return {.cluster = state(to).identity().cluster,
          .from = from,
          .to = to,
          .incarnation = sender,
          .request = kForged};
}

void RaftCluster::ask_to_take_over(ServerId from, ServerId to) {
  TimeoutNow request;
  request.header = header(from, to);
  request.term = state(to).term();
  post(to, request);
}

// ---- Observing ----

const std::string& RaftCluster::name(ServerId server) const { return host(server).name(); }

coracle::sim::Host& RaftCluster::host(ServerId server) const { return simulated(server).host; }

bool RaftCluster::is_up(ServerId server) const { return simulated(server).node != nullptr; }

const Node& RaftCluster::node(ServerId server) const {
  CORACLE_CHECK(is_up(server), "the server must be up");
  return *simulated(server).node;
}

const State& RaftCluster::state(ServerId server) const {
  return NodeInternals::of(node(server)).state();
}

const ReplicatedMap& RaftCluster::map(ServerId server) const {
  CORACLE_CHECK(simulated(server).map != nullptr, "the server must be up, and run the store");
  return *simulated(server).map;
}

const DrawnTimeouts& RaftCluster::drawn_timeouts(ServerId server) const {
  return simulated(server).drawn;
}

HardState RaftCluster::durable(ServerId server) const { return simulated(server).disk.read(); }

ServerId RaftCluster::leader() const {
  ServerId found = kNobody;
  for (const ServerId id : ids_) {
    if (!is_up(id) || state(id).role() != Role::leader) continue;
    if (found == kNobody || state(id).term() > state(found).term()) found = id;
  }
  return found;
}

bool RaftCluster::majority_agrees() const {
  const ServerId leads = leader();
  if (leads == kNobody) return false;
  const auto followers = std::ranges::count_if(ids_, [&](ServerId id) {
    return is_up(id) && state(id).leader() == leads && state(id).term() == state(leads).term();
  });
  return static_cast<std::size_t>(followers) > ids_.size() / 2;
}

ServerId RaftCluster::agreed_leader(const std::vector<ServerId>& among) const {
  if (among.empty() || !is_up(among.front())) return kNobody;
  const ServerId leads = state(among.front()).leader();
  if (leads == kNobody || std::ranges::count(among, leads) == 0 || !is_up(leads)) return kNobody;
  const bool all_follow = std::ranges::all_of(among, [&](ServerId id) {
    return is_up(id) && state(id).leader() == leads && state(id).term() == state(leads).term();
  });
  return all_follow && state(leads).role() == Role::leader ? leads : kNobody;
}

Term RaftCluster::highest_term() const {
  Term highest = 0;
  for (const ServerId id : ids_) {
    if (is_up(id)) highest = std::max(highest, state(id).term());
  }
  return highest;
}

std::size_t RaftCluster::count(EventKind kind, TimePoint since) const {
  return static_cast<std::size_t>(std::ranges::count_if(events_, [&](const EventRecord& happened) {
    return happened.event.kind == kind && happened.when >= since;
  }));
}

bool RaftCluster::met_fault() const {
  return std::ranges::any_of(ids_, [this](ServerId id) { return disk(id).met_fault(); });
}

}  // namespace coracle::raft::sim
