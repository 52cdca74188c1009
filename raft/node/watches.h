// The readers of a node's events. An event wakes only the readers whose prefix it matches. (R10)
#pragma once

#include <cstddef>
#include <map>
#include <span>
#include <string>
#include <string_view>

#include <coracle/raft/machine/applier.h>
#include <coracle/raft/machine/event_history.h>
#include <coracle/raft/node/core.h>
#include <coracle/raft/node/reads.h>
#include <coracle/raft/watch.h>
#include <coracle/runtime/task.h>

namespace coracle::raft {

class Watches {
 public:
  Watches(NodeCore& node, Reads& reads) : node_(node), reads_(reads) {}

  // See Node::watch(). Only a single event may exceed `bytes_max`.
  [[nodiscard]] Task<WatchBatch> watch(WatchPosition after, std::string prefix, Duration wait_max,
                                       std::size_t bytes_max = std::size_t{256} << 10);
  // Returns    the position after the last entry that was applied.
  [[nodiscard]] WatchPosition position() const;
  [[nodiscard]] const EventHistory& history() const { return history_; }
  [[nodiscard]] std::size_t waiting() const { return waiting_; }

  // Takes the events of the next entries.
  void publish(std::span<Applied> applied);
  // The state was replaced, and this is what is known of its events.
  void restart(EventHistory::Excerpt known);
  // Ends the waits of all readers early, so that they learn the current position: a server that
  // starts from a snapshot of the current state will accept no earlier position.
  void report_progress();
  // Lets all readers look again, because the server stops.
  void wake_all();

 private:
  class Reader;
  using Readers = std::multimap<std::string_view, Reader*>;  // by prefix

  void wake(std::string_view key);
  [[nodiscard]] WatchBatch with_cluster(WatchBatch batch) const;

  NodeCore& node_;
  Reads& reads_;
  EventHistory history_;
  std::map<std::size_t, Readers> readers_;  // by the length of their prefixes
  // How many readers were woken at each position, and have not run yet: their events are kept.
  std::map<WatchPosition, std::size_t> woken_;
  std::size_t waiting_ = 0;
  std::size_t reports_ = 0;  // calls of report_progress()
};

}  // namespace coracle::raft
