#include <coracle/net/http/http_url.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <optional>

#include <coracle/net/http_wire/http_grammar.h>
#include <coracle/net/json/base64.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/quote.h>

namespace coracle::net {
namespace {

constexpr std::string_view kScheme = "http://";
constexpr std::string_view kSecureScheme = "https://";
constexpr std::string_view kSocketScheme = "http+unix://";

bool starts_with(std::string_view url, std::string_view scheme) {
  return equals_ignoring_case(url.substr(0, scheme.size()), scheme);
}

// The URL is malformed, so a password may contain anything, and end at any `@`.
std::string without_secrets(std::string_view url) {
  const std::size_t colon = std::min(url.find(':'), url.size());
  const std::size_t begin = url.substr(colon).starts_with("://") ? colon + 3 : 0;
  const std::size_t query = std::min(url.find_first_of("?#"), url.size());
  const std::size_t at = url.rfind('@');
  std::string shown(url.substr(0, query));
  if (at != url.npos && begin <= std::min(at, query)) shown.replace(begin, at - begin, "...");
  return query < url.size() ? shown + "?..." : shown;
}

}  // namespace

HttpUrl parse_http_url(std::string_view url) {
  const auto refuse = [&](std::string_view why) {
    return Error(EINVAL, "parse URL", quote(without_secrets(url)).append(": ").append(why));
  };
  HttpUrl parsed;
  parsed.is_secure = starts_with(url, kSecureScheme);
  const bool has_socket = starts_with(url, kSocketScheme);
  if (!parsed.is_secure && !has_socket && !starts_with(url, kScheme)) {
    throw refuse("it must begin with http:// or https://");
  }
  const std::string_view before_path = url.substr(0, url.find_first_of("/?#", url.find("//") + 2));
  if (std::ranges::any_of(before_path.substr(before_path.rfind('@') + 1),
                          [](unsigned char c) { return c >= 0x80; })) {
    throw refuse(
        "a host that is not ASCII must be written in Punycode, such as xn--bcher-kva.example");
  }
  // Anything else could add a line to the request.
  if (std::ranges::any_of(url, [](char c) { return c <= ' ' || c > '~'; })) {
    throw refuse("spaces and special characters must be percent-encoded");
  }
  std::string_view rest = url.substr(url.find("//") + 2);
  rest = rest.substr(0, rest.find('#'));
  const std::size_t end = std::min(rest.find_first_of("/?"), rest.size());
  std::string_view authority = rest.substr(0, end);
  // The name of a socket may contain an `@`, but a password follows a colon.
  const std::size_t at = authority.rfind('@');
  if (at != authority.npos &&
      (!has_socket || authority.find(':') < std::min(at, authority.find('%')))) {
    std::optional<std::string> user = decode_percent(authority.substr(0, at));
    if (!user) throw refuse("a % in the user or the password must be written as %25");
    if (user->find(':') == user->npos) *user += ':';
    parsed.authorization = "Basic " + encode_base64(*user);
    authority.remove_prefix(at + 1);
  }
  parsed.target = rest.substr(end);
  if (!parsed.target.starts_with('/')) parsed.target.insert(0, "/");
  if (has_socket) {
    std::optional<std::string> path = decode_percent(authority);
    if (!path || path->empty()) throw refuse("the path of the socket is malformed");
    parsed.socket = *std::move(path);
    parsed.authority = "localhost";
    return parsed;
  }
  if (authority.empty() || !is_host(authority)) throw refuse("the host is malformed");
  if (authority.ends_with(':')) authority.remove_suffix(1);  // RFC 3986, section 3.2.3
  const std::string_view port = parsed.is_secure ? ":443" : ":80";
  const std::size_t colon = authority.rfind(':');
  const bool has_port = colon != authority.npos && authority.find(']', colon) == authority.npos;
  std::string with_port(authority);
  if (!has_port) with_port.append(port);
  // `[fe80::1%25eth0]`: the zone means something only on this machine. (RFC 6874)
  const std::size_t zone = authority.starts_with('[') ? authority.find('%') : authority.npos;
  if (zone != authority.npos && with_port.compare(zone, 3, "%25") == 0 &&
      with_port[zone + 3] != ']') {
    with_port.erase(zone + 1, 2);
  }
  std::optional<HostPort> server = HostPort::parse(with_port);
  if (!server) throw refuse("the host or the port is malformed");
  parsed.server = *std::move(server);
  parsed.authority = authority;
  if (parsed.authority.ends_with(port)) parsed.authority.resize(authority.size() - port.size());
  if (zone != authority.npos) parsed.authority.erase(zone, authority.find(']') - zone);
  return parsed;
}

}  // namespace coracle::net
