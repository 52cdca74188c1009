#include <coracle/raft/peers/peers.h>

#include <algorithm>
#include <limits>
#include <utility>

#include <coracle/runtime/check.h>

namespace coracle::raft {

Peers::Peers(const Membership& membership, ServerId self, const std::vector<KnownStart>& known) {
  for (const Member& member : membership.members) {
    if (member.id != self) members_[member.id].directory = member.directory;
  }
  for (const KnownStart& start : known) {
    Peer* const peer = find(start.server);
    if (peer == nullptr || peer->directory != start.directory) continue;  // that of a predecessor
    peer->known = start;
    peer->life = start.start;
  }
}

const Peer* Peers::find(ServerId server) const {
  const auto found = members_.find(server);
  return found == members_.end() ? nullptr : &found->second;
}

Peer* Peers::find(ServerId server) {
  const auto found = members_.find(server);
  return found == members_.end() ? nullptr : &found->second;
}

const Peer& Peers::member(ServerId server) const {
  const Peer* const found = find(server);
  CORACLE_CHECK(found != nullptr, "the server must be another member");
  return *found;
}

Peer& Peers::member(ServerId server) {
  Peer* const found = find(server);
  CORACLE_CHECK(found != nullptr, "the server must be another member");
  return *found;
}

Peer& Peers::member_or_stranger(ServerId server) {
  Peer* const found = find(server);
  return found == nullptr ? stranger_ : *found;
}

std::vector<ServerId> Peers::change(const Membership& membership, ServerId self, TimePoint now,
                                    LogIndex next, RequestId last_request) {
  std::map<ServerId, Peer> before = std::exchange(members_, {});
  for (const Member& member : membership.members) {
    if (member.id == self) continue;
    const auto known = before.find(member.id);
    if (known != before.end() && known->second.directory == member.directory) {
      members_.insert(before.extract(known));
      continue;
    }
    Peer& peer = members_[member.id];
    peer.directory = member.directory;
    peer.heard = now;
    peer.progress.begin(next, last_request);
  }
  std::erase_if(expected_,
                [&](const auto& each) { return each.second.version <= membership.version; });
  std::vector<ServerId> gone;
  gone.reserve(before.size());
  for (const auto& [id, peer] : before) gone.push_back(id);
  return gone;
}

bool Peers::is_expected(ServerId server, std::uint64_t directory) const {
  const auto found = expected_.find(server);
  return found != expected_.end() && found->second.directory == directory;
}

void Peers::begin_leadership(TimePoint now, LogIndex next) {
  for (auto& [id, peer] : members_) {
    peer.heard = now;
    peer.proven_until = TimePoint::min();
    peer.durable = peer.missed = {};
    peer.is_full = peer.refuses_entries = false;
    peer.progress.begin(next);
    peer.receives = 0;
    peer.goal_set.reset();
    peer.read_sent = peer.read_answered = 0;
    peer.commit_sent = 0;
    peer.fitness = {};
    peer.storing = Lag::unknown();
    peer.keeps_up = false;
    peer.fit_since = kNever;
  }
}

LogIndex Peers::lowest_next() const {
  LogIndex lowest = std::numeric_limits<LogIndex>::max();
  for (const auto& [id, peer] : members_) lowest = std::min(lowest, peer.progress.next());
  return lowest;
}

LogIndex Peers::matched_by_all(LogIndex own) const {
  for (const auto& [id, peer] : members_) own = std::min(own, peer.progress.matched());
  return own;
}

}  // namespace coracle::raft
