#include <coracle/net/grpc_status.h>

#include <algorithm>
#include <array>
#include <cerrno>

#include <coracle/net/http_wire/http_fields.h>
#include <coracle/net/http_wire/http_grammar.h>
#include <coracle/net/json/base64.h>
#include <coracle/runtime/quote.h>

namespace coracle::net {
namespace {

bool is_set_by_grpc(std::string_view key) {
  constexpr std::array<std::string_view, 11> kKeys{"connection",
                                                   "content-length",
                                                   "content-type",
                                                   "grpc-accept-encoding",
                                                   "grpc-encoding",
                                                   "grpc-message",
                                                   "grpc-status",
                                                   "grpc-timeout",
                                                   "host",
                                                   "te",
                                                   "transfer-encoding"};
  return std::ranges::find(kKeys, key) != kKeys.end();
}

bool is_key_of_user(std::string_view key) {
  return !key.empty() && !is_set_by_grpc(key) &&
         key.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_.") == key.npos;
}

}  // namespace

std::string_view to_string(GrpcCode code) {
  constexpr std::array<std::string_view, 17> kNames{"OK",
                                                    "CANCELLED",
                                                    "UNKNOWN",
                                                    "INVALID_ARGUMENT",
                                                    "DEADLINE_EXCEEDED",
                                                    "NOT_FOUND",
                                                    "ALREADY_EXISTS",
                                                    "PERMISSION_DENIED",
                                                    "RESOURCE_EXHAUSTED",
                                                    "FAILED_PRECONDITION",
                                                    "ABORTED",
                                                    "OUT_OF_RANGE",
                                                    "UNIMPLEMENTED",
                                                    "INTERNAL",
                                                    "UNAVAILABLE",
                                                    "DATA_LOSS",
                                                    "UNAUTHENTICATED"};
  return code > GrpcCode::unauthenticated ? "UNKNOWN" : kNames[static_cast<std::size_t>(code)];
}

GrpcError::GrpcError(GrpcCode status, std::string message)
    : Error(status == GrpcCode::deadline_exceeded ? ETIMEDOUT : EPROTO, "call"),
      status_(status == GrpcCode::ok ? GrpcCode::unknown : status),
      message_(std::move(message)),
      what_(to_string(status_)) {
  if (!message_.empty()) append_printable(what_.append(": "), message_, 4000);
}

GrpcMetadata::GrpcMetadata(HttpHeaders received) {
  for (const auto& [key, value] : received) {
    if (is_key_of_user(key) && is_header_value(value)) list_.add(key, value);
  }
}

void GrpcMetadata::add(std::string_view key, std::string_view value) {
  std::string name(key);
  std::ranges::transform(name, name.begin(), to_lower);
  std::string text = name.ends_with("-bin") ? encode_base64(value) : std::string(value);
  if (name.ends_with("-bin")) std::erase(text, '=');
  if (!is_key_of_user(name)) throw Error(EINVAL, "use the key", quote(key) + " for metadata");
  if (!is_header_value(text))
    throw Error(EINVAL, "add metadata",
                quote(key) + " (only a key that ends with -bin takes control characters)");
  list_.add(name, text);
}

// A proxy may have joined several binary values with commas.
std::vector<std::pair<std::string, std::string>> GrpcMetadata::all() const {
  std::vector<std::pair<std::string, std::string>> pairs;
  for (const auto& [key, value] : list_.view()) {
    if (!key.ends_with("-bin") || value.empty()) {
      pairs.emplace_back(key, value);
      continue;
    }
    for (const std::string_view each : elements_of(value)) {
      if (auto bytes = decode_base64(each)) pairs.emplace_back(key, *std::move(bytes));
    }
  }
  return pairs;
}

std::optional<std::string> GrpcMetadata::find(std::string_view key) const {
  for (auto& [name, value] : all()) {
    if (equals_ignoring_case(name, key)) return std::move(value);
  }
  return std::nullopt;
}

}  // namespace coracle::net
