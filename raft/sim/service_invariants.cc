#include <coracle/raft/sim/service_invariants.h>

#include <xxhash.h>

#include <chrono>
#include <tuple>

#include <coracle/raft/log/version_rules.h>
#include <coracle/raft/replicated_map.h>
#include <coracle/runtime/check.h>

namespace coracle::raft::sim {

// ---- The clock ----

void ClockIsSteady::elected(const View& leader) {
  terms_[leader.state.term()] = {.leader = leader.id,
                                 .incarnation = leader.state.identity().incarnation,
                                 .first = leader.state.leading().first_index,
                                 .times = {leader.now}};
}

void ClockIsSteady::observe(const View& server) {
  const LogPosition last = server.state.log().last();
  const auto found = terms_.find(last.term);
  if (found == terms_.end()) return;
  Stamps& stamps = found->second;
  if (stamps.leader != server.id || stamps.incarnation != server.state.identity().incarnation)
    return;
  while (stamps.first + stamps.times.size() <= last.index) stamps.times.push_back(server.now);
}

// Returns    nothing if a leader has crashed before one of the two entries was seen.
std::optional<Duration> ClockIsSteady::measured(LogPosition from, LogPosition to) const {
  if (!terms_.contains(from.term) || !terms_.contains(to.term)) return std::nullopt;
  Duration sum{};
  for (auto each = terms_.find(from.term); each != terms_.upper_bound(to.term); ++each) {
    const auto& [term, stamps] = *each;
    const std::size_t begin = term == from.term ? from.index - stamps.first : 0;
    const std::size_t end = term == to.term ? to.index - stamps.first : stamps.times.size() - 1;
    if (std::max(begin, end) >= stamps.times.size()) return std::nullopt;
    sum += stamps.times[end] - stamps.times[begin];
  }
  return sum;
}

void ClockIsSteady::applied(const Command& command) {
  constexpr Duration kRounding = std::chrono::microseconds(1);
  if (!announces_corrections({.number = command.cluster_version})) return;
  const LogPosition from = std::exchange(last_, {.term = command.term, .index = command.index});
  const Duration passed = command.steady_time - std::exchange(last_time_, command.steady_time);
  CORACLE_CHECK(passed >= Duration::zero(), "the steady clock must not go back (R7)");
  const std::optional<Duration> real = measured(from, last_);
  if (!real) return;
  CORACLE_CHECK(passed <= *real + kRounding, "the steady clock must not jump or run fast (R7)");
  CORACLE_CHECK(from.term != command.term || passed >= *real - kRounding,
                "the steady clock must not run slow under one leader (R7)");
}

// ---- Timers ----

void TimersFireInTurn::applied(const Command& command) {
  if (command.timer) {
    const auto [fired, is_unknown] = deadlines_.try_emplace(std::string(*command.timer));
    CORACLE_CHECK(fired->second || (is_unknown && !knows_all_),
                  "a timer must fire once, and only if it is set (R9)");
    const Duration due = std::exchange(fired->second, std::nullopt).value_or(Duration());
    CORACLE_CHECK(due <= command.steady_time, "a timer must not fire early (R9)");
    for (const auto& [key, deadline] : deadlines_) {
      CORACLE_CHECK(!deadline || *deadline >= due, "timers must fire in order (R9)");
    }
  }
  for (const CommandEffects::Timer& timer : command.effects->timers) {
    if (timer.after) {
      deadlines_[timer.key] = Duration(time_after(command.steady_time.count(), *timer.after));
    } else if (const auto set = deadlines_.find(timer.key); set != deadlines_.end()) {
      set->second.reset();
    }
  }
}

// ---- Watches ----

void WatchesMissNothing::applied(const Command& command) {
  for (const auto& [key, data] : command.effects->events) {
    events_.emplace_hint(events_.end(), command.index,
                         std::pair(key, XXH3_64bits(data.data(), data.size())));
  }
}

void WatchesMissNothing::watched(const WatchPosition& after, const WatchBatch& batch) const {
  CORACLE_CHECK(batch.position >= after, "the position of a watch must not go back (R10)");
  const auto event_after = [this](const WatchPosition& position) {
    CORACLE_CHECK(position.offset <= events_.count(position.index + 1),
                  "the position of a watch must exist (R10)");
    return std::next(events_.upper_bound(position.index),
                     static_cast<std::ptrdiff_t>(position.offset));
  };
  auto next = event_after(after);
  const auto end = event_after(batch.position);
  for (const WatchEvent& event : batch.events) {
    const std::uint64_t hash = XXH3_64bits(event.data.data(), event.data.size());
    CORACLE_CHECK(next != end && next->second.first == event.key && next->second.second == hash,
                  "a watch must get each event once, in order (R10)");
    ++next;
  }
  CORACLE_CHECK(next == end, "a watch must not miss an event (R10)");
}

// ---- All of them ----

void ServiceInvariants::founded_after(LogIndex last) {
  applied_ = last;
  timers_.restored();
}

void ServiceInvariants::applied(const View& server, const Command& command) {
  if (!server.state.has_configuration() || command.index <= applied_) return;
  applied_ = command.index;
  cluster_ = server.state.identity().cluster;
  CORACLE_CHECK(command.fencing_token > std::exchange(token_, command.fencing_token),
                "fencing tokens must rise (R11)");
  const std::optional<MapCommand> write = decode_map_command(command.data);
  CORACLE_CHECK(
      !write || write->key != kDecisionKey || write->value == std::to_string(command.term),
      "the command of a leadership must be appended in its term (R6)");
  clock_.applied(command);
  timers_.applied(command);
  watches_.applied(command);
}

void ServiceInvariants::watched(const WatchPosition& after, const WatchBatch& batch) const {
  CORACLE_CHECK(after.cluster == batch.position.cluster,
                "a watch must not continue in another cluster (R10)");
  if (after.cluster == cluster_) watches_.watched(after, batch);
}

}  // namespace coracle::raft::sim
