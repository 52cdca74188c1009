#include <coracle/raft/sim/log_invariants.h>

#include <xxhash.h>

#include <algorithm>
#include <array>
#include <utility>

#include <coracle/runtime/check.h>

namespace coracle::raft::sim {
namespace {

std::uint64_t hash_of(std::span<const std::byte> bytes, std::uint64_t seed) {
  return XXH3_64bits_withSeed(bytes.data(), bytes.size(), seed) | 1U;  // never 0
}

std::uint64_t hash_of(const raft::Entry& entry) {
  const auto kind = static_cast<std::uint64_t>(entry.kind);
  return hash_of(entry.data.view(), kind ^ static_cast<std::uint64_t>(entry.log_time) << 8U);
}

}  // namespace

// ---- Log Matching, Leader Append-Only ----

void LogMatching::started(const View& server) {
  seen_[server.id] = {};
  observe(server);
}

void LogMatching::observe(const View& server) {
  const Log& log = server.state.log();
  Seen& seen = seen_[server.id];
  const LogIndex last = log.last().index;
  const LogPosition begin = log.beginning();
  if (seen.terms.size() < begin.index) {  // it was restored, or installed, from a snapshot
    seen.terms.resize(begin.index);
    seen.terms.back() = begin.term;
  }
  const LogIndex before = seen.terms.size();
  const bool is_longer =
      last >= before && (before == 0 || log.at(before).term == seen.terms[before - 1]);
  const bool leads = server.state.role() == Role::leader;
  if (leads && seen.led == server.state.term()) {
    CORACLE_CHECK(is_longer, "a leader must only append to its log (Raft Figure 3)");
  }
  seen.led = leads ? server.state.term() : 0;
  LogIndex same = before;
  if (!is_longer) {  // entries were deleted, and perhaps others appended
    same = begin.index;
    while (same < std::min(last, before) && log.at(same + 1).term == seen.terms[same]) ++same;
  }
  seen.terms.resize(same);
  for (LogIndex index = same + 1; index <= last; ++index) {
    check_entry(server, index);
    seen.terms.push_back(log.at(index).term);
  }
}

// An entry has the same content and the same previous entry in every log: by induction all entries
// before it are the same, too.
void LogMatching::check_entry(const View& server, LogIndex index) {
  const Log& log = server.state.log();
  const Term previous = log.at(index - 1).term;
  const auto [found, is_new] = entries_.try_emplace(log.at(index), Entry{.previous = previous});
  CORACLE_CHECK(found->second.previous == previous,
                "logs that agree on an entry must agree on all entries before it (Raft Figure 3)");
  if (index < log.first_cached()) return;
  const std::uint64_t content = hash_of(log.entry(index));
  if (found->second.content == 0) found->second.content = content;
  CORACLE_CHECK(found->second.content == content,
                "entries with the same index and term must be equal (Raft Figure 3)");
  if (index == log.first_cached()) return;
  CORACLE_CHECK(log.entry(index).log_time >= log.entry(index - 1).log_time,
                "log time must never decrease, whatever the leaders' clocks say (R3)");
}

// ---- Leader Completeness, State Machine Safety ----

void Commitment::started(const View& server) {
  seen_[server.id] = {};
  disks_[server.id] = &server.disk;
}

void Commitment::elected(const View& server) {
  check_has_committed(server);
  const Log& log = server.state.log();
  Tail& tail = tails_[server.state.term()];
  tail.before = committed_.size();
  for (LogIndex index = tail.before + 1; index <= log.last().index; ++index) {
    tail.terms.push_back(log.at(index).term);
  }
}

void Commitment::observe(const View& server) {
  if (!server.state.has_configuration()) return;  // its data may still be exchanged
  Seen& seen = seen_[server.id];
  CORACLE_CHECK(server.state.commit_index() >= seen.commit, "the commit index must never decrease");
  CORACLE_CHECK(server.state.applied_index() <= server.state.commit_index(),
                "an entry must be committed before it is applied (Raft Figure 2)");
  const LogPosition begin = server.state.log().beginning();
  if (begin.index > 0) seen.commit = std::max(seen.commit, begin.index - 1);
  while (seen.commit < server.state.commit_index()) check_committed(server, ++seen.commit);
}

// Entries that were committed in the leader's own term are skipped: it committed them itself.
void Commitment::check_has_committed(const View& leader) const {
  for (LogIndex index = committed_.size(); index > 0; --index) {
    if (committed_in_[index - 1] >= leader.state.term()) continue;
    const LogPosition entry{.term = committed_[index - 1], .index = index};
    CORACLE_CHECK(index < leader.state.log().beginning().index || leader.state.log().holds(entry),
                  "a leader must have all entries committed in earlier terms (Raft Figure 3)");
    return;  // by Log Matching it also holds all entries before this one
  }
}

// Leaders only append, so they still have all entries that they had when they were elected.
// (LogMatching)
void Commitment::check_later_leaders(LogPosition committed, Term in) const {
  for (auto later = tails_.upper_bound(in); later != tails_.end(); ++later) {
    const Tail& tail = later->second;
    const LogIndex at = committed.index - tail.before - 1;
    CORACLE_CHECK(at < tail.terms.size() && tail.terms[at] == committed.term,
                  "leaders of later terms must have what an old leader commits (Raft Figure 3)");
  }
}

// A server that lost its disk may have acknowledged the entry before. It never votes again, so
// every majority that elects a leader still includes a server with the entry.
bool Commitment::is_stored(const raft::Configuration& by, LogPosition entry) const {
  const auto stored = std::ranges::count_if(by.voters(), [&](ServerId voter) {
    const auto disk = disks_.find(voter);
    if (disk == disks_.end()) return false;
    return disk->second->was_lost() || holds(disk->second->log(), entry);
  });
  return static_cast<std::size_t>(stored) > by.voters().size() / 2;
}

void Commitment::check_committed(const View& server, LogIndex index) {
  const LogPosition entry = server.state.log().at(index);
  if (index <= committed_.size()) {
    CORACLE_CHECK(committed_[index - 1] == entry.term,
                  "two servers must not commit different entries at one index (Raft Figure 3)");
    return;
  }
  const LogPosition up_to = server.state.log().at(server.state.commit_index());
  if (server.state.role() == Role::leader) {  // and not one that has stepped down in this pass
    CORACLE_CHECK(up_to.term == server.state.term(),
                  "a leader must commit only entries of its own term by counting (Raft §5.4.2)");
  }
  // The leader may have changed the members since, in the same pass.
  const Configurations& configurations = server.state.configurations();
  const raft::Configuration before = configurations.at(server.state.commit_index()).configuration();
  CORACLE_CHECK(is_stored(server.state.configuration(), up_to) || is_stored(before, up_to),
                "a committed entry must be durable on a majority (Raft §5.3, B36)");
  check_later_leaders(entry, up_to.term);
  committed_.push_back(entry.term);
  committed_in_.push_back(up_to.term);
}

void Commitment::applied(const View& server, const Command& command) {
  observe(server);
  Seen& seen = seen_[server.id];
  CORACLE_CHECK(command.index > seen.applied, "commands must be applied in the order of the log");
  seen.applied = command.index;
  if (!server.state.has_configuration()) return;
  CORACLE_CHECK(command.index <= committed_.size(),
                "a command must be committed before it is applied");
  // By other rules, the same command may do something else.
  const std::array<std::uint64_t, 6> context{
      static_cast<std::uint64_t>(command.log_time),
      static_cast<std::uint64_t>(command.steady_time.count()),
      command.behaviour,
      command.term,
      command.fencing_token,
      hash_of(std::as_bytes(std::span(command.timer.value_or(""))), 0)};
  const std::uint64_t content =
      hash_of(command.data, hash_of(std::as_bytes(std::span(context)), 0));
  const auto first = applied_.try_emplace(command.index, content).first;
  CORACLE_CHECK(first->second == content,
                "two servers must not apply different commands at one index (Raft Figure 3)");
}

void Commitment::begin_anew() {
  Commitment next;
  next.committed_ = std::move(committed_);
  next.committed_in_ = std::move(committed_in_);
  *this = std::move(next);
}

void Commitment::forget_after(LogIndex last) {
  committed_.resize(std::min<std::size_t>(committed_.size(), last));
  committed_in_.resize(committed_.size());
}

void SameState::observe(LogIndex index, std::uint64_t content) {
  CORACLE_CHECK(contents_.try_emplace(index, content).first->second == content,
                "servers that have applied the same entries must have the same state (S1)");
}

// ---- Match indices ----

void MatchIsDurable::started(const View& server) {
  disks_[server.id] = &server.disk;
  leaders_.erase(server.id);
}

void MatchIsDurable::observe(const View& server) {
  if (server.state.role() != Role::leader) return;
  Leadership& leadership = leaders_[server.id];
  if (std::exchange(leadership.term, server.state.term()) != server.state.term()) {
    leadership.matched.clear();
  }
  for (const ServerId follower : server.state.peers()) {
    const LogIndex matched = server.state.progress(follower).matched();
    if (std::exchange(leadership.matched[follower], matched) != matched && matched > 0) {
      check_match(server, follower, matched);
    }
  }
}

// The follower's disk was read when it acknowledged this entry, so it need not be read again.
void MatchIsDurable::check_match(const View& leader, ServerId follower, LogIndex matched) const {
  if (matched < leader.state.log().beginning().index) return;
  const LogPosition entry = leader.state.log().at(matched);
  const auto found = disks_.find(follower);
  CORACLE_CHECK(found != disks_.end(), "a server must have started before it stores entries");
  const DiskInspector& disk = *found->second;
  if (disk.was_lost() || holds(disk.log_as_read(), entry) || holds(disk.log(), entry)) return;
  CORACLE_CHECK(
      disk.has_held(entry) && disk.read().term > leader.state.term(),
      "a match index must count only what the follower's disk holds (Raft Figure 2, B36)");
}

// ---- Snapshots ----

void SnapshotBeforeBeginning::observe(const View& server) {
  const LogIndex index = server.state.log().beginning().index;
  if (index == 0) return;
  Begin& begin = begins_[server.id];
  const bool is_new = std::exchange(begin.index, index) != index;
  if (!is_new && begin.is_durable) return;
  CORACLE_CHECK(!is_new || server.disk.has_snapshot(index, server.state.commit_index()),
                "a log must not begin before a durable snapshot includes what is gone (S4)");
  CORACLE_CHECK(server.disk.can_restore(),
                "a snapshot must stay until the log durably begins after it (S4, B48)");
  begin.is_durable = server.disk.log().beginning().index >= index;
}

// ---- Durable ----

// Logs that end with the same entry are identical. (LogMatching)
void DurableBeforeAcknowledged::started(const View& server) {
  const LogPosition durable = server.disk.log().last();
  const LogPosition found = server.state.log().last();
  CORACLE_CHECK(found >= durable, "a start must find the whole log that is on the disk (D5, B53)");
  CORACLE_CHECK(found <= durable, "a start must make the log that it finds durable (D10)");
}

void DurableBeforeAcknowledged::sends(const Message& message, const View& server) {
  LogPosition told;
  if (message.kind == MessageKind::append_entries_reply && message.granted) told = message.matched;
  if (message.kind == MessageKind::request_vote) told = message.log;
  if (message.kind == MessageKind::pre_vote && message.trial) told = message.log;
  if (told.index == 0) return;
  if (holds(server.disk.log(), told)) return;
  // It was durable when the reply was decided, and another leader's entries have replaced it since.
  const bool is_replaced = message.kind == MessageKind::append_entries_reply &&
                           message.term < server.state.term() && server.disk.has_held(told);
  CORACLE_CHECK(is_replaced,
                "an entry must be durable before a message claims it (Raft Figure 2, V11)");
}

}  // namespace coracle::raft::sim
