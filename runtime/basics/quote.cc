#include <coracle/runtime/quote.h>

#include <algorithm>

#include <coracle/runtime/basics/printable_bytes.h>

namespace coracle {
namespace {

constexpr bool is_continuation(unsigned byte) { return byte >= 0x80 && byte < 0xc0; }

// Returns whether all of the text was appended.
bool append(std::string& out, std::string_view text, std::size_t bytes_max, bool in_quotes) {
  constexpr char kDigits[] = "0123456789abcdef";
  while (!text.empty() && out.size() <= bytes_max) {
    const std::size_t size = printable_bytes(text);
    if (size == 0) {
      const auto byte = static_cast<unsigned char>(text.front());
      out.append("\\x").append(1, kDigits[byte >> 4U]).append(1, kDigits[byte & 15U]);
      text.remove_prefix(1);
      continue;
    }
    if (in_quotes && (text.front() == '"' || text.front() == '\\')) out += '\\';
    out += text.substr(0, size);
    text.remove_prefix(size);
  }
  return text.empty();
}

}  // namespace

std::size_t character_bytes(std::string_view text) {
  const auto byte = [text](std::size_t at) -> unsigned {
    return at < text.size() ? static_cast<unsigned char>(text[at]) : 0;
  };
  const unsigned first = byte(0);
  if (first < 0x80) return text.empty() ? 0 : 1;
  if (first < 0xc2 || first > 0xf4) return 0;
  unsigned least = 0x80;
  unsigned most = 0xbf;
  switch (first) {
    case 0xe0: least = 0xa0; break;
    case 0xed: most = 0x9f; break;
    case 0xf0: least = 0x90; break;
    case 0xf4: most = 0x8f; break;
    default: break;
  }
  if (byte(1) < least || byte(1) > most) return 0;
  const std::size_t size = first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
  for (std::size_t at = 2; at < size; ++at) {
    if (!is_continuation(byte(at))) return 0;
  }
  return size;
}

std::size_t printable_bytes(std::string_view text) {
  const std::size_t size = character_bytes(text);
  const bool is_control = size == 1 ? text[0] < ' ' || text[0] == '\x7f'
                                    : size == 2 && text < "\xc2\xa0";  // up to U+009F
  return is_control ? 0 : size;
}

void append_printable(std::string& out, std::string_view text, std::size_t bytes_max) {
  append(out, text, bytes_max, /*in_quotes=*/false);
}

void append_quoted(std::string& out, std::string_view text, std::size_t bytes_max) {
  out += '"';
  if (!append(out, text, bytes_max, /*in_quotes=*/true)) out += "...";
  out += '"';
}

void shorten(std::string& text, std::size_t bytes_max) {
  if (text.size() <= bytes_max) return;
  std::size_t end = bytes_max;
  while (end > 0 && is_continuation(static_cast<unsigned char>(text[end]))) --end;
  text.replace(end, std::string::npos, "...");
}

std::string quote(std::string_view text, std::size_t bytes_max) {
  std::string out;
  append_quoted(out, text, std::max<std::size_t>(bytes_max, 2) - 1);
  return out;
}

}  // namespace coracle
