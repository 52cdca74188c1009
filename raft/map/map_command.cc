// The bytes of the map's commands and results. Apart from the map, so that fuzzers need no loop.
#include <utility>

#include <coracle/raft/log/little_endian.h>
#include <coracle/raft/replicated_map.h>

namespace coracle::raft {
namespace {

// Kinds and flags are one byte each.
void write_optional(ValueWriter& out, const std::optional<std::string>& value) {
  out.number(std::uint8_t{value.has_value()});
  if (value) out.text(*value);
}

//   Returns    false for a flag that is neither 0 nor 1.
bool read_optional(ValueReader& in, std::optional<std::string>& value) {
  const auto has_value = in.number<std::uint8_t>();
  if (has_value == 1) value = in.text();
  return has_value <= 1;
}

// A command begins with its kind, and these bits.
constexpr unsigned kLastKind = static_cast<unsigned>(MapCommand::Kind::renew);
constexpr unsigned kRemovesIfExpected = 0x40;  // without it, a stored `remove` ignores `expected`
constexpr unsigned kReturnsToken = 0x80;

std::uint8_t first_byte_of(const MapCommand& command) {
  return static_cast<std::uint8_t>(static_cast<unsigned>(command.kind) |
                                   (command.is_conditional_remove() ? kRemovesIfExpected : 0) |
                                   (command.returns_token ? kReturnsToken : 0));
}

// How a result begins.
constexpr std::uint8_t kNotDone = 0;
constexpr std::uint8_t kDone = 1;
constexpr std::uint8_t kTooLong = 2;

std::uint8_t outcome_of(const MapResult& result) {
  if (result.too_long) return kTooLong;
  return result.done ? kDone : kNotDone;
}

}  // namespace

SharedBytes encode(const MapCommand& command) {
  ValueWriter out;
  out.number(first_byte_of(command));
  out.text(command.key);
  out.text(command.value);
  write_optional(out, command.expected);
  if (command.time_to_live > Duration::zero()) {
    out.number(static_cast<std::uint64_t>(command.time_to_live.count()));
  }
  return out.take();
}

SharedBytes encode(const MapResult& result) {
  ValueWriter out;
  out.number(outcome_of(result));
  write_optional(out, result.found);
  if (result.fencing_token != 0) out.number(result.fencing_token);
  return out.take();
}

std::optional<MapCommand> decode_map_command(std::span<const std::byte> bytes) {
  ValueReader in(bytes);
  MapCommand command;
  const auto first = in.number<std::uint8_t>();
  const unsigned kind = first & ~(kRemovesIfExpected | kReturnsToken);
  command.kind = static_cast<MapCommand::Kind>(kind);
  command.returns_token = (first & kReturnsToken) != 0;
  command.key = in.text();
  command.value = in.text();
  if (!read_optional(in, command.expected) || kind > kLastKind) return std::nullopt;
  if (first == static_cast<unsigned>(MapCommand::Kind::remove)) command.expected.reset();
  if (first != first_byte_of(command)) return std::nullopt;
  if (in.has_more()) {
    command.time_to_live = Duration(static_cast<std::int64_t>(in.number<std::uint64_t>()));
    if (command.time_to_live <= Duration::zero()) return std::nullopt;
  }
  return in.is_whole() ? std::optional(std::move(command)) : std::nullopt;
}

std::optional<MapResult> decode_map_result(std::span<const std::byte> bytes) {
  ValueReader in(bytes);
  MapResult result;
  const auto outcome = in.number<std::uint8_t>();
  result.done = outcome == kDone;
  result.too_long = outcome == kTooLong;
  if (!read_optional(in, result.found) || outcome > kTooLong) return std::nullopt;
  if (in.has_more()) {
    result.fencing_token = in.number<std::uint64_t>();
    if (result.fencing_token == 0) return std::nullopt;
  }
  return in.is_whole() ? std::optional(std::move(result)) : std::nullopt;
}

}  // namespace coracle::raft
