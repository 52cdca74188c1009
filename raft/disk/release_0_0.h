// Everything that is needed to open a data directory of Coracle 0.0.
//
// That release stored the number of the cluster, which its operator chose, but no members, and its
// servers did not exchange the numbers of their directories. So at the first start:
//   - hard_state is replaced, and gives the directory a number that the other members can compute.
//     From then on, 0.0 refuses the directory;
//   - the log gets a first configuration, made of the members that the server is started with. The
//     servers need not meet for this, because each computes the same one.
// Its segments stay until a snapshot replaces them.
//
// hard_state has format 2: as format 5 up to the change of the log, but with the cluster at byte
// 16, so that the other numbers come 8 bytes later. The header of a segment has format 1, with the
// same difference to format 3.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include <coracle/raft/disk/hard_state.h>
#include <coracle/raft/disk/log_segment.h>
#include <coracle/raft/log/configurations.h>
#include <coracle/raft/membership.h>
#include <coracle/raft/release.h>

namespace coracle::raft::release_0_0 {

inline constexpr Release kRelease{.number = 0, .behaviour = 0};
inline constexpr std::uint64_t kHardStateFormat = 2;

// Returns    the record of a slot, as it is to be stored from now on.
[[nodiscard]] HardStateRecord read_record(std::span<const std::byte> slot);

// Convert the header of a segment from and to the words after its magic number and its format.
[[nodiscard]] SegmentHeader read_header(std::span<const std::byte> block);
[[nodiscard]] std::vector<std::uint64_t> words_of(const SegmentHeader& header);
// Returns    whether 0.0 has written this segment in the directory that had these numbers.
[[nodiscard]] bool has_written(const SegmentHeader& header, const FirstRelease& directory);

// Returns    the number of a data directory that no server has drawn: all servers of a cluster
//            compute the same ones, from a number that they have in common.
[[nodiscard]] std::uint64_t derived_directory(std::uint64_t common, ServerId server);
// Returns    the first configuration of a cluster, from the cluster id that its operator chose.
[[nodiscard]] Membership first_members(ClusterId cluster, const Addresses& members);

// Returns    the number of its cluster, if a directory still needs its first configuration.
[[nodiscard]] std::optional<ClusterId> cluster_to_convert(const HardStateRecord& record,
                                                          const Configurations& found);
// Returns    why these cannot be the members of the server's cluster; empty if they can.
[[nodiscard]] std::string fault_of(const Addresses& members, ServerId self, const HardState& state);

}  // namespace coracle::raft::release_0_0
