// The latest events that commands have published. All readers share it, so a slow reader costs
// nothing. Pure. (R10)
#pragma once

#include <cstddef>
#include <deque>
#include <string_view>
#include <tuple>
#include <vector>

#include <coracle/raft/command.h>
#include <coracle/raft/watch.h>

namespace coracle::raft {

// Its positions name no cluster: restored data has none yet.
class EventHistory {
 public:
  // All events after `begin`, up to the entry `end`.
  struct Excerpt {
    WatchPosition begin{};
    std::vector<WatchEvent> events{};
    LogIndex end = 0;

    static auto fields(auto& self) { return std::tie(self.begin, self.events, self.end); }
  };

  EventHistory() = default;
  explicit EventHistory(Excerpt excerpt);

  // Return     the first and the last position from which it can be read.
  [[nodiscard]] WatchPosition begin() const { return begin_; }
  [[nodiscard]] WatchPosition end() const { return {.index = end_}; }

  // Adds the events of the next entry.
  void append(std::vector<CommandEffects::Published> events);
  // Drops the oldest events, until the rest take at most this much memory. Keeps those of the last
  // command that has any, however large they are, and all after `needed`.
  void trim(std::size_t bytes_max, WatchPosition needed);

  // Returns    the next events whose keys begin with `prefix`: at least one, as many as fit into
  //            `bytes_max`, and those of whole commands if possible.
  //   Requires   after >= begin().
  [[nodiscard]] WatchBatch read(WatchPosition after, std::string_view prefix,
                                std::size_t bytes_max) const;
  // Returns    the latest events, until they exceed `bytes_max`.
  [[nodiscard]] Excerpt latest(std::size_t bytes_max) const;

 private:
  std::deque<WatchEvent> events_;
  std::size_t bytes_ = 0;
  WatchPosition begin_{};
  LogIndex end_ = 0;
};

}  // namespace coracle::raft
