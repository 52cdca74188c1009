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
  lives_[server.id] = {.server = &server, .observer = observer, .passed = clock_of(server)};
}

// A server runs at least once in 1.25 heartbeat intervals, unless the simulator has paused it, or
// has let its clock jump.
void AccountCheck::advance(Life& life) {
  const TimePoint time = clock_of(*life.server);
  const Duration idle = time - std::exchange(life.passed, time);
  const Duration idle_max = timing_of(*life.server).heartbeat * 3 / 2;
  life.running += std::min(idle, idle_max);
  if (idle > idle_max) life.resumed = life.server->host.world().now();
}

void AccountCheck::exchanges(ServerId server, const sim::Message& message) {
  Life& life = lives_[server];
  if (life.observer == nullptr || life.server->node == nullptr) return;
  if (message.ignored || message.term != NodeInternals::of(*life.server->node).term()) return;
  advance(life);
  if (message.kind == MessageKind::append_entries) {
    if (message.from == server) life.asked[message.request] = life.running;
    life.heard[message.from] = life.passed;
  } else if (message.kind == MessageKind::append_entries_reply && message.to == server) {
    Duration& answered = life.answered[message.from];
    if (const auto asked = life.asked.extract(message.request))
      answered = std::max(answered, asked.mapped());
  }
}

void AccountCheck::happened(ServerId server, const Event& event) {
  Life& life = lives_[server];
  if (life.observer == nullptr || life.server->node == nullptr) return;
  if (subject_of(event.kind) != Subject::election) return;
  advance(life);
  if (!truths_.empty()) note_world(truths_.rbegin()->first);
  if (life.leads != 0 && event.kind == EventKind::stepped_down) note_world(life.leads);
  if (event.kind == EventKind::became_leader) {
    life.leads = event.own_term;
    life.asked.clear();
    for (const ServerId peer :
         NodeInternals::of(*life.server->node).configuration().members_except(server))
      life.answered[peer] = life.running;
    truths_[event.own_term].leader = server;
  }
  note_deed(life, event);
  is_due_ = is_due_ || event.kind == EventKind::heard_leader ||
            event.kind == EventKind::became_leader || event.kind == EventKind::stepped_down;
}

bool AccountCheck::is_cut_off(const Life& leader) const {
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
  const Life& leader = lives_[truth.leader];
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
void AccountCheck::note_deed(const Life& life, const Event& event) {
  const bool raises_term =
      event.kind == EventKind::became_candidate || event.kind == EventKind::adopted_term;
  const auto after = truths_.upper_bound(event.own_term - (raises_term ? 1 : 0));
  if (after == truths_.begin()) return;
  if (event.kind == EventKind::lost_leader)
    note_world(std::prev(after)->first);  // it may be behind
  Truth& truth = std::prev(after)->second;
  const SimulatedServer& server = *life.server;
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
  if (event.reason == StepDown::stalled_disk) truth.causes.insert(Cause::slow_disk);
  if (event.reason == StepDown::unreadable || event.reason == StepDown::refused)
    truth.causes.insert(Cause::stepped_down);
  if (!raises_term && event.kind != EventKind::began_pre_vote) return;
  const auto heard = life.heard.find(truth.leader);
  const bool is_silent =
      heard == life.heard.end() ||
      life.passed - heard->second >= std::min(timing_of(server).timeout_min, server.drawn.before);
  if (is_silent && server.id != truth.leader) truth.causes.insert(Cause::silent);
}

void AccountCheck::after_pass(ServerId server) {
  Life& life = lives_[server];
  if (life.observer != nullptr && life.server->node != nullptr) advance(life);
  if (std::exchange(is_due_, false)) check_all();
}

void AccountCheck::check_all() {
  Testimonies testimonies;
  for (const auto& [id, life] : lives_) {
    if (life.observer == nullptr || !is_serving(*life.server) || life.server->host.paused())
      continue;
    const runtime_detail::CurrentLoop current(life.server->host.process()->loop());
    const Observation seen = life.observer->observation(0);
    const Duration world = life.server->host.world().now().time_since_epoch();
    testimonies.take(seen, world / std::chrono::microseconds(1) - seen.now);
  }
  for (const Account& account : accounts_of(testimonies)) {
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
