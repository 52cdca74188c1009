// One server of a simulated cluster as the invariants see it.
#pragma once

#include <coracle/raft/sim/disk_inspector.h>
#include <coracle/raft/state/state.h>
#include <coracle/raft/types.h>
#include <coracle/runtime/time.h>

namespace coracle::raft::sim {

struct View {
  ServerId id = kNobody;
  const State& state;
  TimePoint now;            // its own clock
  Duration shortest_drawn;  // of the election timeouts in this incarnation
  Duration longest_drawn;
  const DiskInspector& disk;
  bool forgot = false;  // whether it runs on a directory that is not its latest one
};

}  // namespace coracle::raft::sim
