// How the log carries a change of the cluster version. identity/cluster_version.h decides what may
// change. (U1 to U4, U6)
#include <algorithm>

#include <coracle/raft/log/version_rules.h>
#include <coracle/raft/state/state.h>

namespace coracle::raft {

// Until it is committed, a change of the version may be undone, so it excludes nobody.
bool State::is_outdated(ServerId server) const {
  const LogIndex committed = std::max(commit_index_, log_.beginning().index);
  return has_configuration() && peers_.is_outdated(server, configurations_.at(committed).release);
}

// ---- As leader ----

// The other conditions of finalize_upgrade() hold within a round trip.
UpgradeWait State::release_waits_for(TimePoint now) const {
  if (role() != Role::leader) return {};
  const ClusterVersion& version = handshake_.version();
  UpgradeWait wait = version.waits_for(members(), peers_, *leading_, now);
  if (!wait.members.empty() || release().includes(version.binary().knows)) return wait;
  if (space_ != Space::enough) {
    wait.add(identity_.self, "has a full disk");
  } else if (applied_index_ < leading_->first_index) {
    wait.add(identity_.self, "still applies its log");
  }
  return wait;
}

void State::finalize_upgrade(TimePoint now) {
  const ClusterVersion& version = handshake_.version();
  if (!version.is_ahead_of(members()) || !may_change_members() || space_ != Space::enough) return;
  std::optional<Membership> next = version.finalized(members(), peers_, *leading_, now);
  if (!next) return;
  // A binary that turns out to be unable to apply the log must not have locked out the earlier one.
  const bool has_applied_log = applied_index_ >= leading_->first_index;
  if (has_applied_log || next->release.behaviour == release().behaviour)
    change_members(*std::move(next), now);
}

// A server that has only gone back to an earlier program gets the entries once it runs a newer one.
// But if a majority cannot read them, nothing can be committed any more: another leader, whose log
// lacks these entries, can go on.
void State::entries_unreadable(ServerId follower, TimePoint now) {
  Peer* const peer = peers_.find(follower);
  if (role() != Role::leader || peer == nullptr) return;
  peer->reads_entries = false;
  const auto reads = [this](ServerId voter) {
    return voter == identity_.self || peers_.member(voter).reads_entries;
  };
  if (configuration_.holds_for_majority(reads)) return;
  step_down(StepDown::unreadable, now);
  timer_.hold_back();
}

// ---- As follower ----

// An empty log gets its first entry, which may be from an earlier release.
void State::begin_with_release(const Release& release, TimePoint now) {
  if (log_.last().index > 0 || configurations_.at(0).release == release) return;
  Membership first = configurations_.at(0);
  first.release = last_release_ = release;
  if (!names_state_machine(release)) first.state_machine.reset();
  if (!records_kind(release)) first.state_machine_kind = {};
  if (!records_layout(release)) first.layout = {};
  changes_.add(Beginning{.configuration = encode(first)}, now);
  configurations_.restart_at(0, std::move(first));
}

// A configuration that is committed will stay, so this server cannot take part any more.
bool State::can_read(const AppendEntries& request, TimePoint now) {
  if (request.release && !handshake_.version().binary().knows.includes(*request.release))
    return false;
  LogIndex index = request.previous.index;
  for (const Entry& entry : request.entries) {
    ++index;
    if (entry.kind != EntryKind::configuration) continue;
    const std::optional<Objection> objection = handshake_.version().objection_to(entry.data);
    if (!objection) continue;
    if (request.commit >= index) {
      handshake_.refuse_fatally(*objection, request.header.from, for_handshake(now));
    }
    return false;
  }
  return true;
}

}  // namespace coracle::raft
