#include <coracle/net/tls/local_files.h>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <fstream>
#include <sstream>
#include <utility>

#include <coracle/runtime/error.h>

namespace coracle::net {

FileStamp stamp_of(const std::string& path) {
  struct stat status{};
  if (path.empty() || stat(path.c_str(), &status) != 0) return {};
  constexpr std::int64_t kSecond = 1'000'000'000;
  return {
      .file = status.st_ino,
      .written = status.st_ctim.tv_sec * kSecond + status.st_ctim.tv_nsec,  // which nobody can set
      .bytes = status.st_size};
}

void check_readable(const std::string& path) {
  if (path.find('\0') != path.npos) throw Error(EINVAL, "read", "a path with a zero byte");
  const int descriptor = open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  if (descriptor < 0) throw Error(errno, "read", path);
  close(descriptor);
}

std::string content_of(const std::string& path) {
  std::ostringstream content;
  content << std::ifstream(path, std::ios::binary).rdbuf();
  return std::move(content).str();
}

}  // namespace coracle::net
