// The timers that commands have set. Part of the replicated state: built from the log alone, and
// the same on every server. (R9)
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include <coracle/raft/machine/packed_map.h>
#include <coracle/raft/snapshot.h>
#include <coracle/runtime/task.h>

namespace coracle::raft {

// Times are those of the SteadyClock, and not negative. No call blocks the loop for long, even with
// millions of timers.
class ReplicatedTimers {
 public:
  struct Fired {
    std::string key;
    std::string command;
  };

  // Replaces any timer with this key.
  void set(std::string_view key, std::int64_t deadline, std::string_view command);
  void cancel(std::string_view key);
  // Removes the first timer, if it is due at `time`.
  [[nodiscard]] std::optional<Fired> take_due(std::int64_t time);

  // Returns    the command of a timer that is not due at `time`. Valid until the timers change.
  [[nodiscard]] std::optional<std::string_view> find_pending(std::string_view key,
                                                             std::int64_t time);

  [[nodiscard]] std::size_t size() const { return queue_.size(); }
  [[nodiscard]] std::size_t bytes() const { return deadlines_.bytes() + queue_.bytes(); }
  [[nodiscard]] std::optional<std::int64_t> first_deadline() const;
  // Returns    how many timers are due at `time`, up to `count_max`.
  [[nodiscard]] std::size_t count_due(std::int64_t time, std::size_t count_max) const;

  // Returns    an image with one record for each block of `queue_` (PackedMap::Blocks).
  [[nodiscard]] std::unique_ptr<StateImage> image() const;
  // Adds so many timers from the records of an image.
  //   Throws     Error when they cannot be read.
  [[nodiscard]] Task<> read(SnapshotReader& in, std::uint64_t count);

 private:
  // Deadlines are 8 bytes in big endian, so that they sort as texts.
  PackedMap deadlines_;  // by key
  PackedMap queue_;      // commands, by deadline and key
};

}  // namespace coracle::raft
