#include <coracle/raft/sim/local_read_invariants.h>

#include <algorithm>
#include <utility>

#include <coracle/runtime/check.h>

namespace coracle::raft::sim {

void LocalReadsKeepBounds::started(const View& server) {
  seen_[server.id] = {.commits = {{committed_, TimePoint::min()}},
                      .lowest = std::max<LogIndex>(server.state.commit_index(), 1)};
}

bool LocalReadsKeepBounds::is_first_to_commit(const View& server) {
  const State& state = server.state;
  if (!state.has_configuration()) return false;
  if (std::exchange(cluster_, state.identity().cluster) != state.identity().cluster) {
    committed_ = 0;
    for (auto& [id, seen] : seen_) seen.commits.clear();
  }
  if (state.commit_index() <= committed_) return false;
  committed_ = state.commit_index();
  return true;
}

void LocalReadsKeepBounds::answered(const View& server, const ReadBounds& bounds, TimePoint asked,
                                    const Freshness& answer) {
  const State& state = server.state;
  Seen& seen = seen_[server.id];
  CORACLE_CHECK(state.has_configuration() && state.handshake().verdict().takes_part(),
                "a server must take part in a cluster to answer a local read (R19)");
  CORACLE_CHECK(answer.position.index >= std::max(seen.lowest, state.log().beginning().index),
                "a local read must include what its server had committed at its start, its "
                "snapshot, and what it has answered since (R19)");
  seen.lowest = answer.position.index;
  CORACLE_CHECK(answer.position >= bounds.min_position,
                "a local read must include its min_position (R19)");
  CORACLE_CHECK(!bounds.max_age || (answer.age && answer.age <= bounds.max_age),
                "a local read must not be older than its max_age (R19)");
  const auto missed = seen.commits.upper_bound(answer.position.index);
  if (!answer.age || missed == seen.commits.end()) return;
  CORACLE_CHECK(missed->second >= asked - *answer.age,
                "a local read must include all that was committed before its age (R18)");
}

}  // namespace coracle::raft::sim
