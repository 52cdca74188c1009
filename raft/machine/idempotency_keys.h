// The idempotency keys in use, with their results. Part of the replicated state. (R13)
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include <coracle/raft/log/keyed_command.h>
#include <coracle/raft/machine/timers.h>

namespace coracle::raft {

// Times are those of the SteadyClock. No key is dropped before its time: new keys are refused
// instead.
class IdempotencyKeys {
 public:
  // Only the leader looks at it: results may have other sizes in another binary.
  static constexpr std::size_t kBytesMax = std::size_t{256} << 20;

  // Returns    the result of the entry (keyed_result()); nothing if the command is to be applied,
  //            and then passed to answered().
  [[nodiscard]] std::optional<SharedBytes> look_up(const KeyedCommand& command, std::int64_t time);
  void answered(const KeyedCommand& command, std::int64_t time, const SharedBytes& result);

  // Drops some expired keys, which changes no result.
  void collect(std::int64_t time);

  [[nodiscard]] std::size_t size() const { return expiries_.size(); }
  [[nodiscard]] std::size_t bytes() const { return expiries_.bytes(); }

  // As in ReplicatedTimers.
  [[nodiscard]] std::unique_ptr<StateImage> image() const { return expiries_.image(); }
  [[nodiscard]] Task<> read(SnapshotReader& in, std::uint64_t count) {
    return expiries_.read(in, count);
  }

 private:
  ReplicatedTimers expiries_;  // each holds the fingerprint, and then the result
};

}  // namespace coracle::raft
