// Decides when a new cluster is bootstrapped: once all its members have met, and all of them are
// new. So servers that have lost their data cannot form an empty cluster under the old name. Some
// or all of them may have data that was restored; then it must be the same data. (M9, M13)
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <coracle/raft/events.h>
#include <coracle/raft/log/binary.h>
#include <coracle/raft/membership.h>
#include <coracle/raft/release.h>
#include <coracle/raft/types.h>

namespace coracle::raft {

class Bootstrap {
 public:
  // What a new member says about itself: its data directory; the newest release that its program
  // knows, and the newest that it accepts; and what its data was restored from, if it has any.
  struct Newcomer {
    std::uint64_t directory = 0;
    Release knows{};
    Release accepts{};
    std::optional<Origin> restored{};
    Release needs{};  // only of this server: the version of its restored data
    std::string state_machine{};
    std::string address{};  // where it answers; empty if that is not known
    StateMachineKind state_machine_kind{};

    [[nodiscard]] static Newcomer of(const Incarnation& incarnation, const Binary& binary) {
      return {.directory = incarnation.directory,
              .knows = binary.knows,
              .accepts = binary.accepts,
              .state_machine = binary.state_machine,
              .state_machine_kind = binary.state_machine_kind};
    }

    friend bool operator==(const Newcomer&, const Newcomer&) = default;
  };

  // For the server `self`. Without `members` there is nothing to bootstrap.
  Bootstrap(ServerId self, const Newcomer& about_self, Addresses members)
      : self_(self), about_self_(about_self), members_(std::move(members)) {}

  // Return     the members that are to bootstrap it, and their ids.
  [[nodiscard]] const Addresses& members() const { return members_; }
  [[nodiscard]] std::vector<ServerId> ids() const;
  [[nodiscard]] const std::optional<Origin>& restored() const { return about_self_.restored; }

  // Notes the answer of another new member, and the members that it was started with.
  //   Returns    whether it has not given the same answer before.
  bool meet(ServerId member, const Newcomer& newcomer, const std::vector<ServerId>& members);
  // The same for one that belongs to a cluster already.
  bool meet_member_of_another(ServerId member);
  // A member has gone: it may come back with another directory.
  void leave(ServerId member) { met_.erase(member); }
  [[nodiscard]] Obstacle obstacle(ServerId member) const;
  // Returns    what keeps members that are there from taking part, one sentence each; empty if
  //            nothing does.
  [[nodiscard]] std::string problem() const;

  // Returns    the servers that this one still waits for: those with an obstacle; and then the
  //            one that bootstraps the cluster, unless that is this server.
  [[nodiscard]] std::vector<ServerId> awaited() const;

  // Returns    whether this server must bootstrap the cluster now. The one with the lowest id does,
  //            of those with data if there are any.
  [[nodiscard]] bool is_due() const;
  // Returns    the first configuration, with the newest release that all members accept. If some
  //            have data, only they vote: the others first have to get it. Then its version is 1,
  //            as after a change of the members: the lists that servers are started with count no
  //            more. And it has the addresses where the members have answered: those in the data
  //            may belong to the old cluster.
  //   Requires   is_due().
  [[nodiscard]] Membership first_configuration(ClusterId cluster) const;

 private:
  struct Answer {
    Newcomer newcomer{};
    std::vector<ServerId> members{};
    bool has_cluster = false;

    friend bool operator==(const Answer&, const Answer&) = default;
  };

  [[nodiscard]] const Newcomer& newcomer(ServerId member) const {
    return member == self_ ? about_self_ : met_.at(member).newcomer;
  }
  [[nodiscard]] ServerId initiator() const;
  [[nodiscard]] bool fits(const Newcomer& other, const std::vector<ServerId>& members) const;
  bool note(ServerId member, Answer answer);

  ServerId self_;
  Newcomer about_self_;
  Addresses members_;
  std::map<ServerId, Answer> met_;
};

}  // namespace coracle::raft
