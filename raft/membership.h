// Who belongs to a cluster, as recorded in its log, and how a restarted server is recognized.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include <coracle/raft/log/configuration.h>
#include <coracle/raft/log/data_layout.h>
#include <coracle/raft/release.h>
#include <coracle/raft/shared_bytes.h>
#include <coracle/raft/types.h>

namespace coracle::raft {

inline constexpr std::size_t kMembersMax = 64;
inline constexpr std::size_t kAddressBytesMax = 255;
inline constexpr std::size_t kStateMachineNameBytesMax = 255;

// The members that a server is started with: their ids, and their addresses as host:port.
using Addresses = std::map<ServerId, std::string>;

struct Member {
  ServerId id = kNobody;
  std::uint64_t directory = 0;  // the number of the only data directory that it may run on
  std::string address{};        // host:port, for the other members
  bool votes = true;            // else it is a learner
  bool joins = false;           // a learner that becomes a voter once it has caught up

  // Returns    whether it is a learner that stays one.
  [[nodiscard]] bool is_read_replica() const { return !votes && !joins; }

  friend bool operator==(const Member&, const Member&) = default;
};

// A configuration of the cluster with everything that is recorded about its members. Data that was
// restored has one with cluster 0 until its new cluster is bootstrapped: that names the cluster
// version, and the members that are to bootstrap the cluster, but not their directories.
struct Membership {
  ClusterId cluster = 0;  // a random number, drawn when the cluster was bootstrapped
  // How many changes came before it: 0 for the first configuration. In restored data, the number of
  // its source instead: see Origin.
  std::uint64_t version = 0;
  std::vector<Member> members{};  // by ascending id; empty if there is no configuration
  Release release{};              // the cluster version after this configuration's entry
  // Its name, which may be empty; nothing if none is recorded yet, as before release 3.
  std::optional<std::string> state_machine{};
  StateMachineKind state_machine_kind{};  // unknown without a name, and before release 4
  DataLayout layout{};                    // of the state machine's data; none before release 5

  [[nodiscard]] bool empty() const { return members.empty(); }
  [[nodiscard]] Configuration configuration() const;
  // Returns    the ids and addresses of the members.
  [[nodiscard]] Addresses addresses() const;
  // Returns    the member with this id; nothing if there is none.
  [[nodiscard]] const Member* find(ServerId id) const;

  // Return     the next configuration: with a member added, or changed if there is one with its id;
  //            and without a member.
  [[nodiscard]] Membership with(Member member) const;
  [[nodiscard]] Membership without(ServerId id) const;

  friend bool operator==(const Membership&, const Membership&) = default;
};

// Returns    the first configuration of a cluster whose members have already met. The number of
//            each directory is the member's id. For benchmarks and tests: see
//            DiskStorage::open_founded().
[[nodiscard]] Membership founded_by(const Addresses& members);

// ---- Mechanism: the encoding ----

// Encodes a membership for the log and for messages. Little endian: cluster (u64), version (u64);
// then for each member its id (u64), directory (u64), role (u32: 0 learner, 1 voter, 2 learner that
// will vote), the length of its address (u32), and the address. Unless the release is
// kUnnamedRelease, there are 0 (u64), its number (u64) and its behaviour (u64) before all that, and
// also in restored data: binaries that know no other release refuse such a configuration, because
// for them no cluster has id 0. Since release 3, the behaviour is followed by 0 (u32), or by 1
// and the name of the state machine, in the form of an address. Since release 4, the
// StateMachineKind is added to that 1. Since release 5, the hash of the layout (u64) follows, and
// its description, in the form of an address.
//   Requires   1 to kMembersMax members; addresses of at most kAddressBytesMax bytes.
[[nodiscard]] SharedBytes encode(const Membership& membership);
// Returns    what encode() was given; nothing for any other bytes, and for those of a cluster
//            version that this binary does not know.
[[nodiscard]] std::optional<Membership> decode_membership(std::span<const std::byte> bytes);
// Returns    the cluster version that an encoded membership names, which may be a later one.
[[nodiscard]] Release release_of_membership(std::span<const std::byte> bytes);

// Returns    "1,2,3".
[[nodiscard]] std::string print_ids(const std::vector<ServerId>& servers);

// ---- Mechanism: starts ----

// Each start of a server draws a random number, and its directory keeps this many of them.
inline constexpr std::size_t kDrawsKept = 128;

// What a directory remembers about starts.
struct Starts {
  std::vector<std::uint64_t> draws{};  // of its own server, the latest last
  // The latest start of each other member that this server has met. If there is one of this server,
  // the directory was refused for good, because it is a copy.
  std::vector<KnownStart> known{};
  // The last checkpoint of each start in `draws`; 0 or empty if that is not known.
  std::vector<std::uint32_t> checkpoints{};
  // A member with proof that this directory has forgotten something.
  ServerId accuser = kNobody;

  // Applies a change (storage.h) for the server `self`. A change about `self` whose `start` is 0
  // has the checkpoint of the current start, and the accuser.
  void note(const KnownStart& change, ServerId self);

  friend bool operator==(const Starts&, const Starts&) = default;
};

// Returns    whether `known` was a start of this directory, which has been started `start` times
//            and drew `draws` at the latest of these starts. An old copy of a directory continues
//            counting like the original, but draws different numbers. A start before all of `draws`
//            is assumed to be remembered.
[[nodiscard]] bool remembers(std::uint64_t start, std::span<const std::uint64_t> draws,
                             const KnownStart& known);

}  // namespace coracle::raft
