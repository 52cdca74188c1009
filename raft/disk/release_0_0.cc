#include <coracle/raft/disk/release_0_0.h>

#include <xxhash.h>

#include <array>

#include <coracle/raft/log/little_endian.h>

namespace coracle::raft::release_0_0 {

std::uint64_t derived_directory(std::uint64_t common, ServerId server) {
  const std::array<std::uint64_t, 2> seed{common, server};
  return XXH3_64bits(seed.data(), sizeof seed) | 1U;  // never 0
}

// Servers that are started with other ids get another cluster, so that a mistyped list cannot form
// a second majority.
Membership first_members(ClusterId cluster, const Addresses& members) {
  Membership membership{.release = kRelease};
  std::vector<std::uint64_t> seed{cluster};
  for (const auto& [id, address] : members) {
    membership.members.push_back(
        {.id = id, .directory = derived_directory(cluster, id), .address = address});
    seed.push_back(id);
  }
  membership.cluster = XXH3_64bits(seed.data(), seed.size() * sizeof seed.front()) | 1U;
  return membership;
}

HardStateRecord read_record(std::span<const std::byte> slot) {
  const auto word = [&](std::size_t n) { return get_little_endian<std::uint64_t>(slot, 8 * n); };
  return {.server = word(3),
          .incarnation = {.directory = derived_directory(word(2), word(3)), .start = word(5)},
          .hard_state = {.term = word(8), .vote = word(9)},
          .change = word(6),
          .saved = word(7),
          .log = {.made = word(10) != 0, .change = word(11)},
          .first_release = {.cluster = word(2), .directory = word(4)}};
}

SegmentHeader read_header(std::span<const std::byte> block) {
  const auto word = [&](std::size_t n) { return get_little_endian<std::uint64_t>(block, 8 * n); };
  return {.server = word(3),
          .directory = word(4),
          .number = word(5),
          .size = word(6),
          .format = kFirstLogFormat,
          .cluster = word(2)};
}

std::vector<std::uint64_t> words_of(const SegmentHeader& header) {
  return {header.cluster, header.server, header.directory, header.number, header.size};
}

bool has_written(const SegmentHeader& header, const FirstRelease& directory) {
  return header.format == kFirstLogFormat && header.cluster == directory.cluster &&
         header.directory == directory.directory;
}

std::optional<ClusterId> cluster_to_convert(const HardStateRecord& record,
                                            const Configurations& found) {
  if (record.first_release.directory == 0 || !found.empty()) return std::nullopt;
  return record.first_release.cluster;
}

// The server has only voted for members, which reveals some lists that lack a member.
std::string fault_of(const Addresses& members, ServerId self, const HardState& state) {
  for (const ServerId member : {self, state.vote}) {
    if (member == kNobody || members.contains(member)) continue;
    return "this directory is from Coracle 0.0, which did not store the members of a cluster, and "
           "server " +
           std::to_string(member) +
           " is missing: start the server with all of them, as before (`--members`)";
  }
  return {};
}

}  // namespace coracle::raft::release_0_0
