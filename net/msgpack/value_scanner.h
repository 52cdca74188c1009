// Finds where a MessagePack value ends while its bytes are still arriving, within limits.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include <coracle/net/message_limits.h>
#include <coracle/net/msgpack/value_header.h>

namespace coracle::net {

// Returns how many values a small container has (an array of up to 15 elements, or a map of up to
// 15 pairs), given its first byte; nullopt if another value begins with this byte.
[[nodiscard]] constexpr std::optional<std::uint8_t> parts_of_small_container(std::uint8_t first) {
  if ((first & 0xe0U) != 0x80) return std::nullopt;
  const unsigned count = first & 0x0fU;
  return static_cast<std::uint8_t>(first < 0x90 ? 2 * count : count);
}

// Scans one value that may arrive in pieces of any size, and never reads a byte twice. It keeps
// track of the minimum size of the value, with one byte for each missing element, so a length that
// exceeds the limits is refused as soon as it is declared.
class ValueScanner {
 public:
  enum class Status : std::uint8_t { whole, cut, refused };

  explicit ValueScanner(MessageLimits limits) : limits_(limits) {}

  // Continues the scan. `bytes` must contain all bytes of the value that have arrived so far.
  //   Returns    whole: the value is well formed and has size() bytes; cut: more bytes are needed;
  //              refused: see refusal().
  //   Requires   `bytes` begins with the same bytes as in earlier calls; not refused before.
  Status scan(std::span<const std::byte> bytes);

  // Returns the size of the value if it is whole; otherwise its minimum size.
  [[nodiscard]] std::size_t size() const { return position_ + due_; }

  // Returns the offset of the value that was refused.
  [[nodiscard]] std::size_t refused_at() const { return position_; }
  // Returns why it was refused, as text.
  [[nodiscard]] const std::string& refusal() const { return refusal_; }

  void set_bytes_max(std::size_t bytes) { limits_.message_bytes_max = bytes; }

  // Prepares for the next value.
  void reset();

 private:
  void pass_small_values(std::span<const std::byte> bytes);
  bool accept(const ValueHeader& head);
  void close_full_containers();
  Status refuse(std::string why);

  MessageLimits limits_;
  std::size_t position_ = 0;         // everything before it has been scanned
  std::size_t due_ = 1;              // how many values must still follow
  std::vector<std::uint64_t> open_;  // for each open container, how many values are missing
  std::string refusal_;
};

}  // namespace coracle::net
