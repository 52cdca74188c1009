// What servers and clients of gRPC have in common: status codes and metadata.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coracle/net/http_message.h>
#include <coracle/runtime/error.h>

namespace google::protobuf {
class MessageLite;
}

namespace coracle::net {

enum class GrpcCode : std::uint8_t {
  ok,
  canceled,
  unknown,
  invalid_argument,
  deadline_exceeded,
  not_found,
  already_exists,
  permission_denied,
  resource_exhausted,
  failed_precondition,
  aborted,
  out_of_range,
  unimplemented,
  internal,
  unavailable,
  data_loss,
  unauthenticated,
};

// Returns    the usual name: `NOT_FOUND`.
[[nodiscard]] std::string_view to_string(GrpcCode code);

// A call has ended with another status than `ok`. Handlers throw it, and clients catch it.
class GrpcError : public Error {
 public:
  // `ok` becomes `unknown`. A server sends the first 1,000 bytes of the message.
  GrpcError(GrpcCode status, std::string message);

  [[nodiscard]] GrpcCode status() const { return status_; }
  [[nodiscard]] const std::string& message() const { return message_; }
  // Returns    `NOT_FOUND: there is no such user`.
  [[nodiscard]] const char* what() const noexcept override { return what_.c_str(); }

 private:
  GrpcCode status_;
  std::string message_;
  std::string what_;
};

// Keys and values that go with a call. Letter case does not count in keys. A key that ends with
// `-bin` takes any bytes; any other, text.
class GrpcMetadata {
 public:
  GrpcMetadata() = default;

  // It takes whatever all() returns. Some libraries drop a value that is not ASCII, such as `José`.
  //   Throws     Error if the key or the value is not valid, or gRPC itself sets that key.
  void add(std::string_view key, std::string_view value);
  // Returns    the first value of that key.
  [[nodiscard]] std::optional<std::string> find(std::string_view key) const;
  [[nodiscard]] std::vector<std::pair<std::string, std::string>> all() const;

  // Mechanism.
  explicit GrpcMetadata(HttpHeaders received);
  [[nodiscard]] HttpHeaders encoded() const { return list_.view(); }

 private:
  HttpHeaderList list_;
};

}  // namespace coracle::net
