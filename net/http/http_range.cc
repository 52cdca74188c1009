#include <coracle/net/http/http_range.h>

#include <algorithm>

#include <coracle/net/http_wire/http_grammar.h>

namespace coracle::net {

std::optional<HttpRange> parse_http_range(std::string_view text, std::uint64_t size) {
  constexpr std::string_view kUnit = "bytes=";
  if (!equals_ignoring_case(text.substr(0, kUnit.size()), kUnit)) return std::nullopt;
  text = trim_blanks(text.substr(kUnit.size()));
  const std::size_t dash = text.find('-');
  if (dash == text.npos) return std::nullopt;
  const std::optional<std::uint64_t> first = parse_decimal(text.substr(0, dash));
  const std::optional<std::uint64_t> last = parse_decimal(text.substr(dash + 1));
  if (dash == 0) {  // the last bytes
    if (!last || size == 0) return std::nullopt;
    return HttpRange{.begin = size - std::min(*last, size), .end = size};
  }
  const bool has_last = dash + 1 < text.size();
  if (!first || (has_last && (!last || *last < *first))) return std::nullopt;
  if (*first >= size) return HttpRange{.begin = size, .end = size};
  return HttpRange{.begin = *first, .end = has_last ? std::min(*last, size - 1) + 1 : size};
}

}  // namespace coracle::net
