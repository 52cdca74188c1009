// gRPC's messages, deadlines and statuses as bytes and headers. Waits for nothing.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <coracle/net/grpc_status.h>
#include <coracle/runtime/time.h>

namespace coracle::net {

inline constexpr std::string_view kGrpcType = "application/grpc";
inline constexpr std::size_t kGrpcPrefixBytes = 5;

[[nodiscard]] bool is_grpc(HttpHeaders headers);

// Writes the first bytes of a frame that has its message.
void write_grpc_prefix(std::string& frame, bool is_compressed);
// Leaves it as it is, unless it gets shorter.
void compress_grpc_frame(std::string& frame);

// Puts messages together. Its functions throw GrpcError.
class GrpcFrameReader {
 public:
  explicit GrpcFrameReader(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  // Takes input up to the end of the current message.
  //   Returns    how much.
  [[nodiscard]] std::size_t add(std::string_view input);
  [[nodiscard]] bool has_begun() const { return !prefix_.empty(); }
  // Returns    the length of the current message, once that is known; else 0.
  [[nodiscard]] std::size_t announced() const { return announced_; }
  [[nodiscard]] bool is_whole() const {
    return prefix_.size() == kGrpcPrefixBytes && message_.size() == announced_;
  }
  [[nodiscard]] std::size_t arrived() const { return message_.size(); }
  // Returns    whether the message may inflate to more than some 250 KB.
  [[nodiscard]] bool may_inflate_much() const { return prefix_[0] != 0 && announced_ > 250; }
  // `headers`: of its sender.
  [[nodiscard]] std::string take(HttpHeaders headers);

 private:
  std::size_t bytes_max_;
  std::size_t announced_ = 0;
  std::string prefix_;
  std::string message_;
};

// Rounds up.
[[nodiscard]] std::string print_grpc_timeout(Duration left);
//   Throws     GrpcError if it is malformed.
[[nodiscard]] Duration parse_grpc_timeout(std::string_view text);

[[nodiscard]] HttpHeaderList grpc_status_headers(const GrpcError& status);
// Returns    nothing for `ok`.
[[nodiscard]] std::optional<GrpcError> grpc_status_in(HttpHeaders trailers, int http_status);
[[nodiscard]] GrpcCode grpc_code_for(int http_status);

}  // namespace coracle::net
