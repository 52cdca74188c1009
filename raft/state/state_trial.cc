// The trial before an automatic leadership transfer: the messages and the writes of an election,
// without a new term. The leader asks its successor, which asks each voter, and counts those that
// could vote for it. (L11)
#include <coracle/raft/state/state.h>

namespace coracle::raft {

Outgoing<TimeoutNow> State::compose_trial(ServerId successor, TransferTrial trial) {
  return outgoing(
      TimeoutNow{.header = envelopes_.header_to(successor), .term = term(), .trial = trial});
}

Outgoing<TimeoutNowReply> State::answer_trial(const TimeoutNow& request, TimePoint now) {
  const Refusal refusal = refusal_of(request);
  const auto write = refusal == Refusal::none ? try_disk(now) : std::nullopt;
  return outgoing(TimeoutNowReply{.header = envelopes_.answer_to(request.header),
                                  .term = term(),
                                  .accepted = write.has_value(),
                                  .refusal = refusal},
                  write.value_or(0));
}

Outgoing<PreVote> State::compose_trial_vote(ServerId voter) {
  return outgoing(PreVote{.header = envelopes_.header_to(voter),
                          .term = term() + 1,
                          .last_log = log_.durable(),
                          .is_trial = true});
}

// The log does not matter: the successor gets all entries before it stands.
Outgoing<PreVoteReply> State::answer_trial(const PreVote& request, TimePoint now) {
  const bool is_stale = request.term <= term();
  const auto write = is_stale ? std::nullopt : try_disk(now);
  const Refusal refusal = is_stale ? Refusal::stale_term : Refusal::disk_full;
  return outgoing(PreVoteReply{.header = envelopes_.answer_to(request.header),
                               .term = write ? request.term : term(),
                               .granted = write.has_value(),
                               .refusal = write ? Refusal::none : refusal},
                  write.value_or(0));
}

// A refusal is treated like a lost reply.
bool State::counts_in_trial(const Outgoing<PreVote>& request, const PreVoteReply& reply) {
  if (!accept(request.message.header, reply.header) || !still(request.epoch)) return false;
  return reply.granted;
}

// An idle server cannot know that its disk has stalled, so it stores term and vote again,
// unchanged.
//   Returns    the change to wait for; nothing if the disk is known to take no entries.
std::optional<ChangeNumber> State::try_disk(TimePoint now) {
  const Duration stalled = liveness_.pauses().running_since(changes_.waits_since(), now);
  if (space_ != Space::enough || stalled >= kSlowestAnswer) return std::nullopt;
  return changes_.waits_since() != kNever ? changes_.last() : changes_.add(hard_state_, now);
}

}  // namespace coracle::raft
