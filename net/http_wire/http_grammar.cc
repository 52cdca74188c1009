#include <coracle/net/http_wire/http_grammar.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstddef>
#include <system_error>

namespace coracle::net {
namespace {

int hexadecimal(char digit) {
  if (is_digit(digit)) return digit - '0';
  const char lower = to_lower(digit);
  return lower >= 'a' && lower <= 'f' ? lower - 'a' + 10 : -1;
}

constexpr bool is_one_of(char c, std::string_view characters) {
  return characters.find(c) != characters.npos;
}

}  // namespace

bool is_token(std::string_view text) {
  static constexpr auto kAllowed = [] {
    std::array<bool, 256> allowed{};
    for (char c = '!'; c <= '~'; ++c)
      allowed[static_cast<unsigned char>(c)] =
          is_letter(c) || is_digit(c) || is_one_of(c, "!#$%&'*+-.^_`|~");
    return allowed;
  }();
  return !text.empty() &&
         std::ranges::all_of(text, [](char c) { return kAllowed[static_cast<unsigned char>(c)]; });
}

void append_header(std::string& lines, std::string_view name, std::string_view value) {
  const std::size_t size = lines.size();
  const std::size_t more = name.size() + value.size() + 4;
  if (size > 0 && size + more > lines.capacity()) {  // `name` and `value` may point into it
    std::string larger;
    larger.reserve(2 * (size + more));
    lines = std::move(larger.append(lines).append(name).append(": ").append(value).append("\r\n"));
    return;
  }
  lines.append(more, '\n');
  char* at = &lines[size];
  at += name.copy(at, name.size());
  *at++ = ':';
  *at++ = ' ';
  at[value.copy(at, value.size())] = '\r';
}

bool is_header_value(std::string_view text) {
  constexpr unsigned char kFirstPrintable = 0x20;
  constexpr unsigned char kDelete = 0x7f;
  return std::ranges::all_of(text, [](char c) {
    const auto byte = static_cast<unsigned char>(c);
    return (byte >= kFirstPrintable && byte != kDelete) || c == '\t';
  });
}

bool is_host(std::string_view text) {
  return std::ranges::all_of(text, [](char c) {
    return is_letter(c) || is_digit(c) || is_one_of(c, "-._~:[]%!$&'()*+;=");
  });
}

bool is_framing_header(std::string_view name) {
  for (const std::string_view framing :
       {"Connection", "Content-Length", "Transfer-Encoding", "Keep-Alive"}) {
    if (equals_ignoring_case(name, framing)) return true;
  }
  return false;
}

std::string_view take_element(std::string_view& list) {
  std::size_t end = 0;
  for (bool is_quoted = false; end < list.size() && (is_quoted || list[end] != ','); ++end) {
    if (list[end] == '"') is_quoted = !is_quoted;
  }
  const std::string_view element = trim_blanks(list.substr(0, end));
  list.remove_prefix(std::min(end + 1, list.size()));
  return element;
}

std::optional<std::uint64_t> parse_decimal(std::string_view text) {
  std::uint64_t number = 0;
  const char* end = text.data() + text.size();
  const auto [rest, error] = std::from_chars(text.data(), end, number);
  if (error != std::errc() || rest != end) return std::nullopt;
  return number;
}

std::optional<std::string> decode_percent(std::string_view text, bool is_query) {
  constexpr int kBase = 16;
  std::string decoded;
  decoded.reserve(text.size());
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '%') {
      const bool has_digits = text.size() - i > 2;
      const int high = has_digits ? hexadecimal(text[i + 1]) : -1;
      const int low = has_digits ? hexadecimal(text[i + 2]) : -1;
      if (high < 0 || low < 0) return std::nullopt;
      decoded += static_cast<char>(high * kBase + low);
      i += 2;
    } else {
      decoded += is_query && text[i] == '+' ? ' ' : text[i];
    }
  }
  return decoded;
}

// Browsers do not encode a backslash in a query.
bool needs_encoding(std::string_view target) {
  return target.find_first_of("#\"<> ") != target.npos || target.find('\\') < target.find('?');
}

}  // namespace coracle::net
