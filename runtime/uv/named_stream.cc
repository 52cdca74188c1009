#include <coracle/runtime/files/named_stream.h>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>

#include <coracle/runtime/core/loop.h>
#include <coracle/runtime/descriptor.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/uv/uv_back_end.h>
#include <coracle/runtime/uv/uv_pipe_end.h>

namespace coracle {

namespace uv = runtime_detail::uv;

using runtime_detail::PipeEnd;

namespace {

// These are not opened again, which fails for a socket, and for the pipe of another user.
bool names_standard_stream(const std::string& path, int stream) {
  const std::string number = std::to_string(stream);
  return path == "-" || path == (stream == STDIN_FILENO ? "/dev/stdin" : "/dev/stdout") ||
         path == "/dev/fd/" + number || path == "/proc/self/fd/" + number;
}

bool has_file_type(const std::string& path, mode_t type) {
  struct stat status{};
  return ::stat(path.c_str(), &status) == 0 && (status.st_mode & S_IFMT) == type;
}

void refuse_terminal(int descriptor, const std::string& name) {
  if (::isatty(descriptor) == 0) return;
  throw Error(EINVAL, "open",
              name + " (it is a terminal, and the data is binary: use a pipe or a file)");
}

// A blocking open() would wait for the other end of a named pipe, too, but could not be canceled.
Task<std::unique_ptr<PipeEnd>> open_stream_end(std::string path, uv::PipeDirection direction) {
  const bool reads = direction == uv::PipeDirection::reading;
  const bool is_pipe = has_file_type(path, S_IFIFO);
  const int flags = (reads ? O_RDONLY : O_WRONLY) | O_NONBLOCK | O_NOCTTY | O_CLOEXEC;
  int descriptor = ::open(path.c_str(), flags);
  while (descriptor < 0 && errno == ENXIO && is_pipe) {
    co_await sleep_for(std::chrono::milliseconds(20));
    descriptor = ::open(path.c_str(), flags);
  }
  if (descriptor < 0) throw Error(errno, "open", path);
  auto& back_end = dynamic_cast<uv::UvBackEnd&>(Loop::current().back_end());
  std::unique_ptr<PipeEnd> end = uv::own_pipe_end(back_end.polls(), descriptor, direction, path);
  refuse_terminal(descriptor, path);
  if (reads && is_pipe) {  // until its writer comes, it looks as if it had ended
    Descriptor pipe = Descriptor::borrow(descriptor);
    co_await pipe.readable();
  }
  co_return end;
}

}  // namespace

bool names_stream(const std::string& path) {
  return names_standard_stream(path, STDIN_FILENO) || names_standard_stream(path, STDOUT_FILENO) ||
         has_file_type(path, S_IFIFO) || has_file_type(path, S_IFCHR);
}

Task<PipeReader> open_input_stream(std::string path) {
  if (names_standard_stream(path, STDIN_FILENO)) {
    refuse_terminal(STDIN_FILENO, "standard input");
    co_return PipeReader::standard_input();
  }
  if (names_standard_stream(path, STDOUT_FILENO)) throw Error(EBADF, "read", path);
  std::unique_ptr<PipeEnd> end = co_await open_stream_end(path, uv::PipeDirection::reading);
  co_return PipeReader(std::move(end));
}

Task<PipeWriter> open_output_stream(std::string path) {
  if (names_standard_stream(path, STDOUT_FILENO)) {
    refuse_terminal(STDOUT_FILENO, "standard output");
    co_return PipeWriter::standard_output();
  }
  if (names_standard_stream(path, STDIN_FILENO)) throw Error(EBADF, "write", path);
  std::unique_ptr<PipeEnd> end = co_await open_stream_end(path, uv::PipeDirection::writing);
  co_return PipeWriter(std::move(end));
}

}  // namespace coracle
