#include <coracle/raft/node/core.h>

#include <utility>

#include <coracle/raft/policy/admission.h>
#include <coracle/raft/proposal_errors.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/random.h>

namespace coracle::raft {

NodeCore::NodeCore(Storage& storage_of_node, const Addresses& members, Transport& transport_of_node,
                   StateMachine& machine, const Options& options, EventSink observer,
                   TimeoutSource timeouts, std::function<void()> on_change)
    : state_changed(std::move(on_change)),
      observer_(std::move(observer)),
      storage(storage_of_node),
      transport(transport_of_node),
      applier(machine),
      state(
          storage.identity(), options, members, storage.recovered(), rng(),
          [this](const Event& event) { record(event); }, now(), std::move(timeouts),
          traits_of(machine)) {
  transport.use_sizes(options.replication);
}

Task<> NodeCore::durable(ChangeNumber change) {
  while (!state.changes().is_durable(change)) co_await became_durable.wait();
}

void NodeCore::demand_leadership(std::string_view operation) const {
  if (ended || state.role() != Role::leader) throw NotLeader(operation, state.leader());
}

void NodeCore::report(Event event) {
  event.role = state.role();
  event.own_term = state.term();
  record(event);
}

// Logs each event as one line: turning points at level `info`, the steps between them at `debug`.
void NodeCore::record(const Event& event) {
  statistics.count(event);
  if (event.kind == EventKind::became_leader || event.kind == EventKind::heard_leader ||
      event.kind == EventKind::found_leader) {
    const bool is_own = event.kind == EventKind::became_leader;
    const ServerId leader = is_own ? state.identity().self : event.peer;
    if (leader != leader_change.to) leader_change = {leader_change.to, leader, now()};
    leader_changed.notify_all();
  }
  LogLevel level = is_turning_point(event.kind) ? LogLevel::info : LogLevel::debug;
  const bool needs_help = breaks_raft(event.fault) || event.reason == StepDown::unreadable ||
                          event.kind == EventKind::results_differ ||
                          event.kind == EventKind::states_differ;
  const bool is_unfit =
      event.cause == TransferCause::full_disk || event.cause == TransferCause::slow_disk ||
      event.cause == TransferCause::slow_apply || event.cause == TransferCause::packet_loss;
  const bool refuses_peer = event.fault == MessageFault::too_old;
  if (event.kind == EventKind::objection_raised || is_unfit || refuses_peer) level = LogLevel::warn;
  if (needs_help) level = LogLevel::error;
  // A misconfigured peer would cause a line for each of its messages.
  const bool is_rare =
      event.kind != EventKind::ignored_message || refuses_peer || ignored_.count() > 0;
  if (is_rare && logs(level)) {
    write_log(level, fmt::format("node={} term={} role={} {}", state.identity().self,
                                 event.own_term, to_string(event.role), format(event)));
  }
  if (observer_) observer_(event);
}

}  // namespace coracle::raft
