#include <coracle/raft/node/local_reads.h>

#include <algorithm>
#include <cerrno>
#include <chrono>

#include <coracle/raft/proposal_errors.h>
#include <coracle/runtime/duration_text.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/timeout.h>

namespace coracle::raft {
namespace {

// Longer than a round trip between continents, and shorter than a client's attempt.
constexpr Duration kCatchUpMax = std::chrono::milliseconds(500);

bool is_too_old(const ReadBounds& bounds, const Freshness& state) {
  return bounds.max_age && (!state.age || state.age > bounds.max_age);
}

bool is_too_early(const ReadBounds& bounds, const Freshness& state) {
  return state.position < bounds.min_position;
}

}  // namespace

LocalReadRefused::LocalReadRefused(std::string_view why)
    : Error(EAGAIN, "read locally", "(" + std::string(why) + ")") {}

ForeignPosition::ForeignPosition(const WatchPosition& position)
    : Error(EINVAL, "read locally",
            "(the position " + position.to_string() +
                " is from another cluster, or from before a restore)") {}

// The first checks refuse without waiting for the apply loop, which may be restoring a snapshot.
// They are repeated for the state that is read.
Task<Freshness> LocalReads::read(std::function<Task<>()> read, ReadBounds bounds) {
  const TimePoint arrived = now();
  check_server(bounds);
  Freshness seen = freshness_at(arrived);
  if (needs_leader(bounds, seen) || is_too_early(bounds, seen))
    co_await try_for(kCatchUpMax, catch_up(bounds, arrived));
  check_state(bounds, arrived);
  const std::function<Task<>()> read_if_allowed = [&] {
    seen = check_state(bounds, arrived);
    has_answered_ = true;
    return read();
  };
  co_await apply_loop_.pause_for(read_if_allowed);
  co_return seen;
}

// The only voter gets no replies to heartbeats, but its read barrier needs no message.
bool LocalReads::needs_leader(const ReadBounds& bounds, const Freshness& state) const {
  const bool leads_alone = state_.role() == Role::leader && state_.configuration().majority() == 1;
  return leads_alone || is_too_old(bounds, state) || (!state.age && !apply_loop_.is_filled());
}

Task<> LocalReads::catch_up(ReadBounds bounds, TimePoint arrived) {
  if (state_.leader() == kNobody) co_return;
  if (needs_leader(bounds, freshness_at(arrived))) {
    try {
      co_await reads_.confirm_read();
      age_.confirm(state_.applied_index(), arrived);
    } catch (const NotLeader&) {
      co_return;  // check_state() says what the state lacks
    }
  }
  while (!node_.ended && is_too_early(bounds, freshness_at(arrived))) co_await node_.applied.wait();
}

Freshness LocalReads::freshness_at(TimePoint arrived) {
  Freshness state{
      .position = {.cluster = state_.identity().cluster, .index = apply_loop_.last_included()}};
  if (const std::optional<TimePoint> then = age_.up_to_date_at())
    state.age = std::max(arrived - *then, Duration::zero());
  return state;
}

void LocalReads::check_server(const ReadBounds& bounds) const {
  if (node_.ended) refuse("has stopped");
  if (!state_.has_configuration()) refuse("does not belong to a cluster yet");
  if (!state_.handshake().verdict().takes_part()) refuse("must not take part: see its status");
  const WatchPosition& position = bounds.min_position;
  if (position != WatchPosition() && position.cluster != state_.identity().cluster)
    throw ForeignPosition(position);
  if (apply_loop_.last_included() < state_.log().beginning().index)
    refuse("is restoring a snapshot");
}

Freshness LocalReads::check_state(const ReadBounds& bounds, TimePoint arrived) {
  check_server(bounds);
  const Freshness state = freshness_at(arrived);
  const LogIndex applied = state.position.index;
  const LogIndex known = std::max(committed_at_start_, age_.first_commit_heard());
  if (!has_answered_ && applied < known)
    refuse(fmt::format("is catching up after its start, at entry {} of {}", applied, known));
  if (!state.age && !apply_loop_.is_filled())
    refuse("has an empty or half-filled state, which no leader has confirmed");
  if (is_too_early(bounds, state)) {
    refuse(fmt::format("is at the position {}, before {}", state.position.to_string(),
                       bounds.min_position.to_string()));
  }
  if (!is_too_old(bounds, state)) return state;
  if (!state.age) refuse("does not know the age of its state: no leader has confirmed it yet");
  refuse(fmt::format("was last up to date {} ago, and the limit is {}",
                     print_duration(std::chrono::ceil<std::chrono::milliseconds>(*state.age)),
                     print_duration(bounds.max_age.value_or(Duration()))));
}

void LocalReads::refuse(const std::string& why) const {
  throw LocalReadRefused(fmt::format("server {} {}", state_.identity().self, why));
}

}  // namespace coracle::raft
