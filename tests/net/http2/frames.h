// Frames of HTTP/2, written without nghttp2.
#pragma once

#include <string>

namespace coracle::net::by_hand {

enum FrameType : char {
  kData,
  kHeaders,
  kPriority,
  kReset,
  kSettings,
  kPing = 6,
  kGoaway,
  kWindow,
  kContinuation
};

inline std::string big_endian(std::size_t number) {
  return {static_cast<char>(number >> 24U), static_cast<char>(number >> 16U),
          static_cast<char>(number >> 8U), static_cast<char>(number)};
}
inline std::string frame(char type, char flags, std::size_t id, const std::string& body = "") {
  return big_endian(body.size()).substr(1) + type + flags + big_endian(id) + body;
}
inline std::string field(const std::string& name, const std::string& value) {
  return std::string(1, '\0') + static_cast<char>(name.size()) + name +
         static_cast<char>(value.size()) + value;
}
inline std::string reset_of(std::size_t id, std::size_t code) {
  return frame(kReset, 0, id, big_endian(code));
}

}  // namespace coracle::net::by_hand
