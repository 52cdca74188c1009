// What a Tls must know about its files before OpenSSL reads them. Mechanism.
#pragma once

#include <cstdint>
#include <string>

namespace coracle::net {

// Shows that a file was replaced or rewritten. All zero if it does not exist.
struct FileStamp {
  std::uint64_t file = 0;    // its number in the file system
  std::int64_t written = 0;  // when: nanoseconds since 1970
  std::int64_t bytes = 0;

  friend bool operator==(const FileStamp&, const FileStamp&) = default;
};
[[nodiscard]] FileStamp stamp_of(const std::string& path);

//   Throws     Error if the file does not exist or may not be read.
void check_readable(const std::string& path);

// Blocks, as OpenSSL does when it reads the file.
[[nodiscard]] std::string content_of(const std::string& path);

}  // namespace coracle::net
