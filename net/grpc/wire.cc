#include <coracle/net/grpc/wire.h>

#include <spdlog/fmt/fmt.h>

#include <array>

#include <coracle/net/http_wire/deflate.h>
#include <coracle/net/http_wire/http_grammar.h>
#include <coracle/net/percent_encode.h>
#include <coracle/runtime/quote.h>

namespace coracle::net {
namespace {

constexpr std::array<std::pair<char, Duration>, 6> kGrpcUnits{{{'n', Duration(1)},
                                                               {'u', std::chrono::microseconds(1)},
                                                               {'m', std::chrono::milliseconds(1)},
                                                               {'S', std::chrono::seconds(1)},
                                                               {'M', std::chrono::minutes(1)},
                                                               {'H', std::chrono::hours(1)}}};
constexpr std::int64_t kGrpcTimeoutMax = 99'999'999;

[[noreturn]] void throw_too_long(std::size_t bytes_max) {
  throw GrpcError(GrpcCode::resource_exhausted,
                  fmt::format("a message is longer than {} bytes (message_bytes_max)", bytes_max));
}

}  // namespace

bool is_grpc(HttpHeaders headers) {
  std::string_view type = headers.find("content-type").value_or("");
  type = type.substr(0, type.find(';'));
  return equals_ignoring_case(type, kGrpcType) ||
         equals_ignoring_case(type, "application/grpc+proto");
}

void write_grpc_prefix(std::string& frame, bool is_compressed) {
  frame[0] = is_compressed ? '\1' : '\0';
  for (std::size_t at = 1; at < kGrpcPrefixBytes; ++at)
    frame[at] = static_cast<char>((frame.size() - kGrpcPrefixBytes) >> (32 - 8 * at));
}

void compress_grpc_frame(std::string& frame) {
  std::string shorter(kGrpcPrefixBytes, '\0');
  Deflater::shared(DeflateFormat::gzip)
      .append(shorter, std::string_view(frame).substr(kGrpcPrefixBytes), /*is_last=*/true);
  write_grpc_prefix(shorter, /*is_compressed=*/true);
  if (shorter.size() < frame.size()) frame.swap(shorter);
}

std::size_t GrpcFrameReader::add(std::string_view input) {
  const std::string_view head = input.substr(0, kGrpcPrefixBytes - prefix_.size());
  if (prefix_.append(head).size() < kGrpcPrefixBytes) return head.size();
  announced_ = 0;
  for (std::size_t at = 1; at < kGrpcPrefixBytes; ++at)
    announced_ = announced_ << 8U | static_cast<unsigned char>(prefix_[at]);
  if (announced_ > bytes_max_) throw_too_long(bytes_max_);
  const std::string_view body = input.substr(head.size(), announced_ - message_.size());
  // To copy megabytes would block the loop. The system provides memory only as it is written to.
  constexpr std::size_t kCopiedBytesMax = std::size_t{1} << 20;
  if (message_.size() > kCopiedBytesMax) message_.reserve(announced_);
  message_.append(body);
  return head.size() + body.size();
}

std::string GrpcFrameReader::take(HttpHeaders headers) {
  const char flag = prefix_[0];
  std::string bytes = std::exchange(message_, {});
  prefix_.clear();
  announced_ = 0;
  if (flag == 0) return bytes;
  const std::string_view coding = headers.find("grpc-encoding").value_or("identity");
  if (flag != 1 || coding == "identity")
    throw GrpcError(GrpcCode::internal, "a message has an unexpected flag");
  if (coding != "gzip")
    throw GrpcError(GrpcCode::unimplemented, "compress with gzip, not with " + quote(coding, 30));
  std::string plain;
  std::string_view input = bytes;
  Inflater inflater(DeflateFormat::gzip);
  const bool is_valid = inflater.append(plain, input, std::max(bytes_max_, bytes_max_ + 1));
  if (plain.size() > bytes_max_) throw_too_long(bytes_max_);
  if (!is_valid || !input.empty() || !(inflater.has_ended() || bytes.empty()))
    throw GrpcError(GrpcCode::internal, "a compressed message is malformed");
  return plain;
}

std::string print_grpc_timeout(Duration left) {
  left = std::max(left, Duration(1)) - Duration(1);
  const auto* unit = kGrpcUnits.begin();
  while (left / unit->second >= kGrpcTimeoutMax) ++unit;
  return std::to_string(left / unit->second + 1) + unit->first;
}

Duration parse_grpc_timeout(std::string_view text) {
  const std::optional<std::uint64_t> count = parse_decimal(text.substr(0, text.size() - 1));
  for (const auto& [letter, unit] : kGrpcUnits) {
    if (!count || !text.ends_with(letter)) continue;
    return std::cmp_greater(*count, Duration::max() / unit)
               ? Duration::max()
               : static_cast<std::int64_t>(*count) * unit;
  }
  throw GrpcError(GrpcCode::internal, "grpc-timeout is malformed");
}

// nginx refuses more than 4 KB of headers, and HTTP/2 a space at either end.
HttpHeaderList grpc_status_headers(const GrpcError& status) {
  std::string message = status.message();
  shorten(message, 1000);
  std::string encoded = percent_encode_unless(
      message, [](unsigned char byte) { return byte >= ' ' && byte <= '~' && byte != '%'; });
  if (encoded.starts_with(' ')) encoded.replace(0, 1, "%20");
  if (encoded.ends_with(' ')) encoded.replace(encoded.size() - 1, 1, "%20");
  HttpHeaderList list;
  list.add("grpc-status", std::to_string(static_cast<int>(status.status())));
  if (!encoded.empty()) list.add("grpc-message", encoded);
  return list;
}

std::optional<GrpcError> grpc_status_in(HttpHeaders trailers, int http_status) {
  const std::optional<std::uint64_t> code =
      parse_decimal(trailers.find("grpc-status").value_or(""));
  if (code == 0) return std::nullopt;
  if (!code)
    return GrpcError(grpc_code_for(http_status),
                     fmt::format("the answer is HTTP {}, without a status of gRPC", http_status));
  const std::string_view message = trailers.find("grpc-message").value_or("");
  const bool is_known = *code <= static_cast<std::uint64_t>(GrpcCode::unauthenticated);
  return GrpcError(is_known ? static_cast<GrpcCode>(*code) : GrpcCode::unknown,
                   decode_percent(message).value_or(std::string(message)));
}

GrpcCode grpc_code_for(int http_status) {
  switch (http_status) {
    case 400: return GrpcCode::internal;
    case 401: return GrpcCode::unauthenticated;
    case 403: return GrpcCode::permission_denied;
    case 404: return GrpcCode::unimplemented;
    case 429:
    case 502:
    case 503:
    case 504: return GrpcCode::unavailable;
    default: return GrpcCode::unknown;
  }
}

}  // namespace coracle::net
