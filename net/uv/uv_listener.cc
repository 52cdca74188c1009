#include <coracle/net/uv/uv_listener.h>

#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <utility>

#include <coracle/runtime/error.h>

namespace coracle::net::uv {
namespace {

constexpr int kRestart = 512;  // ERESTARTSYS, which accept(2) may return to a traced process

// These errors concern the connection that was to be accepted, not the listener: accept(2) says to
// treat them like EAGAIN. The next poll reports other waiting connections.
bool is_about_one_client(int error) {
  switch (error) {
    case EINTR:
    case kRestart:
    case ECONNABORTED:
    case ENETDOWN:
    case EPROTO:
    case ENOPROTOOPT:
    case EHOSTDOWN:
    case ENONET:
    case EHOSTUNREACH:
    case EOPNOTSUPP:
    case ENETUNREACH:
    case ECONNREFUSED:
    case ECONNRESET:
    case ETIMEDOUT:
    case EPROTONOSUPPORT:
    case ESOCKTNOSUPPORT: return true;
    default: return false;
  }
}

// A firewall or a security module refused the connection. It may refuse one client, or all: then
// the connection stays in the queue, and the poll reports it again at once.
bool is_refusal(int error) { return error == EPERM || error == EACCES; }

// After this many refusals in a row, accept() throws, so that it does not try forever.
constexpr int kRefusalsMax = 8;

// How many descriptors are reserved for everything except accepted connections (at most a quarter
// of the limit): files (a server dies if its log cannot open the next segment), outgoing
// connections, and lookups of names.
constexpr rlim_t kReserve = 64;

int first_reserved() {
  rlimit limit{};
  getrlimit(RLIMIT_NOFILE, &limit);
  const rlim_t number = limit.rlim_cur - std::min(kReserve, limit.rlim_cur / 4);
  return static_cast<int>(std::min<rlim_t>(number, INT_MAX));
}

int lowest_free(int any_descriptor) {
  const int descriptor = fcntl(any_descriptor, F_DUPFD_CLOEXEC, 0);
  if (descriptor < 0) return INT_MAX;
  close(descriptor);
  return descriptor;
}

}  // namespace

UvListener::UvListener(UvNet& net, std::string name, coracle::runtime_detail::uv::Poll socket)
    : net_(net) {
  set_name(std::move(name));
  use(std::move(socket));
}

void UvListener::use(coracle::runtime_detail::uv::Poll socket) {
  socket_ = std::move(socket);
  socket_.set_sink(*this);
}

// A new descriptor gets the lowest free number. So as long as accepted connections never use the
// highest numbers, those remain free for other purposes. Finding the next number costs system
// calls, so this looks only after a connection has come near to the reserve. (A single one can get
// into it, if files have taken all lower numbers since the last one.)
bool UvListener::has_descriptor_to_spare() {
  if (highest_accepted_ + 1 < first_reserved_) return true;
  first_reserved_ = first_reserved();
  return lowest_free(socket_.descriptor()) < first_reserved_;
}

StreamCore* UvListener::try_accept(int& error) {
  if (!has_descriptor_to_spare()) {
    error = EMFILE;
    return nullptr;
  }
  sockaddr_storage peer{};
  socklen_t bytes = sizeof(peer);
  const int accepted = accept4(socket_.descriptor(), reinterpret_cast<sockaddr*>(&peer), &bytes,
                               SOCK_NONBLOCK | SOCK_CLOEXEC);
  if (accepted < 0) {
    error = errno;
    const bool is_refused = is_refusal(error) && ++refusals_ < kRefusalsMax;
    if (is_refused || is_about_one_client(error)) error = EAGAIN;
    return nullptr;
  }
  refusals_ = 0;
  highest_accepted_ = std::max(highest_accepted_, accepted);
  coracle::runtime_detail::uv::Poll socket;
  error = socket.open_socket(net_.polls(), accepted);
  return error == 0 ? make_stream(std::move(socket), peer) : nullptr;
}

// --- setting up a listening socket -------------------------------------------------------------

NewSocket::NewSocket(int family, std::string name)
    : name_(std::move(name)),
      descriptor_(socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)) {
  expect(descriptor_ < 0 ? errno : 0);
}

NewSocket::~NewSocket() {
  if (descriptor_ >= 0) close(descriptor_);
}

void NewSocket::expect(int error) const {
  if (error != 0) throw Error(error, "listen", name_);
}

void NewSocket::set(int level, int option, bool on) {
  const int value = on ? 1 : 0;
  expect(setsockopt(descriptor_, level, option, &value, sizeof(value)) == 0 ? 0 : errno);
}

int NewSocket::try_bind(const SocketAddress& address) const {
  return ::bind(descriptor_, address.get(), address.bytes) == 0 ? 0 : errno;
}

void NewSocket::listen(int backlog) const {
  expect(::listen(descriptor_, backlog) == 0 ? 0 : errno);
}

coracle::runtime_detail::uv::Poll NewSocket::take(UvNet& net) {
  coracle::runtime_detail::uv::Poll socket;
  expect(socket.open_socket(net.polls(), std::exchange(descriptor_, -1)));
  return socket;
}

}  // namespace coracle::net::uv
