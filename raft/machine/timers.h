// The timers that commands have set. Part of the replicated state: built from the log alone, and
// the same on every server. (R9)
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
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
  // Removes the first timer, if it is due at `time`. Returns at most so much of its command.
  [[nodiscard]] std::optional<Fired> take_due(std::int64_t time, std::size_t bytes_max = SIZE_MAX);

  // Returns    the command of a timer that is not due at `time`. Valid until the timers change.
  [[nodiscard]] std::optional<std::string_view> find_pending(std::string_view key,
                                                             std::int64_t time);

  [[nodiscard]] std::size_t size() const { return queue_.size(); }
  [[nodiscard]] std::size_t bytes() const { return deadlines_.bytes() + queue_.bytes(); }
  // Returns    what one timer adds to bytes().
  [[nodiscard]] static std::size_t bytes_of(std::string_view key, std::string_view command);
  [[nodiscard]] std::optional<std::int64_t> first_deadline() const;
  // Returns    how many timers are due at `time`, up to `count_max`.
  [[nodiscard]] std::size_t count_due(std::int64_t time, std::size_t count_max) const;
  // Returns    the deadline by which so many timers, or commands of so many bytes, are due; at most
  //            the last one.
  [[nodiscard]] std::optional<std::int64_t> deadline_of_first(std::size_t count,
                                                              std::size_t bytes) const;

  // Returns    an image with one record for each block of `queue_` (PackedMap::Blocks).
  [[nodiscard]] std::unique_ptr<StateImage> image() const;
  // Reads so many timers from the records of an image.
  //   Throws     Error when they cannot be read; then it is only fit to be replaced.
  //   Requires   that it is empty.
  [[nodiscard]] Task<> read(SnapshotReader& in, std::uint64_t count);
  // The same, to the timers that `choose` returns for each.
  using Choose = std::function<ReplicatedTimers&(std::string_view key, std::string_view command)>;
  [[nodiscard]] static Task<> read_into(SnapshotReader& in, std::uint64_t count, Choose choose);

  // Returns    an image that does not depend on how they are stored: a record for each timer that
  //            is due after `time`, with only the first bytes of its command.
  [[nodiscard]] std::unique_ptr<StateImage> image_to_compare(std::int64_t time,
                                                             std::size_t command_bytes) const;

 private:
  [[nodiscard]] Task<> index_queue();

  // Deadlines are 8 bytes in big endian, so that they sort as texts.
  PackedMap deadlines_;  // by key
  PackedMap queue_;      // commands, by deadline and key
};

}  // namespace coracle::raft
