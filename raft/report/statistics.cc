#include <coracle/raft/statistics.h>

#include <utility>

#include <coracle/raft/report/proposal_failure.h>
#include <coracle/raft/state/state.h>
#include <coracle/runtime/canceled.h>
#include <coracle/runtime/error.h>

namespace coracle::raft {
namespace {

template <class Tallies, class Enum>
void increment(Tallies& tallies, Enum which) {
  ++tallies[static_cast<std::size_t>(which)];
}

RequestFailure label_of(ProposalFailure failure) {
  switch (failure) {
    case ProposalFailure::not_leader: return RequestFailure::not_leader;
    case ProposalFailure::overloaded: return RequestFailure::overloaded;
    case ProposalFailure::disk_full: return RequestFailure::disk_full;
    case ProposalFailure::session_expired: return RequestFailure::session_expired;
    case ProposalFailure::outcome_unknown: return RequestFailure::outcome_unknown;
    case ProposalFailure::command_too_large:
    case ProposalFailure::result_too_large: return RequestFailure::too_large;
    case ProposalFailure::key_refused:
    case ProposalFailure::key_reused:
    case ProposalFailure::skipped:
    case ProposalFailure::result_dropped:
    case ProposalFailure::none: break;
  }
  return RequestFailure::other;
}

}  // namespace

std::string_view to_string(RequestFailure failure) {
  switch (failure) {
    case RequestFailure::not_leader: return "not_leader";
    case RequestFailure::outcome_unknown: return "outcome_unknown";
    case RequestFailure::session_expired: return "session_expired";
    case RequestFailure::disk_full: return "disk_full";
    case RequestFailure::too_large: return "too_large";
    case RequestFailure::canceled: return "canceled";
    case RequestFailure::other: return "other";
    case RequestFailure::overloaded: return "overloaded";
  }
  return "unknown";
}

void RequestStatistics::count_failure() {
  try {
    throw;
  } catch (const Error& error) {
    increment(failures, label_of(classify(error)));
  } catch (const Canceled&) {
    increment(failures, RequestFailure::canceled);
  } catch (...) {
    increment(failures, RequestFailure::other);
  }
}

void Statistics::count(const Event& event) {
  increment(events, event.kind);
  if (event.kind == EventKind::stepped_down) increment(step_downs, event.reason);
  if (event.kind == EventKind::ignored_message) increment(ignored_messages, event.fault);
}

// The clock is only read when there is something to measure.
void Statistics::follow(const State& state) {
  const bool is_leaderless = state.leader() == kNobody;
  if (is_leaderless != leaderless_since_.has_value()) {
    const TimePoint changed = now();
    if (leaderless_since_) leaderless_seconds.observe(changed - *leaderless_since_);
    leaderless_since_ = is_leaderless ? std::optional(changed) : std::nullopt;
  }
  if (uncommitted_.empty()) return;
  if (state.role() != Role::leader) return uncommitted_.clear();
  if (uncommitted_.front().index > state.commit_index()) return;
  const TimePoint committed = now();
  while (!uncommitted_.empty() && uncommitted_.front().index <= state.commit_index()) {
    commit_seconds.observe(committed - uncommitted_.front().at);
    uncommitted_.pop_front();
  }
}

}  // namespace coracle::raft
