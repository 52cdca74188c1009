#include <coracle/net/http/http_redirects.h>

#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <array>
#include <cerrno>

#include <coracle/net/http/http_url.h>
#include <coracle/net/http_wire/http_grammar.h>
#include <coracle/net/percent_encode.h>

namespace coracle::net {
namespace {

std::string without_dot_segments(std::string_view path) {
  std::string clean;
  while (!path.empty()) {
    const std::string_view segment = path.substr(0, path.find('/', 1));
    path.remove_prefix(segment.size());
    if (segment == "/..") clean.erase(std::min(clean.rfind('/'), clean.size()));
    clean += segment != "/." && segment != "/.." ? segment : path.empty() ? "/" : "";
  }
  return clean;
}

// Also `If` of WebDAV, `x-goog-if-generation-match` and the like.
bool is_condition(const std::string& name) { return ("-" + name + "-").find("-if-") != name.npos; }

// Without one of these, the request would mean something else. Any other header may be a
// credential, such as X-Api-Key.
bool is_for_any_host(const std::string& name) {
  constexpr std::array<std::string_view, 13> kNames = {"accept",
                                                       "accept-encoding",
                                                       "accept-language",
                                                       "cache-control",
                                                       "depth",
                                                       "fencing-token",
                                                       "last-event-id",
                                                       "overwrite",
                                                       "prefer",
                                                       "range",
                                                       "upload-offset",
                                                       "user-agent",
                                                       "x-http-method-override"};
  return std::ranges::count(kNames, name) > 0 || is_condition(name) ||
         name.starts_with("content-") || name.find("idempoten") != name.npos ||
         name.starts_with("repeatability-") || name.ends_with("request-id");
}

}  // namespace

std::string resolve_url(std::string_view base, std::string_view reference) {
  // Servers send spaces and UTF-8, and browsers accept that.
  const auto is_plain = [](unsigned char byte) { return byte > ' ' && byte <= '~'; };
  std::string target = percent_encode_unless(reference.substr(0, reference.find('#')), is_plain);
  if (target.find(':') < target.find_first_of("/?")) return target;
  base = base.substr(0, base.find('#'));
  if (target.empty()) return std::string(base);
  if (target.starts_with("//")) return target.insert(0, base.substr(0, base.find("//")));
  base = base.substr(0, base.find('?'));
  const std::string origin(base.substr(0, base.find('/', base.find("//") + 2)));
  const std::string_view path = base.size() > origin.size() ? base.substr(origin.size()) : "/";
  if (!target.starts_with('/'))
    target.insert(0, target.starts_with('?') ? path : path.substr(0, path.rfind('/') + 1));
  const std::size_t query = std::min(target.find('?'), target.size());
  return origin + without_dot_segments(target.substr(0, query)) + target.substr(query);
}

std::optional<HttpClientRequest> redirected(const HttpClientRequest& request, int status,
                                            HttpHeaders response) {
  const std::optional<std::string_view> location = response.find("Location");
  if (!location || ((status < 301 || status > 303) && status != 307 && status != 308))
    return std::nullopt;
  const bool becomes_get =
      status == 303 ? request.method() != "HEAD" : status < 303 && request.method() == "POST";
  if (!becomes_get && request.body_source()) return std::nullopt;

  HttpClientRequest next(becomes_get ? "GET" : request.method(),
                         resolve_url(request.url(), *location), becomes_get ? "" : request.body());
  const HttpUrl from = parse_http_url(request.url());
  const HttpUrl to = parse_http_url(next.url());
  if (from.is_secure && !to.is_secure)
    throw Error(EACCES, "follow a redirect",
                "from https://" + from.authority + " to a URL without TLS");
  if (!to.socket.empty() && to.socket != from.socket)
    throw Error(EACCES, "follow a redirect", "to a Unix socket");
  // Also from port 80 to 443: the usual port is not a part of the authority.
  const bool is_same_host =
      from.socket == to.socket && equals_ignoring_case(from.authority, to.authority);
  if (is_same_host && to.authorization.empty() && !from.authorization.empty())
    next.set_header("Authorization", from.authorization);
  for (const HttpHeader& header : request.headers()) {
    std::string name(header.name);
    std::ranges::transform(name, name.begin(), to_lower);
    const bool is_of_old_method = (becomes_get && name.starts_with("content-")) ||
                                  (next.method() != request.method() &&
                                   (is_condition(name) || name.ends_with("method-override")));
    if (!is_of_old_method && (is_same_host || is_for_any_host(name)))
      next.set_header(header.name, header.value);
  }
  return next;
}

}  // namespace coracle::net
