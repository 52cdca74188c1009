#include <coracle/raft/peers/peers.h>

#include <utility>

#include <coracle/runtime/check.h>

namespace coracle::raft {

void Peer::begin_incarnation(std::uint64_t start) {
  incarnation = start;
  proposals = {};
  binary.reset();
  reads_entries = true;
  timing.reset();
  faults_reported.clear();
}

Peers::Peers(const Membership& membership, ServerId self, const std::vector<KnownStart>& known) {
  for (const Member& member : membership.members) {
    if (member.id != self) members_[member.id].directory = member.directory;
  }
  for (const KnownStart& start : known) {
    Peer* const peer = find(start.server);
    if (peer == nullptr || peer->directory != start.directory) continue;  // that of a predecessor
    peer->known = start;
    peer->incarnation = start.start;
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

std::vector<ServerId> Peers::change(const Membership& membership, ServerId self) {
  std::map<ServerId, Peer> before = std::exchange(members_, {});
  for (const Member& member : membership.members) {
    if (member.id == self) continue;
    const auto known = before.find(member.id);
    if (known != before.end() && known->second.directory == member.directory) {
      members_.insert(before.extract(known));
      continue;
    }
    members_[member.id].directory = member.directory;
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

}  // namespace coracle::raft
