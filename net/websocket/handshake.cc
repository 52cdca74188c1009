#include <coracle/net/websocket/handshake.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cerrno>
#include <set>

#include <coracle/net/http_wire/http_fields.h>
#include <coracle/net/http_wire/http_grammar.h>
#include <coracle/net/json/base64.h>
#include <coracle/runtime/quote.h>

namespace coracle::net {
namespace {

constexpr std::string_view kDeflateExtension = "permessage-deflate";
constexpr std::string_view kExtensionsHeader = "Sec-WebSocket-Extensions";
constexpr std::string_view kProtocolHeader = "Sec-WebSocket-Protocol";

// FIPS 180-4. It protects nothing here, and programs without TLS do not link OpenSSL.
std::string sha1(std::string text) {
  const std::uint64_t bits = 8 * text.size();
  text += '\x80';
  while (text.size() % 64 != 56) text += '\0';
  for (int shift = 56; shift >= 0; shift -= 8) text += static_cast<char>(bits >> shift);
  std::array<std::uint32_t, 5> hash{0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476, 0xc3d2e1f0};
  for (std::size_t block = 0; block < text.size(); block += 64) {
    std::array<std::uint32_t, 80> w{};
    for (std::size_t i = 0; i < 64; ++i)
      w[i / 4] = w[i / 4] << 8U | static_cast<unsigned char>(text[block + i]);
    std::array<std::uint32_t, 5> state = hash;
    for (std::size_t t = 0; t < w.size(); ++t) {
      if (t >= 16) w[t] = std::rotl(w[t - 3] ^ w[t - 8] ^ w[t - 14] ^ w[t - 16], 1);
      const auto [a, b, c, d, e] = state;
      const std::array<std::uint32_t, 4> mixed{
          ((b & c) | (~b & d)) + 0x5a827999, (b ^ c ^ d) + 0x6ed9eba1,
          ((b & c) | (b & d) | (c & d)) + 0x8f1bbcdc, (b ^ c ^ d) + 0xca62c1d6};
      state = {std::rotl(a, 5) + mixed[t / 20] + e + w[t], a, std::rotl(b, 30), c, d};
    }
    for (std::size_t i = 0; i < hash.size(); ++i) hash[i] += state[i];
  }
  std::string digest;
  for (std::size_t i = 0; i < 20; ++i)
    digest += static_cast<char>(hash[i / 4] >> (24 - 8 * (i % 4)));
  return digest;
}

std::string proof_for(std::string_view key) {
  return encode_base64(sha1(std::string(key) + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"));
}

struct DeflateParameters {
  bool server_forgets = false;
  int server_bits = 0;  // 0: not given
  bool has_client_bits = false;
};

// Returns    nothing for another extension, or parameters that are unknown, invalid or repeated.
std::optional<DeflateParameters> deflate_parameters(const HttpField& extension) {
  if (!equals_ignoring_case(extension.value, kDeflateExtension)) return std::nullopt;
  DeflateParameters found;
  std::set<std::string> seen;
  for (const auto& [name, value] : extension.parameters) {
    const std::uint64_t bits =
        value && !value->starts_with('0') ? parse_decimal(*value).value_or(0) : 0;
    if (!seen.insert(name).second || (value && (bits < 8 || bits > 15))) return std::nullopt;
    if (name == "server_no_context_takeover" && !value) {
      found.server_forgets = true;
    } else if (name == "server_max_window_bits" && value) {
      found.server_bits = static_cast<int>(bits);
    } else if (name == "client_max_window_bits") {
      found.has_client_bits = true;
    } else if (name != "client_no_context_takeover" || value) {
      return std::nullopt;
    }
  }
  return found;
}

int answer_extensions(HttpHeaders request, bool compresses, HttpResponse& answer) {
  const auto has_token = [](const auto& parameter) {
    return !parameter.second || is_token(*parameter.second);
  };
  int window_bits = 0;
  for (const std::string_view offer : elements_of(request, kExtensionsHeader)) {
    const std::optional<HttpField> extension = parse_field(offer);
    if (!extension || !is_token(extension->value) ||
        !std::ranges::all_of(extension->parameters, has_token))
      throw HttpError(400, "Sec-WebSocket-Extensions is malformed");
    const std::optional<DeflateParameters> asked = deflate_parameters(*extension);
    if (!asked || !compresses || window_bits != 0) continue;
    window_bits = asked->server_bits != 0 ? asked->server_bits : 15;
    std::string text =
        std::string(kDeflateExtension) + "; server_no_context_takeover; client_no_context_takeover";
    if (asked->server_bits != 0) text += "; server_max_window_bits=" + std::to_string(window_bits);
    answer.set_header(kExtensionsHeader, text);
  }
  return window_bits;
}

std::string_view without_usual_port(std::string_view origin) {
  for (const std::string_view end : {"/", origin.starts_with("https") ? ":443" : ":80"}) {
    if (origin.ends_with(end)) origin.remove_suffix(end.size());
  }
  return origin;
}

// Browsers send cookies with a handshake from any page, and ask for no permission first.
void check_origin(HttpHeaders request, std::string_view allowed, bool is_encrypted) {
  const std::optional<std::string_view> header = request.find("Origin");
  if (!header) return;
  const std::string host(request.find("Host").value_or(""));
  const auto fits = [&](std::string_view each) {
    return each == "*" || is_same_origin(each, *header);
  };
  // A proxy may have ended TLS.
  if ((!is_encrypted && fits("http://" + host)) || fits("https://" + host) ||
      std::ranges::any_of(elements_of(allowed), fits))
    return;
  throw HttpError(403, "pages of " + quote(*header, 255) + " may not connect to " +
                           quote(host, 255) +
                           ": see WebSocketOptions::origins, and the Host that a proxy sends");
}

bool upgrades_to_websocket(HttpHeaders headers) {
  return lists_token(headers, "Upgrade", "websocket") &&
         lists_token(headers, "Connection", "upgrade");
}

}  // namespace

bool is_same_origin(std::string_view one, std::string_view other) {
  return equals_ignoring_case(without_usual_port(one), without_usual_port(other));
}

WebSocketTerms answer_handshake(HttpHeaders request, const WebSocketOptions& options,
                                HttpResponse& answer, bool is_encrypted) {
  using Elements = std::vector<std::string_view>;
  if (!upgrades_to_websocket(request))
    throw HttpError(426,
                    "this is a WebSocket: a proxy must pass on the headers Upgrade and Connection");
  if (elements_of(request, "Sec-WebSocket-Version") != Elements{"13"})
    throw HttpError(426, "Sec-WebSocket-Version must be 13");
  const Elements keys = elements_of(request, "Sec-WebSocket-Key");
  if (keys.size() != 1 || decode_base64(keys[0]).value_or("").size() != 16)
    throw HttpError(400, "Sec-WebSocket-Key must be 16 bytes in base64");
  check_origin(request, options.origins, is_encrypted);

  WebSocketTerms terms{.window_bits = answer_extensions(request, options.compresses, answer)};
  const Elements own = elements_of(options.subprotocols);
  const auto best = std::ranges::find_first_of(own, elements_of(request, kProtocolHeader));
  if (best != own.end()) answer.set_header(kProtocolHeader, terms.subprotocol = *best);
  answer.set_header("Upgrade", "websocket").set_header("Sec-WebSocket-Accept", proof_for(keys[0]));
  return terms;
}

HttpHeaderList offer_handshake(std::string_view key, const WebSocketOptions& options) {
  const std::vector<std::string_view> names = elements_of(options.subprotocols);
  if (!std::ranges::all_of(names, is_token) ||
      std::set(names.begin(), names.end()).size() != names.size()) {
    throw Error(EINVAL, "offer the subprotocols", quote(options.subprotocols));
  }
  HttpHeaderList offer;
  offer.add("Upgrade", "websocket");
  offer.add("Sec-WebSocket-Version", "13");
  offer.add("Sec-WebSocket-Key", key);
  if (!names.empty()) offer.add(kProtocolHeader, options.subprotocols);
  if (options.compresses)
    offer.add(kExtensionsHeader, std::string(kDeflateExtension) + "; client_max_window_bits");
  return offer;
}

WebSocketTerms check_handshake(HttpHeaders answer, std::string_view key,
                               const WebSocketOptions& options) {
  const auto demand = [](bool holds, std::string_view header) {
    if (!holds)
      throw Error(EPROTO, "open a WebSocket",
                  "(the server's " + std::string(header) + " does not fit the request)");
  };
  demand(upgrades_to_websocket(answer) && elements_of(answer, "Upgrade").size() == 1,
         "Upgrade or Connection");
  const auto proofs = elements_of(answer, "Sec-WebSocket-Accept");
  demand(proofs.size() == 1 && proofs[0] == proof_for(key), "Sec-WebSocket-Accept");
  WebSocketTerms terms{.is_client = true};
  for (const std::string_view name : elements_of(answer, kProtocolHeader)) {
    demand(terms.subprotocol.empty() &&
               std::ranges::count(elements_of(options.subprotocols), name) > 0,
           kProtocolHeader);
    terms.subprotocol = name;
  }
  for (const std::string_view element : elements_of(answer, kExtensionsHeader)) {
    const HttpField extension = parse_field(element).value_or(HttpField());
    const std::optional<DeflateParameters> agreed = deflate_parameters(extension);
    const std::optional<std::string> bits = extension.find("client_max_window_bits");
    demand(options.compresses && agreed && terms.window_bits == 0 &&
               agreed->has_client_bits == bits.has_value(),
           kExtensionsHeader);
    terms.window_bits = std::stoi(bits.value_or("15"));
    terms.peer_keeps_window = !agreed->server_forgets;
  }
  return terms;
}

}  // namespace coracle::net
