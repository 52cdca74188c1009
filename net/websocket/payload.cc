#include <coracle/net/websocket/payload.h>

#include <algorithm>
#include <cstdint>
#include <cstring>

namespace coracle::net {
namespace {

constexpr std::size_t kUtf8Block = 128;
using Octet = std::uint8_t;

// Whether a byte is wrong depends only on the three before it. (Unicode, table 3-7)
[[gnu::always_inline]] inline Octet utf8_fault(const Octet* at) {
  const auto is = [](bool holds) -> Octet { return holds ? 0xff : 0; };
  const Octet byte = at[0];
  const Octet last = at[-1];
  const int must_continue = is(last >= 0xc0) | is(at[-2] >= 0xe0) | is(at[-3] >= 0xf0);
  const int from_a0 = is(byte >= 0xa0);
  const int from_90 = is(byte >= 0x90);
  return static_cast<Octet>((must_continue ^ is((byte & 0xc0) == 0x80)) | is(byte >= 0xf5) |
                            is((byte & 0xfe) == 0xc0) | (is(last == 0xe0) & ~from_a0) |
                            (is(last == 0xed) & from_a0) | (is(last == 0xf0) & ~from_90) |
                            (is(last == 0xf4) & from_90));
}

bool is_utf8_block(const Octet* block) {
  Octet all = 0;
#pragma GCC unroll 8
  for (std::size_t i = 0; i < kUtf8Block; ++i) all |= block[i];
  if ((all | block[-1]) < 0x80) return true;
  Octet faults = 0;
  for (std::size_t i = 0; i < kUtf8Block; ++i) faults |= utf8_fault(block + i);
  return faults == 0;
}

}  // namespace

void apply_mask(std::span<char> bytes, MaskKey key, std::size_t offset) {
  std::ranges::rotate(key, key.begin() + offset % key.size());
  std::uint32_t word = 0;
  std::memcpy(&word, key.data(), sizeof(word));
  std::size_t at = 0;
  for (std::array<std::uint32_t, 4> block{}; at + sizeof(block) <= bytes.size();
       at += sizeof(block)) {
    std::memcpy(block.data(), bytes.data() + at, sizeof(block));
    for (std::uint32_t& each : block) each ^= word;
    std::memcpy(bytes.data() + at, block.data(), sizeof(block));
  }
  for (; at < bytes.size(); ++at) bytes[at] = static_cast<char>(bytes[at] ^ key[at % key.size()]);
}

bool begins_as_utf8(std::string_view text, std::size_t checked) {
  const auto* const bytes = reinterpret_cast<const Octet*>(text.data());
  std::size_t at = checked;
  for (; at < 3 && at < text.size(); ++at) {
    std::array<Octet, 4> padded{};
    std::copy_n(bytes, at + 1, padded.end() - (at + 1));
    if (utf8_fault(&padded.back()) != 0) return false;
  }
  for (; at + kUtf8Block <= text.size(); at += kUtf8Block) {
    if (!is_utf8_block(bytes + at)) return false;
  }
  for (; at < text.size(); ++at) {
    if ((bytes[at] | bytes[at - 1]) >= 0x80 && utf8_fault(bytes + at) != 0) return false;
  }
  return true;
}

bool ends_inside_character(std::string_view text) {
  const auto back = [text](std::size_t n) {
    return n > text.size() ? 0 : static_cast<Octet>(text[text.size() - n]);
  };
  return back(1) >= 0xc0 || back(2) >= 0xe0 || back(3) >= 0xf0;
}

}  // namespace coracle::net
