// The idempotency keys in use, with their results. Part of the replicated state. (R13)
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include <coracle/raft/state/keyed_command.h>
#include <coracle/raft/state/timers.h>

namespace coracle::raft {

// Times are those of the SteadyClock. No key is dropped before its time: new keys are refused
// instead.
class IdempotencyKeys {
 public:
  // Equal on all servers, because it decides which commands are applied.
  static constexpr std::size_t kBytesMax = std::size_t{256} << 20;

  // Returns    the result of the entry (keyed_result()); nothing if the command is to be applied,
  //            and then passed to answered().
  [[nodiscard]] std::optional<SharedBytes> look_up(const KeyedCommand& command, std::int64_t time);
  void answered(const KeyedCommand& command, std::int64_t time, const SharedBytes& result);

  // Drops some expired keys, and decides whether there is room until the next call.
  //   Requires   as Sessions::limit_results().
  void collect(std::int64_t time);

  [[nodiscard]] std::size_t size() const { return expiries_.size(); }
  [[nodiscard]] bool is_full() const { return is_full_; }

  // As in ReplicatedTimers.
  [[nodiscard]] std::unique_ptr<StateImage> image() const { return expiries_.image(); }
  [[nodiscard]] Task<> read(SnapshotReader& in, std::uint64_t count, bool is_full);

 private:
  ReplicatedTimers expiries_;  // each holds the fingerprint, and then the result
  bool is_full_ = false;
};

}  // namespace coracle::raft
