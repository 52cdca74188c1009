#include <coracle/net/http/http_proxies.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>

#include <coracle/net/address.h>
#include <coracle/net/http/http_client_connection.h>
#include <coracle/net/http_wire/http_fields.h>
#include <coracle/net/http_wire/http_grammar.h>

namespace coracle::net {
namespace {

std::string first_variable_of(std::initializer_list<const char*> names) {
  for (const char* name : names) {
    const char* const value = std::getenv(name);
    if (value != nullptr && *value != '\0') return value;
  }
  return {};
}

// `10.0.0.0/8`, or one address.
bool is_in_network(const Address& address, std::string_view network) {
  const std::size_t slash = network.find('/');
  const std::optional<Address> first = Address::parse_host(network.substr(0, slash), 0);
  const std::optional<std::uint64_t> bits =
      slash == network.npos ? 128 : parse_decimal(network.substr(slash + 1));
  if (!first || !bits || *bits > 128 || first->family() != address.family()) return false;
  for (std::size_t bit = 0; bit < *bits; ++bit) {
    if (((first->bytes()[bit / 8] ^ address.bytes()[bit / 8]) & std::byte{0x80} >> (bit % 8)) !=
        std::byte{0})
      return false;
  }
  return true;
}

// A name also stands for its subdomains, as in curl and Go.
bool is_excepted_by(std::string_view entry, const HostPort& server) {
  if (entry == "*") return true;
  if (entry.starts_with("*.")) entry.remove_prefix(1);
  if (entry.starts_with('.')) entry.remove_prefix(1);
  if (entry.starts_with('[') && entry.ends_with(']')) entry = entry.substr(1, entry.size() - 2);
  const std::optional<HostPort> with_port = HostPort::parse(entry);
  if (with_port && with_port->port() != server.port()) return false;
  std::string name = "." + (with_port ? with_port->host() : std::string(entry));
  if (const auto address = Address::parse_host(server.host(), 0))
    return is_in_network(*address, name.substr(1));
  std::string host = "." + server.host();
  for (std::string* each : {&name, &host}) {
    if (!each->ends_with('.')) *each += '.';
  }
  return host.size() >= name.size() &&
         equals_ignoring_case(host.substr(host.size() - name.size()), name);
}

}  // namespace

HttpProxies::HttpProxies(const HttpClientOptions& options)
    : for_http_(options.proxy), for_https_(options.proxy), exceptions_(options.no_proxy) {
  if (options.proxy.empty() && options.uses_proxy_variables) {
    // In a CGI program, a client's header `Proxy` becomes HTTP_PROXY.
    const bool is_cgi = std::getenv("REQUEST_METHOD") != nullptr;
    for_http_ = first_variable_of(
        {"http_proxy", is_cgi ? "http_proxy" : "HTTP_PROXY", "all_proxy", "ALL_PROXY"});
    for_https_ = first_variable_of({"https_proxy", "HTTPS_PROXY", "all_proxy", "ALL_PROXY"});
    exceptions_ += ",localhost,127.0.0.0/8,::1," + first_variable_of({"no_proxy", "NO_PROXY"});
  }
  std::ranges::replace_if(
      exceptions_, [](char c) { return c == ' ' || c == '\r' || c == '\n'; }, ',');
}

std::optional<HttpUrl> HttpProxies::proxy_for(const HttpUrl& url) const {
  std::string text = url.is_secure ? for_https_ : for_http_;
  text.erase(text.find_last_not_of(" \r\n") + 1);
  const auto excepts = [&url](std::string_view entry) { return is_excepted_by(entry, url.server); };
  if (text.empty() || !url.socket.empty() || std::ranges::any_of(elements_of(exceptions_), excepts))
    return std::nullopt;
  if (text.find("://") == std::string::npos) text.insert(0, "http://");
  if (!equals_ignoring_case(text.substr(0, 7), "http://"))
    throw Error(EPROTONOSUPPORT, "use a proxy", "whose URL does not begin with http://");
  return parse_http_url(text);
}

Task<Stream> open_tunnel(Stream stream, const HttpUrl& proxy, const HostPort& server,
                         const HttpClientOptions& options) {
  HttpUrl url;
  url.authority = url.target = server.to_string();
  const auto request = std::make_shared<HttpClientRequest>("CONNECT", "");
  if (!proxy.authorization.empty()) request->set_header("Proxy-Authorization", proxy.authorization);
  HttpClientConnection connection(proxy, std::move(stream), options);
  connection.expect_tunnel();
  co_await connection.exchange(request, url);
  const int status = connection.head().status;
  std::string early;  // none, because the client speaks first
  if (status / 100 == 2) co_return connection.give_up_stream(early);
  throw Error(status == 403 || status == 407 ? EACCES : ECONNREFUSED, "connect",
              url.target + " (the proxy " + proxy.authority + " says " + std::to_string(status) +
                  " " + std::string(http_reason(status)) + ")");
}

}  // namespace coracle::net
