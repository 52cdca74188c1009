// What has changed in the network between the servers of a simulated cluster.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <coracle/raft/sim/cluster.h>
#include <coracle/raft/types.h>
#include <coracle/runtime/time.h>

namespace coracle::raft::service_detail {

// One direction between two servers.
struct LinkState {
  ServerId from = kNobody;
  ServerId to = kNobody;
  bool cut = false;  // or a firewall rejects everything
  Duration delay{};  // how much longer messages take than usual, at most

  friend bool operator==(const LinkState&, const LinkState&) = default;
};

class LinkStates {
 public:
  // Returns    the links that have changed since the last look.
  [[nodiscard]] std::vector<LinkState> look(const sim::RaftCluster& cluster);

  // Returns    those that are cut or slow.
  [[nodiscard]] std::vector<LinkState> impaired() const;
  // Returns    whether none of the two directions between two servers is cut.
  [[nodiscard]] bool connect(ServerId one, ServerId other) const;

 private:
  std::map<std::pair<ServerId, ServerId>, LinkState> impaired_;
};

// Returns    sentences about changes, such as "The network is cut: A on one side, B and C on the
//            other."
[[nodiscard]] std::vector<std::string> describe(const std::vector<LinkState>& changes,
                                                const std::function<std::string(ServerId)>& name);

}  // namespace coracle::raft::service_detail
