// The idempotency keys in use, with their results. Part of the replicated state. (R13)
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include <coracle/raft/log/keyed_command.h>
#include <coracle/raft/machine/timers.h>

namespace coracle::raft {

// Times are those of the SteadyClock. No key is dropped before its time, but its result may be.
class IdempotencyKeys {
 public:
  // The default of Options::idempotency_bytes_max.
  static constexpr std::size_t kBytesMax = std::size_t{256} << 20;
  // A command is applied at most this long after its `since`, and its key is kept this much longer.
  // So a key that was within its lifetime when a request arrived is known to all of its attempts.
  static constexpr Duration kDelayMax = std::chrono::seconds(30);

  // Returns    the result of the entry (keyed_result()); nothing if the command is to be applied,
  //            and then passed to answered().
  [[nodiscard]] std::optional<SharedBytes> look_up(const KeyedCommand& command, std::int64_t time);
  void answered(const KeyedCommand& command, std::int64_t time, const SharedBytes& result);

  [[nodiscard]] bool knows(std::string_view key, std::int64_t time) {
    return long_.find_pending(key, time) || short_.find_pending(key, time);
  }

  // Drops some expired keys, which changes no result.
  void collect(std::int64_t time);

  // For the leader, which alone decides this: results may have other sizes in another binary.
  //   Returns    up to which expiry results must be dropped to free so many bytes, or as many as
  //              one entry may drop; nothing if no result is worth dropping.
  [[nodiscard]] std::optional<std::int64_t> expiry_that_frees(std::size_t bytes) const;
  void drop_results(std::int64_t expiry);

  [[nodiscard]] std::size_t size() const { return long_.size() + short_.size(); }
  [[nodiscard]] std::size_t bytes() const { return long_.bytes() + short_.bytes(); }
  // Returns    the part of them that no dropping frees.
  [[nodiscard]] std::size_t lasting_bytes() const { return short_.bytes(); }
  // Returns    how many of the lasting bytes the owner of this key holds. The owner is what comes
  //            before the first line feed; all keys without one have the same owner.
  [[nodiscard]] std::size_t share_of_owner(std::string_view key) const;

  // As in ReplicatedTimers.
  [[nodiscard]] std::unique_ptr<StateImage> image() const;
  [[nodiscard]] std::unique_ptr<StateImage> image_to_compare(std::int64_t time) const;
  [[nodiscard]] Task<> read(SnapshotReader& in, std::uint64_t count);

 private:
  [[nodiscard]] ReplicatedTimers& place_for(std::string_view kept);
  // `bytes` may have wrapped around, for a share that shrinks.
  void add_to_share(std::string_view key, std::size_t bytes);

  // Each timer holds the fingerprint, and then the result.
  ReplicatedTimers long_;
  ReplicatedTimers short_;  // results that are dropped, or too short to free anything
  std::map<std::string, std::size_t, std::less<>> shares_;  // of `short_`, by owner
};

}  // namespace coracle::raft
