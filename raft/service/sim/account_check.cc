#include <coracle/raft/service/sim/account_check.h>

#include <spdlog/fmt/fmt.h>

#include <algorithm>

#include <coracle/raft/node/internals.h>
#include <coracle/raft/service/elections/account_text.h>
#include <coracle/runtime/core/loop.h>
#include <coracle/runtime/sim/sim_process.h>

namespace coracle::raft::service_detail {
namespace {

using sim::SimulatedServer;

TimePoint clock_of(const SimulatedServer& server) {
  return server.host.clock().shown_at(server.host.world().now());
}

const Timing& timing_of(const SimulatedServer& server) {
  return NodeInternals::of(*server.node).options().timing;
}

bool is_serving(const SimulatedServer& server) {
  return server.node != nullptr && !server.tap->has_ended();
}

}  // namespace

void AccountCheck::watch(const SimulatedServer& server, const ServerObserver* observer) {
  watched_[server.id] = {.server = &server, .observer = observer, .passed = clock_of(server)};
}

// A server runs at least once in 1.25 heartbeat intervals, unless the simulator has paused it, or
// has let its clock jump.
void AccountCheck::advance(Watched& watched) {
  const TimePoint time = clock_of(*watched.server);
  const Duration idle = time - std::exchange(watched.passed, time);
  const Duration idle_max = timing_of(*watched.server).heartbeat * 3 / 2;
  watched.running += std::min(idle, idle_max);
  if (idle > idle_max) watched.resumed = watched.server->host.world().now();
}

void AccountCheck::exchanges(ServerId server, const sim::Message& message) {
  Watched& watched = watched_[server];
  if (watched.observer == nullptr || watched.server->node == nullptr) return;
  if (message.ignored || message.term != NodeInternals::of(*watched.server->node).term()) return;
  advance(watched);
  if (message.kind == MessageKind::append_entries) {
    if (message.from == server) watched.asked[message.request] = watched.running;
    watched.heard[message.from] = watched.passed;
  } else if (message.kind == MessageKind::append_entries_reply && message.to == server) {
    Duration& answered = watched.answered[message.from];
    if (const auto asked = watched.asked.extract(message.request))
      answered = std::max(answered, asked.mapped());
  }
}

void AccountCheck::happened(ServerId server, const Event& event) {
  Watched& watched = watched_[server];
  if (watched.observer == nullptr || watched.server->node == nullptr) return;
  if (subject_of(event.kind) != Subject::election) return;
  advance(watched);
  if (!truths_.empty()) note_world(truths_.rbegin()->first);
  if (watched.leads != 0 && event.kind == EventKind::stepped_down) note_world(watched.leads);
  if (event.kind == EventKind::became_leader) {
    watched.leads = event.own_term;
    watched.asked.clear();
    for (const ServerId peer :
         NodeInternals::of(*watched.server->node).configuration().members_except(server))
      watched.answered[peer] = watched.running;
    truths_[event.own_term].leader = server;
  }
  note_deed(watched, event);
  is_due_ = is_due_ || event.kind == EventKind::heard_leader ||
            event.kind == EventKind::became_leader || event.kind == EventKind::stepped_down;
}

bool AccountCheck::is_cut_off(const Watched& leader) const {
  const NodeInternals& internals = NodeInternals::of(*leader.server->node);
  const auto answers = [&](ServerId voter) {
    const auto answered = leader.answered.find(voter);
    return voter == leader.server->id ||
           (answered != leader.answered.end() &&
            leader.running - answered->second < internals.options().timing.timeout_min / 2);
  };
  return !internals.configuration().holds_for_majority(answers);
}

// Notes what the simulator is doing to the leader of a term.
void AccountCheck::note_world(Term term) {
  Truth& truth = truths_[term];
  const Watched& leader = watched_[truth.leader];
  if (leader.leads != term || !is_serving(*leader.server)) {
    truth.causes.insert(Cause::ended);
    return;
  }
  const SimulatedServer& server = *leader.server;
  const Duration recently = 10 * std::max(timing_of(server).timeout_max, Timing().timeout_max);
  if (server.host.paused() || leader.resumed > server.host.world().now() - recently)
    truth.causes.insert(Cause::paused);
  if (is_cut_off(leader)) truth.causes.insert(Cause::lost_majority);
}

// Notes what a server has done with the last leader of its term, or of an earlier one.
void AccountCheck::note_deed(const Watched& watched, const Event& event) {
  const bool raises_term =
      event.kind == EventKind::became_candidate || event.kind == EventKind::adopted_term;
  const auto after = truths_.upper_bound(event.own_term - (raises_term ? 1 : 0));
  if (after == truths_.begin()) return;
  if (event.kind == EventKind::lost_leader)
    note_world(std::prev(after)->first);  // it may be behind
  Truth& truth = std::prev(after)->second;
  const SimulatedServer& server = *watched.server;
  if (event.kind == EventKind::began_transfer) {
    const bool may_stop = server.was_told_to_stop || has_own_tasks_;
    if (event.cause != TransferCause::stopping || may_stop)
      truth.offered[event.peer].insert({cause_of(event.cause), Cause::transfer});
  }
  if (event.kind == EventKind::accepted_transfer) truth.causes.merge(truth.offered[server.id]);
  if (event.reason == StepDown::higher_term && server.id == truth.leader)
    truth.causes.insert(Cause::later_term);
  if (event.kind == EventKind::accepted_transfer && !event.told_cause)
    truth.causes.insert(Cause::transfer);  // a script has made up the leader's request
  if (event.kind == EventKind::lost_leader && server.lost_by_firewall)
    truth.causes.insert({Cause::ended, Cause::lost_majority});  // until the leader tells
  if (event.kind == EventKind::lost_machine) truth.causes.insert(Cause::unreachable);
  if (event.reason == StepDown::stalled_disk) truth.causes.insert(Cause::slow_disk);
  if (event.reason == StepDown::unreadable || event.reason == StepDown::refused)
    truth.causes.insert(Cause::stepped_down);
  if (!raises_term && event.kind != EventKind::began_pre_vote) return;
  const auto heard = watched.heard.find(truth.leader);
  const bool is_silent = heard == watched.heard.end() ||
                         watched.passed - heard->second >=
                             std::min(timing_of(server).timeout_min, server.drawn.before);
  if (is_silent && server.id != truth.leader) truth.causes.insert(Cause::silent);
}

void AccountCheck::after_pass(ServerId server) {
  Watched& watched = watched_[server];
  if (watched.observer != nullptr && watched.server->node != nullptr) advance(watched);
  if (std::exchange(is_due_, false)) check_all();
}

void AccountCheck::check_all() {
  ServerReports reports;
  for (const auto& [id, watched] : watched_) {
    if (watched.observer == nullptr || !is_serving(*watched.server) ||
        watched.server->host.paused())
      continue;
    const runtime_detail::CurrentLoop current(watched.server->host.process()->loop());
    const Observation seen = watched.observer->observation(0);
    const Duration world = watched.server->host.world().now().time_since_epoch();
    reports.take(seen, world / std::chrono::microseconds(1) - seen.now);
  }
  for (const Account& account : accounts_of(reports)) {
    const auto is_false = [this](const LedTerm& led) {
      const auto truth = truths_.find(led.term);
      return led.server != kNobody && truth != truths_.end() && truth->second.leader != led.server;
    };
    const Cause cause = account.finding.cause;
    const auto truth = truths_.find(account.before.term);
    const bool is_true = cause == Cause::unknown || cause == Cause::first ||
                         truth == truths_.end() || truth->second.causes.contains(cause);
    if (is_true && !is_false(account.before) && !is_false(account.after)) continue;
    throw std::runtime_error(
        fmt::format("a false account of `elections`: {}: {}", change_of(account), why(account)));
  }
}

}  // namespace coracle::raft::service_detail
