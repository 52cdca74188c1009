// Cookies, for a server. (RFC 6265)
#include <spdlog/fmt/fmt.h>

#include <cerrno>

#include <coracle/net/http_message.h>
#include <coracle/net/http_wire/http_grammar.h>
#include <coracle/net/percent_encode.h>
#include <coracle/runtime/quote.h>

namespace coracle::net {

std::optional<std::string> HttpHeaders::find_cookie(std::string_view name) const {
  for (const HttpHeader& header : *this) {
    if (!equals_ignoring_case(header.name, "Cookie")) continue;
    for (std::string_view rest = header.value; !rest.empty();) {
      const std::string_view pair = rest.substr(0, rest.find(';'));
      rest.remove_prefix(std::min(rest.size(), pair.size() + 1));
      const std::size_t equals = pair.find('=');
      if (equals == pair.npos || trim_blanks(pair.substr(0, equals)) != name) continue;
      std::string_view value = trim_blanks(pair.substr(equals + 1));
      if (value.size() >= 2 && value.starts_with('"') && value.ends_with('"'))
        value = value.substr(1, value.size() - 2);
      return decode_percent(value).value_or(std::string(value));
    }
  }
  return std::nullopt;
}

// Browsers drop a cookie that breaks these rules, without a word.
HttpResponse& HttpResponse::set_cookie(std::string_view name, std::string_view value,
                                       const CookieOptions& options) {
  const auto demand = [name](bool holds, const char* rule) {
    if (!holds) throw Error(EINVAL, "set the cookie", quote(name) + " (" + rule + ")");
  };
  const auto is_plain = [](unsigned char byte) {
    constexpr std::string_view kSpecial = "\",;\\%";
    return byte > ' ' && byte <= '~' && kSpecial.find(static_cast<char>(byte)) == kSpecial.npos;
  };
  std::string text = std::string(name) + "=" + percent_encode_unless(value, is_plain);
  const bool is_for_host = equals_ignoring_case(name.substr(0, 7), "__Host-");
  const bool needs_https = is_for_host || equals_ignoring_case(name.substr(0, 9), "__Secure-") ||
                           options.same_site == SameSite::none;
  demand(is_token(name), "its name must be a token");
  demand(text.size() <= 4096, "it may have 4,096 bytes, after percent-encoding");
  demand(options.path.starts_with('/') && options.path.find(';') == name.npos &&
             options.domain.find(';') == name.npos,
         "its path or domain is malformed");
  demand(options.is_secure || !needs_https,
         "with this prefix, or SameSite::none, it must be secure");
  demand(!is_for_host || (options.domain.empty() && options.path == "/"),
         "__Host- allows no domain or path");

  text.append("; Path=").append(options.path);
  if (!options.domain.empty()) text.append("; Domain=").append(options.domain);
  if (options.max_age)
    text += "; Max-Age=" + std::to_string(std::max<std::int64_t>(options.max_age->count(), 0));
  if (options.is_secure) text += "; Secure";
  if (options.is_http_only) text += "; HttpOnly";
  text += options.same_site == SameSite::lax      ? "; SameSite=Lax"
          : options.same_site == SameSite::strict ? "; SameSite=Strict"
                                                  : "; SameSite=None";
  return add_header("Set-Cookie", text);
}

}  // namespace coracle::net
