#include <coracle/raft/state/age.h>

#include <algorithm>

namespace coracle::raft {

StateAge::HeartbeatNumber StateAge::stamp(AppendEntries& heartbeat, TimePoint now) {
  if (leading_.term != state_.term()) leading_ = {.term = state_.term()};
  Follower& follower = leading_.followers[heartbeat.header.to];
  if (const auto reading = follower.readings.take(leading_.confirmed))
    heartbeat.confirmed = {.reading = *reading, .commit = state_.commit_index()};
  leading_.own_readings.add(++leading_.sent, now);
  return leading_.sent;
}

void StateAge::learn(HeartbeatNumber heartbeat, const AppendEntriesReply& reply) {
  Follower& follower = leading_.followers[reply.header.from];
  follower.answered = std::max(follower.answered, heartbeat);
  if (reply.clock) follower.readings.add(leading_.sent + 1, *reply.clock);
  if (!state_.knows_commit_index()) return;
  leading_.confirmed = state_.configuration().reached_by_majority([this](ServerId voter) {
    return voter == state_.identity().self ? leading_.sent : leading_.followers[voter].answered;
  });
  if (const auto own = leading_.own_readings.take(leading_.confirmed))
    confirm(state_.commit_index(), *own);
}

void StateAge::answer(const AppendEntries& request, AppendEntriesReply& reply, TimePoint now) {
  if (first_commit_heard_ == 0) first_commit_heard_ = request.commit;
  if (!request.entries.empty()) return;
  const Incarnation& self = state_.identity().incarnation;
  reply.clock = {.process = self, .time = now.time_since_epoch()};
  if (!request.confirmed || request.confirmed->reading.process != self) return;
  const TimePoint then(request.confirmed->reading.time);
  if (TimePoint() <= then && then <= now) confirm(request.confirmed->commit, then);
}

void StateAge::confirm(LogIndex commit, TimePoint time) {
  if (up_to_date_at() >= time) return;
  if (commit > state_.applied_index()) return unapplied_.add(commit, time);
  up_to_date_at_ = time;
}

std::optional<TimePoint> StateAge::up_to_date_at() {
  up_to_date_at_ = std::max(up_to_date_at_, unapplied_.take(state_.applied_index()));
  return up_to_date_at_;
}

}  // namespace coracle::raft
