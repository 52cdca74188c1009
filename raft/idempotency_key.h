// A name that a client gives a command, so that it is applied once without a session
// (Node::propose_once()).
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include <coracle/runtime/error.h>
#include <coracle/runtime/time.h>

namespace coracle::raft {

struct IdempotencyKey {
  static constexpr std::size_t kBytesMax = 2048;
  static constexpr Duration kLifetime = std::chrono::hours(1);

  explicit IdempotencyKey(std::string key, Duration kept_for = kLifetime)
      : text(std::move(key)), lifetime(kept_for) {}

  std::string text;
  // The key is kept at least this long after the command was applied, and at least a minute. So is
  // its result, unless room is short (ResultDropped).
  Duration lifetime;
  // A hash of what the client has asked for. By default, that of the command's bytes.
  std::optional<std::uint64_t> fingerprint;
};

// The command was not applied, because its key is in use for a command with another fingerprint.
class IdempotencyKeyReused : public Error {
 public:
  IdempotencyKeyReused();
};

// The command was applied earlier, and is not applied again. But its result has given way to newer
// ones (Options::idempotency_bytes_max).
class ResultDropped : public Error {
 public:
  ResultDropped();
};

}  // namespace coracle::raft
