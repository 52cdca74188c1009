#include <coracle/runtime/basics/plain_text.h>

#include <cstddef>
#include <optional>

namespace coracle {
namespace {

constexpr char32_t kByteOrderMark = 0xfeff;
constexpr char32_t kReplacement = 0xfffd;

struct WideEncoding {
  std::size_t unit_bytes;
  bool is_little_endian;

  [[nodiscard]] char32_t unit_at(std::string_view text, std::size_t at) const {
    char32_t unit = 0;
    for (std::size_t i = 0; i < unit_bytes; ++i) {
      const char byte = text[at + (is_little_endian ? unit_bytes - 1 - i : i)];
      unit = unit << 8U | static_cast<unsigned char>(byte);
    }
    return unit;
  }
};

std::optional<WideEncoding> wide_encoding_of(std::string_view text) {
  for (const WideEncoding each : {WideEncoding{4, true}, {4, false}, {2, true}, {2, false}}) {
    if (text.size() < each.unit_bytes) continue;
    const char32_t first = each.unit_at(text, 0);
    if (first == kByteOrderMark || (first > 0 && first < 0x80)) return each;
  }
  return std::nullopt;
}

void append_utf8(std::string& out, char32_t code) {
  if (code > 0x10ffff || (code >= 0xd800 && code < 0xe000)) code = kReplacement;
  const unsigned more = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
  out += static_cast<char>(more == 0 ? code : (0xff80U >> more) | code >> (6 * more));
  for (unsigned i = more; i-- > 0;) out += static_cast<char>(0x80U | (code >> (6 * i) & 0x3fU));
}

std::string from_wide(std::string_view text, const WideEncoding& encoding) {
  std::string out;
  const std::size_t step = encoding.unit_bytes;
  for (std::size_t at = 0; at + step <= text.size(); at += step) {
    char32_t code = encoding.unit_at(text, at);
    const char32_t next = at + 2 * step <= text.size() ? encoding.unit_at(text, at + step) : 0;
    if (code >> 10U == 0xd800 >> 10U && next >> 10U == 0xdc00 >> 10U) {
      code = 0x10000 + ((code & 0x3ffU) << 10U | (next & 0x3ffU));
      at += step;
    }
    append_utf8(out, code);
  }
  return out;
}

// Only the shape of the sequences counts: Latin-1 practically never has it.
bool looks_like_utf8(std::string_view text) {
  unsigned due = 0;
  for (const char each : text) {
    const auto byte = static_cast<unsigned char>(each);
    if ((due > 0) != (byte >> 6U == 2)) return false;
    due = due > 0 ? due - 1 : byte < 0x80 ? 0 : byte < 0xe0 ? 1 : byte < 0xf0 ? 2 : 3;
  }
  return due == 0;
}

std::string to_utf8(std::string_view text) {
  if (const auto encoding = wide_encoding_of(text)) return from_wide(text, *encoding);
  if (looks_like_utf8(text)) return std::string(text);
  std::string out;
  for (const char byte : text) append_utf8(out, static_cast<unsigned char>(byte));
  return out;
}

}  // namespace

std::string to_plain_text(std::string_view saved) {
  std::string text = to_utf8(saved);
  std::size_t kept = 0;
  for (std::size_t at = text.starts_with("\xef\xbb\xbf") ? 3 : 0; at < text.size(); ++at) {
    if (text[at] == '\r' && text[at + 1] == '\n') continue;
    text[kept++] = text[at] == '\r' ? '\n' : text[at];
  }
  text.resize(kept);
  return text;
}

}  // namespace coracle
