// What RaftCluster does when a server has run, or reports something: it tells the trace, the
// observer and the invariants.
#include <algorithm>
#include <chrono>
#include <utility>

#include <coracle/raft/sim/cluster.h>
#include <coracle/raft/sim/invariants.h>
#include <coracle/raft/sim/simulated_server.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/core/loop.h>
#include <coracle/runtime/sim/sim_process.h>

namespace coracle::raft::sim {
namespace {

std::int64_t fact(std::uint64_t number) { return static_cast<std::int64_t>(number); }

}  // namespace

void RaftCluster::node_started(SimulatedServer& server) {
  server.disk.read_again();
  server.committed = server.state().commit_index();
  server.applied = 0;
  if (invariants_ != nullptr) invariants_->started(server.view());
}

void RaftCluster::node_ended(const SimulatedServer& server) const {
  if (observer_ != nullptr) observer_->changed(server.id);
}

void RaftCluster::after_pass(const coracle::sim::Host& host) {
  const bool is_server = host.number() <= servers_.size();
  if (service_ != nullptr) service_->after_pass(is_server ? &simulated(host.number()) : nullptr);
  if (!is_server) return;
  SimulatedServer& server = *servers_[host.number() - 1];
  if (server.node == nullptr) return;
  tell_commit(server);
  if (observer_ != nullptr) observer_->changed(server.id);
  if (invariants_ == nullptr) return;
  const runtime_detail::CurrentLoop current(
      host.process()->loop());  // so that a failed check names the process
  invariants_->observe(server.view());
  if (invariants_->local_reads().is_first_to_commit(server.view())) {
    for (const auto& each : servers_) {
      if (each->node != nullptr)
        invariants_->local_reads().committed_at(each->id, each->view().now);
    }
  }
  const LogIndex applied = server.state().applied_index();
  const bool is_news = std::exchange(server.applied, applied) != applied;
  if (is_news && server.machine_index <= applied && server.state().has_configuration()) {
    invariants_->has_applied(applied, server.content());
  }
}

void RaftCluster::node_tells(SimulatedServer& server, const Event& event) {
  server.host.trace(to_string(event.kind), {{"role", to_string(event.role)},
                                            {"term", fact(event.own_term)},
                                            {"peer", fact(event.peer)},
                                            {"peer_term", fact(event.term)},
                                            {"count", fact(event.count)},
                                            {"refusal", to_string(event.refusal)},
                                            {"reason", to_string(event.reason)},
                                            {"fault", to_string(event.fault)}});
  events_.push_back({now(), server.id, event});
  if (event.kind == EventKind::founded_cluster && invariants_ != nullptr) check_addresses(server);
  if (event.kind == EventKind::founded_cluster && is_restored_) {
    is_restored_ = false;
    if (invariants_ != nullptr) invariants_->founded_after(event.position.index);
  }
  if (event.kind == EventKind::joined_cluster && server.options.joins) {
    server.forgot = false;  // it is a new member, and may take part
    server.disk.is_new_member();
    if (invariants_ != nullptr) invariants_->joined(server.id);
  }
  if (observer_ != nullptr) observer_->event(events_.back());
  if (server.node != nullptr && invariants_ != nullptr) invariants_->event(server.view(), event);
  if (event.kind == EventKind::lost_leader && invariants_ != nullptr) check_is_gone(server, event);
  if (event.kind == EventKind::lost_machine && invariants_ != nullptr)
    check_is_unreachable(server, event.peer);
  const bool is_alarm =
      event.kind == EventKind::results_differ || event.kind == EventKind::states_differ;
  CORACLE_CHECK(!is_alarm || invariants_ == nullptr || service_ != nullptr,
                "replicas of the store must never seem to differ (R16)");
  if (server.crashes_at != event.kind) return;
  server.crashes_at.reset();
  if (server.crashes_after > 0) {
    return crash_at_disk_operation(server.id, server.crashes_after, server.crashes_machine);
  }
  server.crashes_machine ? server.host.crash_machine() : server.host.crash();
}

// Clients are sent there. A cluster of one is bootstrapped before its node can be looked at.
void RaftCluster::check_addresses(const SimulatedServer& server) const {
  if (server.node == nullptr) return;
  for (const Member& member : server.state().members().members) {
    CORACLE_CHECK(member.address == addresses({member.id}).at(member.id).to_string(),
                  "a new cluster must record the addresses of its own members (M13)");
  }
}

// Only a firewall that refuses connections on its behalf can make a living leader look dead, and a
// refusal may arrive when the firewall is gone again. (H2, H3) A leader whose transport has ended
// counts as dead, even while its process waits for a disk.
void RaftCluster::check_is_gone(const SimulatedServer& server, const Event& lost) const {
  const bool leads = is_up(lost.peer) && state(lost.peer).role() == Role::leader &&
                     state(lost.peer).term() == lost.own_term &&
                     !simulated(lost.peer).tap->has_ended();
  CORACLE_CHECK(!leads || server.lost_by_firewall || is_rejected(server.id, lost.peer),
                "a server must not give up a leader whose process lives (H2)");
  CORACLE_CHECK(!leads || server.lost_connection_to == lost.peer,
                "a refused connection must not count while the leader is heard (H3)");
}

// Whatever has happened to a process, be it the leader's or this server's, is no reason.
void RaftCluster::check_is_unreachable(const SimulatedServer& server, ServerId leader) const {
  const TimePoint trouble = std::max(network_.last_trouble(server.host, host(leader)),
                                     network_.last_trouble(host(leader), server.host));
  // Until its connection is given up, a server knocks at the old address. (N6)
  const bool has_moved = simulated(leader).renumbered_at > now() - std::chrono::seconds(5);
  CORACLE_CHECK(trouble >= server.knocked_at || has_moved,
                "a server must not give up a machine that answers its knocks at once (H9)");
}

void RaftCluster::knocks(ServerId self) { simulated(self).knocked_at = now(); }

void RaftCluster::connection_ended(ServerId self, ServerId peer) {
  SimulatedServer& server = simulated(self);
  if (state(self).leader() != peer) return;
  server.lost_connection_to = peer;
  server.lost_by_firewall = is_rejected(self, peer);
}

void RaftCluster::transfer_progresses(ServerId self, ServerId peer) {
  SimulatedServer& server = simulated(self);
  if (state(self).leader() == peer) server.lost_connection_to = kNobody;
  if (invariants_ != nullptr) invariants_->progresses(server.view(), peer);
}

bool RaftCluster::is_rejected(ServerId one, ServerId other) const {
  return network_.rejects(host(one), host(other)) || network_.rejects(host(other), host(one));
}

void RaftCluster::tell_commit(SimulatedServer& server) const {
  const LogIndex before = std::exchange(server.committed, server.state().commit_index());
  if (observer_ == nullptr || server.committed == before) return;
  observer_->commits(server.id, before + 1, server.committed);
}

void RaftCluster::applies(ServerId server, const Command& command) {
  tell_commit(simulated(server));
  if (invariants_ != nullptr) invariants_->applied(simulated(server).view(), command);
}

void RaftCluster::has_applied(ServerId server, const Command& command) {
  if (invariants_ != nullptr) invariants_->service().applied(simulated(server).view(), command);
}

// The sessions of a server whose database is ahead are not those of the position.
void RaftCluster::check_local_read(ServerId server, const ReadBounds& bounds,
                                   const ClientAnswer& answer) {
  if (invariants_ == nullptr || answer.kind != ClientAnswer::Kind::done) return;
  const SimulatedServer& at = simulated(server);
  const LogIndex index = answer.freshness.position.index;
  invariants_->local_reads().answered(at.view(), bounds, answer.asked_at, answer.freshness);
  CORACLE_CHECK(at.machine_index <= index, "a local read must name the position that it saw (R19)");
  if (index == state(server).applied_index()) invariants_->has_applied(index, at.content());
}

void RaftCluster::check_watch(const WatchPosition& after, const WatchBatch& batch) const {
  if (invariants_ != nullptr) invariants_->service().watched(after, batch);
}

LogIndex RaftCluster::last_event() const {
  return invariants_ == nullptr ? 0 : invariants_->service().last_event();
}

Facts RaftCluster::facts(ServerId self) {
  const Loop& loop = Loop::current();
  Facts facts = facts_of(state(self), coracle::now(), loop.resumptions());
  if (invariants_ != nullptr) invariants_->add_contact(self, facts);
  return facts;
}

void RaftCluster::trace_message(ServerId self, std::string_view what, const Message& message) {
  host(self).trace(what, {{"kind", to_string(message.kind)},
                          {"from", fact(message.from)},
                          {"to", fact(message.to)},
                          {"term", fact(message.term)},
                          {"log_term", fact(message.log.term)},
                          {"log_index", fact(message.log.index)},
                          {"granted", message.granted ? 1 : 0},
                          {"refusal", to_string(message.refusal)}});
}

void RaftCluster::sends(ServerId self, const Message& message) {
  trace_message(self, "sends", message);
  if (observer_ != nullptr) observer_->sends(message);
  if (service_ != nullptr) service_->exchanges(self, message);
  if (invariants_ != nullptr) invariants_->sends(simulated(self).view(), message);
}

void RaftCluster::receives(ServerId self, const Message& message) {
  trace_message(self, message.ignored ? "ignores" : "receives", message);
  const bool leads =
      message.kind == MessageKind::append_entries || message.kind == MessageKind::install_snapshot;
  if (leads && !message.ignored && message.term >= state(self).term()) {
    simulated(self).lost_connection_to = kNobody;
  }
  if (observer_ != nullptr) observer_->receives(message);
  if (service_ != nullptr) service_->exchanges(self, message);
  if (invariants_ != nullptr) invariants_->receives(simulated(self).view(), message);
}

void RaftCluster::loses(ServerId self, const Message& message) {
  trace_message(self, "loses", message);
  if (observer_ != nullptr) observer_->loses(message);
}

void RaftCluster::handled(ServerId self, const Handled& handled) {
  if (invariants_ != nullptr) Invariants::handled(simulated(self).view(), handled);
}

}  // namespace coracle::raft::sim
