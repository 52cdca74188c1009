#include <coracle/raft/membership.h>

#include <algorithm>
#include <utility>

#include <coracle/raft/log/little_endian.h>
#include <coracle/raft/log/version_rules.h>
#include <coracle/runtime/check.h>

namespace coracle::raft {
namespace {

constexpr std::uint32_t kJoins = 2;         // 0 is a learner, 1 a voter
constexpr std::uint64_t kNamesRelease = 0;  // instead of the cluster: a release comes first

bool names_release(const Membership& membership) {
  return membership.release != kUnnamedRelease || membership.cluster == 0;
}

// Reads the release, if there is one.
Release read_release(std::span<const std::byte>& bytes) {
  ValueReader in(bytes);
  if (in.number<std::uint64_t>() != kNamesRelease || in.failed()) return kUnnamedRelease;
  Release release;
  release.number = in.number<std::uint64_t>();
  release.behaviour = in.number<std::uint64_t>();
  if (in.failed()) return kUnnamedRelease;
  bytes = bytes.subspan(3 * sizeof(std::uint64_t));
  return release;
}

// Returns whether these can be the members of a cluster: malformed bytes may decode, too.
bool is_valid(const Membership& membership) {
  const std::vector<Member>& members = membership.members;
  if (members.empty() || members.size() > kMembersMax) return false;
  if (membership.state_machine.value_or("").size() > kStateMachineNameBytesMax) return false;
  if (membership.layout.description.size() > kLayoutBytesMax) return false;
  ServerId last = kNobody;
  for (const Member& member : members) {
    const bool is_founded = member.directory != 0;
    if (member.id <= last || is_founded != (membership.cluster != 0)) return false;
    last = member.id;
  }
  return std::ranges::any_of(members, &Member::votes);
}

}  // namespace

Configuration Membership::configuration() const {
  std::vector<ServerId> voters;
  std::vector<ServerId> learners;
  for (const Member& member : members) (member.votes ? voters : learners).push_back(member.id);
  return Configuration(std::move(voters), std::move(learners));
}

Addresses Membership::addresses() const {
  Addresses addresses;
  for (const Member& member : members) addresses.emplace(member.id, member.address);
  return addresses;
}

const Member* Membership::find(ServerId id) const {
  const auto found = std::ranges::find(members, id, &Member::id);
  return found == members.end() ? nullptr : &*found;
}

Membership Membership::with(Member member) const {
  Membership next = without(member.id);
  const auto place = std::ranges::upper_bound(next.members, member.id, {}, &Member::id);
  next.members.insert(place, std::move(member));
  return next;
}

Membership Membership::without(ServerId id) const {
  Membership next = *this;
  ++next.version;
  std::erase_if(next.members, [id](const Member& member) { return member.id == id; });
  return next;
}

Membership founded_by(const Addresses& members) {
  Membership membership{.cluster = 1};
  for (const auto& [id, address] : members) {
    membership.members.push_back({.id = id, .directory = id, .address = address});
  }
  return membership;
}

SharedBytes encode(const Membership& membership) {
  CORACLE_CHECK(is_valid(membership), "a configuration must name 1 to 64 members");
  ValueWriter out;
  if (names_release(membership)) {
    out.number(kNamesRelease);
    out.number(membership.release.number);
    out.number(membership.release.behaviour);
  }
  if (names_state_machine(membership.release)) {
    const auto kind = records_kind(membership.release) ? membership.state_machine_kind
                                                       : StateMachineKind::unknown;
    out.number(membership.state_machine ? 1 + static_cast<std::uint32_t>(kind) : 0U);
    if (membership.state_machine) out.text(*membership.state_machine);
  }
  if (records_layout(membership.release)) {
    out.number(membership.layout.hash);
    out.text(membership.layout.description.text());
  }
  out.number(membership.cluster);
  out.number(membership.version);
  for (const Member& member : membership.members) {
    CORACLE_CHECK(member.address.size() <= kAddressBytesMax, "an address must be short");
    out.number(member.id);
    out.number(member.directory);
    out.number(member.joins ? kJoins : std::uint32_t{member.votes});
    out.text(member.address);
  }
  return out.take();
}

Release release_of_membership(std::span<const std::byte> bytes) { return read_release(bytes); }

std::optional<Membership> decode_membership(std::span<const std::byte> bytes) {
  const std::size_t size = bytes.size();
  Membership membership;
  membership.release = read_release(bytes);
  const bool has_release = bytes.size() < size;
  if (membership.release.number > kNewestRelease) return std::nullopt;
  ValueReader in(bytes);
  const auto names = names_state_machine(membership.release) ? in.number<std::uint32_t>() : 0;
  const auto last_kind =
      records_kind(membership.release) ? StateMachineKind::custom : StateMachineKind::unknown;
  if (names > 1 + static_cast<std::uint32_t>(last_kind)) return std::nullopt;
  if (names > 0) {
    membership.state_machine = in.text();
    membership.state_machine_kind = static_cast<StateMachineKind>(names - 1);
  }
  if (records_layout(membership.release)) {
    membership.layout.hash = in.number<std::uint64_t>();
    membership.layout.description = SharedBytes(in.text());
  }
  membership.cluster = in.number<std::uint64_t>();
  membership.version = in.number<std::uint64_t>();
  while (in.has_more()) {
    Member member;
    member.id = in.number<std::uint64_t>();
    member.directory = in.number<std::uint64_t>();
    const auto kind = in.number<std::uint32_t>();
    member.votes = kind == 1;
    member.joins = kind == kJoins;
    member.address = in.text();
    if (kind > kJoins || member.address.size() > kAddressBytesMax) return std::nullopt;
    membership.members.push_back(std::move(member));
  }
  if (in.failed() || has_release != names_release(membership)) return std::nullopt;
  if (!is_valid(membership)) return std::nullopt;
  return membership;
}

std::string print_ids(const std::vector<ServerId>& servers) {
  std::string text;
  for (const ServerId server : servers) {
    if (!text.empty()) text += ',';
    text += std::to_string(server);
  }
  return text;
}

void Starts::note(const KnownStart& change, ServerId self) {
  if (change.server == self && change.start == 0) {
    if (!checkpoints.empty()) checkpoints.back() = change.checkpoint;
    accuser = change.accuser;
    return;
  }
  std::erase_if(known, [&](const KnownStart& one) { return one.server == change.server; });
  if (change.start > 0) known.push_back(change);
  // After a crash, there may still be starts of servers that have left.
  if (known.size() > kMembersMax) known.erase(known.begin());
}

bool remembers(std::uint64_t start, std::span<const std::uint64_t> draws, const KnownStart& known) {
  if (known.start > start) return false;
  const std::uint64_t later = start - known.start;  // starts since
  return later >= draws.size() || draws[draws.size() - 1 - later] == known.drawn;
}

}  // namespace coracle::raft
