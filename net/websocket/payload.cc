#include <coracle/net/websocket/payload.h>

#include <algorithm>
#include <bit>
#include <cstdint>
#include <cstring>

namespace coracle::net {
namespace {

using Lanes [[gnu::vector_size(16)]] = signed char;
constexpr std::size_t kLanes = sizeof(Lanes);

Lanes load_lanes(const char* at) {
  Lanes lanes;
  std::memcpy(&lanes, at, kLanes);
  return lanes;
}

bool has_high_bit(Lanes lanes) {
  const auto [low, high] = std::bit_cast<std::array<std::uint64_t, 2>>(lanes);
  return ((low | high) & 0x8080'8080'8080'8080U) != 0;
}

bool is_ascii(std::string_view text) {
  if (text.size() < kLanes)
    return std::ranges::all_of(text, [](unsigned char each) { return each < 0x80; });
  Lanes all = load_lanes(text.data() + text.size() - kLanes);
  for (std::size_t at = 0; at + kLanes < text.size(); at += kLanes)
    all |= load_lanes(text.data() + at);
  return !has_high_bit(all);
}

// Bytes are compared with their high bit flipped, because SSE2 compares only signed numbers.
constexpr signed char flipped(int byte) { return static_cast<signed char>(byte - 0x80); }

// Whether a byte is wrong depends only on the three before it. (Unicode, table 3-7)
[[gnu::always_inline]] inline Lanes utf8_faults(const char* at) {
  const auto before = [at](int bytes) { return load_lanes(at - bytes) ^ flipped(0); };
  const Lanes byte = before(0);
  const Lanes last = before(1);
  const Lanes must_continue =
      (last > flipped(0xbf)) | (before(2) > flipped(0xdf)) | (before(3) > flipped(0xef));
  const Lanes continues = (byte > flipped(0x7f)) ^ (byte > flipped(0xbf));
  const Lanes is_unused = (byte > flipped(0xf4)) | ((byte | 1) == flipped(0xc1));
  const Lanes from_90 = byte > flipped(0x8f);
  const Lanes from_a0 = byte > flipped(0x9f);
  const Lanes is_overlong =
      ((last == flipped(0xe0)) & ~from_a0) | ((last == flipped(0xf0)) & ~from_90);
  const Lanes is_no_character =
      ((last == flipped(0xed)) & from_a0) | ((last == flipped(0xf4)) & from_90);
  return (must_continue ^ continues) | is_unused | is_overlong | is_no_character;
}

// For a place with less than three bytes before it, or less than a vector after it.
Lanes utf8_faults_at_edge(std::string_view text, std::size_t at) {
  constexpr Lanes kPlaces = {0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15};
  const std::size_t before = std::min<std::size_t>(at, 3);
  std::array<char, 3 + kLanes> padded{};
  const std::size_t bytes = text.copy(&padded[3 - before], before + kLanes, at - before) - before;
  return utf8_faults(&padded[3]) & (kPlaces < static_cast<signed char>(bytes));
}

}  // namespace

void apply_mask(std::span<char> bytes, MaskKey key, std::size_t offset) {
  std::ranges::rotate(key, key.begin() + offset % key.size());
  const auto mask = std::bit_cast<Lanes>(std::array{key, key, key, key});
  const std::size_t whole = bytes.size() - bytes.size() % kLanes;
#pragma GCC unroll 4
  for (std::size_t at = 0; at < whole; at += kLanes) {
    const Lanes masked = load_lanes(bytes.data() + at) ^ mask;
    std::memcpy(bytes.data() + at, &masked, kLanes);
  }
  for (std::size_t at = whole; at < bytes.size(); ++at)
    bytes[at] = static_cast<char>(bytes[at] ^ key[at % key.size()]);
}

bool begins_as_utf8(std::string_view text, std::size_t checked) {
  constexpr std::size_t kBlock = 8 * kLanes;
  if (checked == 0 && text.size() <= 2 * kBlock && is_ascii(text)) return true;
  Lanes faults = utf8_faults_at_edge(text, checked);
  std::size_t at = checked + kLanes;
  for (; at + kBlock <= text.size(); at += kBlock) {
    const char* const block = text.data() + at;
    Lanes all = load_lanes(block - 1);
#pragma GCC unroll 8
    for (std::size_t each = 0; each < kBlock; each += kLanes) all |= load_lanes(block + each);
    if (!has_high_bit(all)) continue;
    for (std::size_t each = 0; each < kBlock; each += kLanes) faults |= utf8_faults(block + each);
  }
  for (; at + kLanes <= text.size(); at += kLanes) faults |= utf8_faults(text.data() + at);
  if (at < text.size()) faults |= utf8_faults_at_edge(text, at);
  return !has_high_bit(faults);
}

bool ends_inside_character(std::string_view text) {
  const auto back = [text](std::size_t n) {
    return n > text.size() ? 0 : static_cast<unsigned char>(text[text.size() - n]);
  };
  return back(1) >= 0xc0 || back(2) >= 0xe0 || back(3) >= 0xf0;
}

}  // namespace coracle::net
