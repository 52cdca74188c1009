// Which binaries may serve a cluster, and when its upgrade is finalized. The cluster version
// (release.h) and the name, kind and layout of the state machine are part of the configuration. So
// a leader changes them with an entry, each server works by them from the next entry on, and if the
// entry is deleted, the earlier ones hold again. (U1 to U3, U6, U8)
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <coracle/raft/identity/verdict.h>
#include <coracle/raft/log/binary.h>
#include <coracle/raft/membership.h>
#include <coracle/raft/options.h>
#include <coracle/runtime/time.h>

namespace coracle::raft {

struct Leading;  // peers/leading.h
class Peers;     // peers/peers.h

// Returns    why a server cannot join a cluster of this version, whose state machine has this name
//            and kind, as "is too old: ..."; empty if it can.
[[nodiscard]] std::string why_cannot_join(const Binary& newcomer, const Release& version,
                                          const std::string& name, StateMachineKind kind = {});

// What a StateMachine says of itself.
struct MachineTraits {
  std::uint64_t newest_behaviour = 1;
  std::string name{};
  StateMachineKind kind{};
  LayoutRules layout{};
};

class StateMachine;
[[nodiscard]] MachineTraits traits_of(const StateMachine& machine);

// What keeps an upgrade from being finalized.
struct UpgradeWait {
  std::vector<ServerId> members{};
  std::string reasons{};  // as "server 3 does not answer"; empty if there is none

  void add(ServerId member, const std::string& reason);
};

class ClusterVersion {
 public:
  //   Requires   a name of at most kStateMachineNameBytesMax bytes.
  ClusterVersion(const Options& options, MachineTraits machine);

  // Returns    the binary of this server.
  [[nodiscard]] const Binary& binary() const { return own_; }

  // Return     why this server cannot work by a configuration; nothing if it can. An encoded
  //            configuration may be from a later version.
  [[nodiscard]] std::optional<Objection> objection_to(const Membership& members) const;
  [[nodiscard]] std::optional<Objection> objection_to(const SharedBytes& configuration) const;
  // The same for only the name and the kind of the state machine.
  [[nodiscard]] std::optional<Objection> objection_to_machine(const Membership& members) const;

  // Returns    the name of the cluster's state machine; this server's, while the cluster has none.
  [[nodiscard]] const std::string& state_machine_of(const Membership& members) const {
    return members.state_machine ? *members.state_machine : own_.state_machine;
  }

  // Returns    `members` with this server's layout, if they work by its newest service version.
  //            Until then an earlier binary may come back, which lacks the new fields.
  [[nodiscard]] Membership with_own_layout(Membership members) const;

  // ---- As leader ----
  // Returns    whether this server would accept a later version than the cluster has, or can
  //            record a kind or a layout that it lacks.
  [[nodiscard]] bool is_ahead_of(const Membership& members) const {
    return !members.release.includes(own_.accepts) || can_add_kind(members) ||
           can_record_layout(members);
  }
  // Returns    the configuration that finalizes the upgrade to the newest version that all members
  //            accept; nothing while a member is silent, or has another state machine.
  [[nodiscard]] std::optional<Membership> finalized(const Membership& members, const Peers& peers,
                                                    const Leading& leading, TimePoint now) const;
  // Returns    the members, this server included, that hold up the upgrade to the newest version
  //            that any member knows.
  [[nodiscard]] UpgradeWait waits_for(const Membership& members, const Peers& peers,
                                      const Leading& leading, TimePoint now) const;

 private:
  // Returns    why a member with this binary holds up the upgrade to `next`; empty if it does not.
  [[nodiscard]] std::string obstacle_in(const Binary& binary, const Release& next) const;
  [[nodiscard]] bool can_add_kind(const Membership& members) const;
  [[nodiscard]] bool can_record_layout(const Membership& members) const;
  [[nodiscard]] std::optional<Objection> objection_to_layout(const Membership& members) const;
  [[nodiscard]] bool has_same_machine(const Binary& other) const;
  // Returns    the binary of a member; nothing if the member is silent.
  [[nodiscard]] const Binary* binary_of(ServerId member, const Peers& peers, const Leading& leading,
                                        TimePoint now) const;

  Binary own_;
  LayoutRules layout_;
};

}  // namespace coracle::raft
