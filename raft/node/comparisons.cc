#include <coracle/raft/node/comparisons.h>

#include <algorithm>
#include <cerrno>

#include <coracle/raft/client_codec.h>
#include <coracle/raft/log/version_rules.h>
#include <coracle/raft/proposal_errors.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/timeout.h>

namespace coracle::raft {

using runtime_detail::ScopeGuard;

bool StateVerification::differs() const {
  std::optional<StateDigest> first;
  for (const VerifiedReplica& replica : replicas) {
    if (!first) first = replica.digest;
    if (replica.digest && replica.digest != first) return true;
  }
  return false;
}

bool StateVerification::passed() const {
  const auto has_digest = [](const VerifiedReplica& replica) { return replica.digest.has_value(); };
  return replicas.size() > 1 && std::ranges::all_of(replicas, has_digest) && !differs();
}

struct Comparisons::Question {
  std::optional<ResultSums::Request> sums{};
  StateDigests::Announcement verification{};
  std::optional<ReplicaComparison> found{};  // so that the follower reports it, too
  LogIndex agreed_at = 0;

  static auto fields(auto& self) {
    return std::tie(self.sums, self.verification, self.found, self.agreed_at);
  }
};

struct Comparisons::Answer {
  std::optional<ResultSums::Excerpt> sums{};
  StateDigests::Report verification{};

