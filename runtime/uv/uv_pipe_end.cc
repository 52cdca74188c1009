#include <coracle/runtime/uv/uv_pipe_end.h>

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <utility>

#include <coracle/runtime/check.h>
#include <coracle/runtime/core/standard_streams.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/uv/poll.h>
#include <coracle/runtime/uv/uv_back_end.h>

namespace coracle::runtime_detail::uv {
namespace {

class UvPipeEnd final : public PipeEnd, private PollSink {
 public:
  // Takes ownership of `descriptor`. `ours`: no other process uses the same open file, so it may be
  // set to non-blocking.
  UvPipeEnd(int descriptor, PipeDirection direction, bool ours, std::string_view name)
      : PipeEnd(name), descriptor_(descriptor), direction_(direction), ours_(ours) {}
  ~UvPipeEnd() override;

  void watch(Polls& polls);

  PipeResult read(std::span<std::byte> buffer) override;
  PipeResult write(std::span<const std::byte> bytes) override;
  void wait(PipeSink& sink) override;
  void stop_waiting() override { sink_ = nullptr; }

 private:
  void ready(bool readable, bool writable) override;
  [[nodiscard]] std::string describe() const override { return "the pipe (" + name() + ")"; }
  [[nodiscard]] bool would_block() const;

  int descriptor_;
  PipeDirection direction_;
  bool ours_;
  Poll poll_;  // not open if it never blocks: a file
  PipeSink* sink_ = nullptr;
};

PipeResult pipe_result(ssize_t count) {
  if (count >= 0) return {.bytes = static_cast<std::size_t>(count)};
  if (errno == EAGAIN || errno == EWOULDBLOCK) return {.blocked = true};
  return {.error = errno};
}

UvPipeEnd::~UvPipeEnd() {
  CORACLE_CHECK(sink_ == nullptr, "a pipe must not be closed while a task waits for it");
  poll_.close();
  ::close(descriptor_);
}

void UvPipeEnd::watch(Polls& polls) {
  const int flags = ::fcntl(descriptor_, F_GETFL);
  if (flags < 0) throw Error(errno, "open", name());
  const int error = poll_.open(polls, descriptor_, Poll::Owner::somebody_else);
  // That made it non-blocking, which affects all processes that share it.
  CORACLE_CHECK(ours_ || ::fcntl(descriptor_, F_SETFL, flags) == 0,
                "restoring a descriptor's flags must succeed");
  if (error == EPERM) return;  // a file, or /dev/null: it never blocks, and cannot be watched
  if (error != 0) throw Error(error, "open", name());
  poll_.set_sink(*this);
}

// Checks before using a shared descriptor, which is not non-blocking.
bool UvPipeEnd::would_block() const {
  if (ours_ || !poll_.is_open()) return false;
  const short events = direction_ == PipeDirection::reading ? POLLIN : POLLOUT;
  pollfd asked{.fd = descriptor_, .events = events, .revents = 0};
  return ::poll(&asked, 1, 0) == 0;
}

PipeResult UvPipeEnd::read(std::span<std::byte> buffer) {
  if (would_block()) return {.blocked = true};
  ssize_t count = 0;
  do {
    count = ::read(descriptor_, buffer.data(), buffer.size());
  } while (count < 0 && errno == EINTR);
  return pipe_result(count);
}

// What the program has printed before is written first. That does not wait if there is room,
// because stdout buffers no more than that.
PipeResult UvPipeEnd::write(std::span<const std::byte> bytes) {
  const std::string_view text(reinterpret_cast<const char*>(bytes.data()), bytes.size());
  const bool may_block = !ours_ && poll_.is_open();
  if (may_block && would_block()) return {.blocked = true};
  if (!ours_) flush_prints();
  ssize_t count = 0;
  do {
    count = may_block ? write_without_waiting(descriptor_, text)
                      : ::write(descriptor_, text.data(), text.size());
  } while (count < 0 && errno == EINTR);
  return pipe_result(count);
}

void UvPipeEnd::wait(PipeSink& sink) {
  CORACLE_CHECK(poll_.is_open(), "a task must not wait for a file, which never blocks");
  CORACLE_CHECK(sink_ == nullptr, "two tasks must not use the same end of a pipe at the same time");
  sink_ = &sink;
  const bool is_reading = direction_ == PipeDirection::reading;
  poll_.watch(is_reading, !is_reading);
}

// Goes on watching while somebody comes back to wait: stopping and starting cost system calls.
void UvPipeEnd::ready(bool /*readable*/, bool /*writable: the next attempt tells more*/) {
  if (sink_ == nullptr) {
    poll_.watch(false, false);
  } else {
    std::exchange(sink_, nullptr)->ready();
  }
}

}  // namespace

std::unique_ptr<PipeEnd> own_pipe_end(Polls& polls, int descriptor, PipeDirection direction,
                                      std::string_view name) {
  auto end = std::make_unique<UvPipeEnd>(descriptor, direction, /*ours=*/true, name);
  end->watch(polls);
  return end;
}

namespace {

// Duplicates the descriptor, because libuv allows only one watcher for each.
std::unique_ptr<PipeEnd> share_stream(Polls& polls, int stream, PipeDirection direction,
                                      std::string_view name) {
  const int descriptor = ::fcntl(stream, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
  if (descriptor < 0) throw Error(errno, "open", name);
  auto end = std::make_unique<UvPipeEnd>(descriptor, direction, /*ours=*/false, name);
  end->watch(polls);
  return end;
}

}  // namespace

std::unique_ptr<PipeEnd> UvBackEnd::standard_input() {
  return share_stream(polls_, STDIN_FILENO, PipeDirection::reading, "standard input");
}

std::unique_ptr<PipeEnd> UvBackEnd::standard_output() {
  return share_stream(polls_, STDOUT_FILENO, PipeDirection::writing, "standard output");
}

}  // namespace coracle::runtime_detail::uv
