// Images of running servers, started on other machines while the originals go on. (D12)
#pragma once

#include <string>
#include <vector>

#include <coracle/raft/sim/cluster.h>

namespace coracle::raft::sim {

struct CloneSetup {
  // They are started with each other's addresses, as a second cluster would be; otherwise with the
  // flags of their originals.
  bool have_own_addresses = false;
  // None can reach its own original, so that only the other members can recognize it.
  bool are_hidden = false;
};

class Clones {
 public:
  // Copies the directories of these servers as they are now, and starts a process on each copy.
  //   Requires   that they are up.
  void start(RaftCluster& cluster, const std::vector<ServerId>& servers, CloneSetup setup);

  // Starts those again that have ended, as a supervisor does that ignores the exit status.
  void restart();

  // Returns    which one still runs, or has ended for another reason; an empty text once all have
  //            ended because they are copies.
  [[nodiscard]] std::string state() const;

 private:
  std::vector<coracle::sim::Host*> hosts_;
};

}  // namespace coracle::raft::sim
