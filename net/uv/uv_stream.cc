#include <coracle/net/uv/uv_stream.h>

#include <fcntl.h>
#include <poll.h>
#include <sys/sendfile.h>
#include <sys/socket.h>

#include <cerrno>
#include <iterator>

#include <coracle/net/uv/page_cache.h>
#include <coracle/runtime/core/loop.h>

namespace coracle::net::uv {

UvStream::UvStream(UvNet& net, std::string name, coracle::runtime_detail::uv::Poll socket)
    : StreamCore(std::move(name)), socket_(std::move(socket)) {
  socket_.set_sink(*this);
  count_as_connection(net.statistics());
}

int take_error_of(int descriptor) {
  int error = 0;
  socklen_t bytes = sizeof(error);
  return getsockopt(descriptor, SOL_SOCKET, SO_ERROR, &error, &bytes) == 0 ? error : errno;
}

// Reading comes first: a peer may have answered, and then reset the connection.
[[gnu::hot]] void UvStream::ready(bool readable, bool writable) {
  const unsigned forks_before = forks();
  if (readable && is_reading_) receive();
  if (writable && forks() == forks_before) flush_more();
}

// --- reading -----------------------------------------------------------------------------------

void UvStream::start_reading() {
  is_reading_ = true;
  socket_.watch(/*readable=*/true, awaits_room_);
}

void UvStream::stop_reading() {
  is_reading_ = false;
  socket_.watch(/*readable=*/false, awaits_room_);
}

// Reads until the socket is empty, or until the fiber has answered: the peer needs time for its
// next request, so others come first. If the core has no buffer now, the next pass reports the
// socket again.
[[gnu::hot]] void UvStream::receive() {
  has_answered_ = false;
  bool may_have_more = true;
  const unsigned forks_before = forks();
  while (may_have_more && is_reading_ && !has_answered_ && forks() == forks_before) {
    const std::span<std::byte> space = provide_buffer();
    if (space.empty()) return;
    const ssize_t bytes = recv(descriptor(), space.data(), space.size(), MSG_DONTWAIT);
    const int error = bytes < 0 ? errno : 0;
    if (error == EAGAIN || error == EINTR) return;
    if (bytes > 0) {
      received(static_cast<std::size_t>(bytes));
    } else {
      ended(error);
    }
    may_have_more = static_cast<std::size_t>(bytes) == space.size();
    loop().run_ready();
  }
}

bool UvStream::is_end_behind_input() const {
  pollfd end{.fd = descriptor(), .events = POLLRDHUP, .revents = 0};
  return ::poll(&end, 1, 0) > 0;
}

// --- writing -----------------------------------------------------------------------------------

[[gnu::hot]] std::ptrdiff_t UvStream::try_write(std::span<const std::byte> bytes) {
  const ssize_t taken = send(descriptor(), bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
  has_answered_ = true;
  if (taken >= 0) return taken;
  const bool is_full = errno == EAGAIN || errno == ENOBUFS || errno == EINTR;
  return is_full ? 0 : -error_of_write(errno);
}

void UvStream::flush(std::span<const std::byte> /*bytes: in_flush()*/) {
  taken_ = 0;
  awaits_room_ = true;
  socket_.watch(is_reading_, /*writable=*/true);
}

// Goes on watching when all is sent: usually the next flush follows at once. A new connection may
// also be watched still, because that is how connecting waits. Without an end, that would be a busy
// loop: a socket nearly always has room.
void UvStream::flush_more() {
  const std::span<const std::byte> rest = in_flush().subspan(taken_);
  if (rest.empty()) {
    if (has_room_for_file()) return;
    awaits_room_ = false;
    socket_.watch(is_reading_, /*writable=*/false);
    return;
  }
  const std::ptrdiff_t taken = try_write(rest);
  if (taken >= 0 && taken < std::ssize(rest)) {
    taken_ += static_cast<std::uint32_t>(taken);
    return;
  }
  taken_ = 0;
  flushed(taken < 0 ? static_cast<int>(-taken) : 0);
}

bool UvStream::await_room_for_file() {
  awaits_room_ = true;
  socket_.watch(is_reading_, /*writable=*/true);
  return true;
}

std::size_t UvStream::try_write_file(int file, std::uint64_t offset, std::size_t bytes) {
  // The kernel reads the pages only when the peer takes them, which may be after the next change.
  const bool may_change = (fcntl(file, F_GETFL) & O_ACCMODE) != O_RDONLY;
  if (may_change || !is_in_page_cache(file, offset, bytes)) return 0;
  auto from = static_cast<off_t>(offset);
  const ssize_t taken = sendfile(descriptor(), file, &from, bytes);
  const bool is_broken = taken < 0 && (errno == ECONNRESET || errno == ETIMEDOUT);
  if (is_broken) stop_sending(errno);  // the kernel reports it only once
  return taken > 0 ? static_cast<std::size_t>(taken) : 0;
}

// --- the end -----------------------------------------------------------------------------------

void UvStream::shut_down() { shut_down_done(shutdown(descriptor(), SHUT_WR) == 0 ? 0 : errno); }

void UvStream::mark_busy() {
  if (!std::exchange(is_busy_, true)) net().begin_busy();
}

void UvStream::close(bool with_reset) {
  mark_busy();
  is_reading_ = awaits_room_ = false;
  if (with_reset) end_with_reset();
  socket_.close_later();
}

void UvStream::closed() {
  net().end_busy();
  delete this;
}

}  // namespace coracle::net::uv
