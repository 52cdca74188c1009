#include <coracle/runtime/basics/plain_text.h>

#include <spdlog/fmt/fmt.h>

#include <algorithm>

#include <coracle/runtime/basics/printable_bytes.h>

namespace coracle {

std::string to_plain_text(std::string_view saved) {
  std::string text;
  text.reserve(saved.size());
  for (saved = without_byte_order_mark(saved); !saved.empty();) {
    const std::size_t size = saved.front() == '\0' ? 0 : character_bytes(saved);
    if (size == 0) {
      throw NotUtf8(
          1 + static_cast<std::size_t>(std::ranges::count(text, '\n')),
          fmt::format("byte {} of the line is 0x{:02X}, as in {}: save the text as UTF-8",
                      text.size() - text.rfind('\n'), static_cast<unsigned char>(saved.front()),
                      saved.find('\0') == saved.npos ? "Latin-1 or Windows-1252"
                                                     : "UTF-16 or a binary file"));
    }
    if (!saved.starts_with("\r\n")) text += saved.front() == '\r' ? "\n" : saved.substr(0, size);
    saved.remove_prefix(size);
  }
  return text;
}

std::string_view without_byte_order_mark(std::string_view text) {
  constexpr std::string_view kMark = "\xef\xbb\xbf";
  return text.substr(text.starts_with(kMark) ? kMark.size() : 0);
}

std::string_view trimmed(std::string_view text) {
  constexpr std::string_view kBlanks = " \t\r\n";
  text.remove_prefix(std::min(text.find_first_not_of(kBlanks), text.size()));
  return text.substr(0, text.find_last_not_of(kBlanks) + 1);
}

std::string revealed(std::string_view text) {
  std::string shown = "`";
  while (!text.empty()) {
    const std::size_t size = character_bytes(text);
    unsigned code = static_cast<unsigned char>(text.front()) & (size > 1 ? 0x7fU >> size : 0xffU);
    for (std::size_t at = 1; at < size; ++at)
      code = code << 6U | (static_cast<unsigned char>(text[at]) & 0x3fU);
    shown += size == 0                  ? fmt::format("<0x{:02X}>", code)
             : code < ' ' || code > '~' ? fmt::format("<U+{:04X}>", code)
                                        : std::string(1, text.front());
    text.remove_prefix(std::max<std::size_t>(size, 1));
  }
  return shown + '`';
}

}  // namespace coracle
