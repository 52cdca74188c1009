#include <coracle/raft/machine/idempotency_keys.h>

#include <string>

#include <coracle/raft/log/little_endian.h>
#include <coracle/raft/log/log_clock.h>

namespace coracle::raft {
namespace {

std::string fingerprint_of(const KeyedCommand& command) {
  std::string bytes(sizeof(command.fingerprint), '\0');
  put_little_endian(std::as_writable_bytes(std::span(bytes)), 0, command.fingerprint);
  return bytes;
}

}  // namespace

std::optional<SharedBytes> IdempotencyKeys::look_up(const KeyedCommand& command,
                                                    std::int64_t time) {
  const std::optional<std::string_view> kept = expiries_.find_pending(command.key, time);
  if (!kept)
    return command.lifetime <= Duration::zero() ? std::optional(keyed_result(KeyVerdict::no_room))
                                                : std::nullopt;
  if (!kept->starts_with(fingerprint_of(command))) return keyed_result(KeyVerdict::reused);
  return SharedBytes(kept->substr(sizeof(command.fingerprint)));
}

void IdempotencyKeys::answered(const KeyedCommand& command, std::int64_t time,
                               const SharedBytes& result) {
  expiries_.set(command.key, time_after(time, command.lifetime),
                fingerprint_of(command).append(result.text()));
}

void IdempotencyKeys::collect(std::int64_t time) {
  constexpr int kDroppedMax = 4;  // more than come between two calls, and too few to block the loop
  for (int dropped = 0; dropped < kDroppedMax && expiries_.take_due(time);) ++dropped;
}

}  // namespace coracle::raft