  static auto fields(auto& self) { return std::tie(self.sums, self.verification); }
};

// ---- What was found ----

void Comparisons::meet(ServerId peer, const Incarnation& incarnation) {
  if (pairs_[peer].incarnation != incarnation)
    pairs_[peer] = {.incarnation = incarnation, .found = {.peer = peer}};
}

// Another version may honestly have another field in a reply, an event or the state.
std::string Comparisons::obstacle_to(ServerId peer) const {
  if (!state_.is_peer(peer)) return "it was removed";
  if (!pairs_.contains(peer)) return "it does not answer";
  const Release theirs = state_.peer(peer).knows();
  if (theirs == state_.handshake().version().binary().knows) return {};
  return "its binary knows " + to_string(theirs) + ", and the leader's " +
         to_string(state_.handshake().version().binary().knows);
}

bool Comparisons::is_silent(ServerId peer) const {
  constexpr Duration kSilence = std::chrono::seconds(10);
  return now() - state_.leading().follower(peer).heard >
         std::max(kSilence, state_.liveness().quorum_timeout());
}

void Comparisons::results_differ(Pair& pair, LogIndex first, LogIndex last) {
  if (std::exchange(pair.found.results_differ, true)) return;
  pair.found.first = first;
  pair.found.last = last;
  node_.report({.kind = EventKind::results_differ,
                .peer = pair.found.peer,
                .count = last - first + 1,
                .position = {.index = first}});
}

void Comparisons::states_differ(Pair& pair, LogIndex index) {
  if (index <= std::max(pair.found.states_differ_at, agreed_at_)) return;
  pair.found.states_differ_at = index;
  node_.report(
      {.kind = EventKind::states_differ, .peer = pair.found.peer, .position = {.index = index}});
}

void Comparisons::all_agreed_at(LogIndex index) {
  agreed_at_ = std::max(agreed_at_, index);
  for (auto& [peer, pair] : pairs_) {
    if (pair.found.states_differ_at < agreed_at_) pair.found.states_differ_at = 0;
  }
}

std::vector<ReplicaComparison> Comparisons::status() const {
  const bool leads = state_.role() == Role::leader;
  std::vector<ReplicaComparison> all;
  for (const ServerId peer : state_.peers()) {
    const Pair pair = pairs_.contains(peer) ? pairs_.at(peer) : Pair{.found = {.peer = peer}};
    if (!leads && !pair.found.differs()) continue;
    ReplicaComparison& shown = all.emplace_back(pair.found);
    if (shown.results_differ) continue;
    std::string& why = shown.not_compared;
    why = !leads ? "ask the leader" : is_silent(peer) ? "it does not answer" : obstacle_to(peer);
    if (pair.declines || !state_.options().compares_results) why = "compares_results is turned off";
    if (why.empty() && pair.search.agreed() == pair.search.begin())
      why = "no entry yet, since the later of their starts";
    if (!why.empty()) continue;
    shown.first = pair.search.begin() + 1;
    shown.last = pair.search.agreed();
  }
  return all;
}

// ---- Questions and answers ----

// Under load it asks more often, while both servers still have the sum of each entry.
void Comparisons::ask(AppendEntries& heartbeat) {
  constexpr Duration kAskEvery = std::chrono::seconds(1);
  const auto known = pairs_.find(heartbeat.header.to);
  if (known == pairs_.end()) return;
  auto& [peer, pair] = *known;
  const ResultSums& own = node_.applier.sums();
  const bool is_urgent = announced_.id != 0 ||
                         (pair.search.differs_by() != 0 && !pair.found.results_differ) ||
                         own.last() > pair.asked_up_to + ResultSums::kEntriesKept / 32;
  if (!is_urgent && now() < pair.asked_at + kAskEvery) return;
  pair.asked_at = now();
  pair.asked_up_to = own.last();
  if (!obstacle_to(peer).empty()) return;
  Question question{.agreed_at = agreed_at_};
  if (state_.options().compares_results && !pair.found.results_differ)
    question.sums = pair.search.next_request(own);
  if (reports_.contains(peer) && !reports_[peer].is_final()) question.verification = announced_;
  if (pair.found.differs()) question.found = pair.found;
  heartbeat.comparison = pack(question);
}

void Comparisons::answer(const AppendEntries& heartbeat, AppendEntriesReply& reply) {
  const ServerId leader = heartbeat.header.from;
  if (!heartbeat.comparison || heartbeat.term != state_.term() || leader != state_.leader()) return;
  const std::optional<Question> question = unpack<Question>(*heartbeat.comparison);
  if (!question) return;
  meet(leader, heartbeat.header.incarnation);
  all_agreed_at(question->agreed_at);
  if (const std::optional<ReplicaComparison>& found = question->found) {
    if (found->results_differ) results_differ(pairs_[leader], found->first, found->last);
    states_differ(pairs_[leader], found->states_differ_at);
  }
  Answer answer{.verification = digests_.follow(question->verification)};
  if (question->sums && state_.options().compares_results)
    answer.sums = node_.applier.sums().answer(*question->sums);
  reply.comparison = pack(answer);
}

void Comparisons::learn(const AppendEntries& heartbeat, const AppendEntriesReply& reply) {
  const ServerId peer = heartbeat.header.to;
  meet(peer, reply.header.incarnation);
  if (!heartbeat.comparison || !reply.comparison || !obstacle_to(peer).empty()) return;
  const std::optional<Question> question = unpack<Question>(*heartbeat.comparison);
  const std::optional<Answer> answer = unpack<Answer>(*reply.comparison);
  if (!question || !answer) return;
  const bool is_awaited = reports_.contains(peer) && !reports_[peer].is_final();
  if (is_awaited && question->verification.id == announced_.id)
    reports_[peer] = answer->verification;
  if (!question->sums) return;
  Pair& pair = pairs_[peer];
  pair.declines = !answer->sums;
  if (answer->sums) pair.search.learn(node_.applier.sums(), *question->sums, *answer->sums);
  if (pair.search.is_over())
    results_differ(pair, pair.search.agreed() + 1, pair.search.differs_by());
}

// ---- The whole state ----

Task<Mutex::Guard> Comparisons::take_turn() { co_return co_await verifying_.lock(); }

Task<StateVerification> Comparisons::verify(Duration patience) {
  const TimePoint deadline = deadline_after(now(), patience);
  const std::optional<Mutex::Guard> turn = co_await try_for(patience / 2, take_turn());
  if (!turn) throw Error(EINVAL, "verify", "(another verification is still running)");
  node_.demand_leadership("verify");
  const Epoch leadership = state_.epoch();
  const ScopeGuard at_end([&] {
    announced_ = {};
    reports_.clear();
    if (state_.still(leadership)) digests_.follow(announced_);
  });
  announced_.id = rng().next() | 1U;
  for (const Member& member : state_.members().members) {
    std::string& failure = reports_[member.id].failure;
    if (!state_.leading().full_disks.empty())
      failure = "the entry cannot be stored: a disk is full";
    if (!has_verify_entries(state_.release())) failure = "the cluster version is below 4";
  }
  co_await await_reports(leadership, now() + (deadline - now()) / 2);
  const auto takes_part = [](const auto& each) { return !each.second.is_final(); };
  if (std::ranges::count_if(reports_, takes_part) < 2) co_return conclude();
  if (state_.is_transferring() || !state_.still(leadership)) throw NotLeader("verify", kNobody);
  const TimePoint time = now();
  announced_.index =
      state_.append(EntryKind::verify, announced_.entry_data(), time, node_.wall_clocks.date(time))
          .index;
  node_.state_changed();
  co_await await_reports(leadership, deadline);
  co_return conclude();
}

Task<> Comparisons::await_reports(Epoch leadership, TimePoint deadline) {
  const bool is_appended = announced_.index != 0;
  const std::string_view late = is_appended ? "it has not applied and hashed its state in time"
                                            : "it was not ready in time, as during a backup";
  for (;;) {
    // The images may have caused that, so nobody should repeat them unasked.
    const bool is_deposed = node_.ended || node_.stops || !state_.still(leadership);
    if (is_deposed && !is_appended) throw NotLeader("verify", state_.leader());
    bool waits = false;
    for (auto& [id, report] : reports_) {
      if (report.is_final()) continue;
      if (is_deposed) {
        report.failure = "the leader has changed";
      } else if (id == state_.identity().self) {
        report = digests_.follow(announced_);
      } else if (state_.is_peer(id) && is_silent(id)) {
        report.failure = "it does not answer";
      } else if (pairs_.contains(id)) {
        report.failure = obstacle_to(id);
      }
      if (report.is_final() || (report.is_ready && !is_appended)) continue;
      if (now() >= deadline) report.failure = late;
      waits = waits || !report.is_final();
    }
    const std::optional<StateDigest> own = reports_[state_.identity().self].digest;
    for (const auto& [id, report] : reports_) {
      if (own && report.digest && report.digest != own) states_differ(pairs_[id], announced_.index);
    }
    if (!waits) co_return;
    co_await sleep_for(
        std::min<Duration>(state_.options().timing.heartbeat, std::chrono::seconds(1)));
  }
}

StateVerification Comparisons::conclude() {
  StateVerification result{.index = announced_.index};
  for (const ServerId peer : state_.peers()) {
    if (!reports_.contains(peer)) reports_[peer].failure = "it was added meanwhile";
  }
  for (auto& [id, report] : reports_) {
    if (!report.is_final()) report.failure = "there is no other server to compare it with";
    result.replicas.push_back({.id = id, .digest = report.digest, .not_compared = report.failure});
  }
  if (result.passed()) all_agreed_at(result.index);
  return result;
}

}  // namespace coracle::raft
