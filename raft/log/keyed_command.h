// The bytes of a command with an idempotency key, and of its result. (R13)
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include <coracle/raft/idempotency_key.h>
#include <coracle/raft/shared_bytes.h>

namespace coracle::raft {

struct KeyedCommand {
  std::string key{};
  Duration lifetime{};  // 0: the leader has no room for a new key, so it only asks for a result
  std::uint64_t fingerprint = 0;
  std::span<const std::byte> command{};
};

[[nodiscard]] SharedBytes encode_keyed(const IdempotencyKey& key,
                                       std::span<const std::byte> command);
// Returns    nothing for malformed bytes.
[[nodiscard]] std::optional<KeyedCommand> decode_keyed(std::span<const std::byte> data);

// The first byte of the result. The state machine's result follows `applied`.
enum class KeyVerdict : std::uint8_t { applied, reused, no_room };

[[nodiscard]] SharedBytes keyed_result(KeyVerdict verdict, std::span<const std::byte> result = {});

}  // namespace coracle::raft
