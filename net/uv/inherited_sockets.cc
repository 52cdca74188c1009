#include <coracle/net/uv/inherited_sockets.h>

#include <fcntl.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <cstddef>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <sstream>
#include <string_view>
#include <system_error>
#include <vector>

#include <coracle/net/service_manager.h>
#include <coracle/net/uv/uv_tcp.h>
#include <coracle/net/uv/uv_unix.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/quote.h>

namespace coracle::net::uv {
namespace {

// The sockets are also for the workers that this process forks.
const pid_t kFirstPid = getpid();

std::string_view variable(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? "" : value;
}

int number_in(std::string_view text) {
  int number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

SocketKind kind_of(int descriptor) {
  const int family = option_of(descriptor, SOL_SOCKET, SO_DOMAIN);
  const int type = option_of(descriptor, SOL_SOCKET, SO_TYPE);
  const bool is_ip = family == AF_INET || family == AF_INET6;
  if (is_ip && type == SOCK_DGRAM) return SocketKind::udp;
  if (type != SOCK_STREAM || (!is_ip && family != AF_UNIX)) return SocketKind::other;
  if (option_of(descriptor, SOL_SOCKET, SO_ACCEPTCONN) == 1) {
    return is_ip ? SocketKind::tcp_listener : SocketKind::unix_listener;
  }
  sockaddr_storage peer{};
  socklen_t bytes = sizeof(peer);
  const bool has_peer = getpeername(descriptor, reinterpret_cast<sockaddr*>(&peer), &bytes) == 0;
  if (!has_peer) return SocketKind::other;
  return is_ip ? SocketKind::tcp_connection : SocketKind::unix_connection;
}

std::string describe(SocketKind kind) {
  constexpr std::array kTexts = {"a listening TCP socket", "a listening Unix socket",
                                 "a TCP connection",       "a connected Unix socket",
                                 "a UDP socket",           "something else"};
  return kTexts.at(static_cast<std::size_t>(kind));
}

struct Passed {
  std::vector<PassedSocket> given;
  // Of those that listen or are bound. They stay open, so that a listener that has stopped finds
  // its socket again. The manager has it open anyway.
  std::vector<int> duplicates;
};

// As in sd_listen_fds(3).
Passed read_passed() {
  constexpr int kFirst = 3;
  Passed passed;
  if (number_in(variable("LISTEN_PID")) != kFirstPid) return passed;
  std::istringstream names{std::string(variable("LISTEN_FDNAMES"))};
  const int count = number_in(variable("LISTEN_FDS"));
  for (int i = 0; i < count && fcntl(kFirst + i, F_GETFD) >= 0; ++i) {
    std::string name;
    std::getline(names, name, ':');
    // After an exec() the variables are still there, but the numbers mean other things.
    if (option_of(kFirst + i, SOL_SOCKET, SO_TYPE) < 0) continue;
    fcntl(kFirst + i, F_SETFD, FD_CLOEXEC);
    passed.given.push_back({kFirst + i, name});
  }
  for (const PassedSocket& socket : passed.given) {
    const SocketKind kind = kind_of(socket.descriptor);
    const bool has_address = kind == SocketKind::tcp_listener ||
                             kind == SocketKind::unix_listener || kind == SocketKind::udp;
    if (has_address) passed.duplicates.push_back(fcntl(socket.descriptor, F_DUPFD_CLOEXEC, kFirst));
  }
  return passed;
}

const Passed& all_passed() {
  static const Passed passed = read_passed();
  return passed;
}

bool is_wildcard(const Address& address) {
  return std::ranges::all_of(address.bytes(), [](std::byte byte) { return byte == std::byte{0}; });
}

// UDP sockets of both families would need other addresses in each send.
bool serves(int descriptor, const Address& wanted, SocketKind kind) {
  const Address own = local_address_of(descriptor);
  if (own == wanted) return true;
  return kind == SocketKind::tcp_listener && own.port() == wanted.port() && is_wildcard(own) &&
         is_wildcard(wanted) && option_of(descriptor, IPPROTO_IPV6, IPV6_V6ONLY) == 0;
}

template <class Fits>
coracle::runtime_detail::uv::Poll duplicate_passed(UvNet& net, SocketKind kind, Fits fits) {
  for (const int descriptor : all_passed().duplicates) {
    if (kind_of(descriptor) != kind || !fits(descriptor)) continue;
    const int duplicate = fcntl(descriptor, F_DUPFD_CLOEXEC, 0);
    if (duplicate < 0) throw Error(errno, "use", "a socket of the service manager");
    return adopt_socket(net, duplicate, kind);
  }
  return {};
}

}  // namespace

coracle::runtime_detail::uv::Poll adopt_socket(UvNet& net, int descriptor, SocketKind kind) {
  const std::string subject = "descriptor " + std::to_string(descriptor);
  if (fcntl(descriptor, F_SETFD, FD_CLOEXEC) != 0) throw Error(errno, "use", subject);
  if (const SocketKind found = kind_of(descriptor); found != kind) {
    close(descriptor);
    throw Error(EINVAL, "use",
                subject + " as " + describe(kind) + " (it is " + describe(found) + ")");
  }
  fcntl(descriptor, F_SETFL, fcntl(descriptor, F_GETFL) | O_NONBLOCK);
  coracle::runtime_detail::uv::Poll socket;
  const int error = socket.open_socket(net.polls(), descriptor);
  if (error != 0) throw Error(error, "use", subject);
  return socket;
}

void remember_passed_sockets() { static_cast<void>(all_passed()); }

coracle::runtime_detail::uv::Poll passed_socket_at(UvNet& net, const Address& address,
                                                   SocketKind kind) {
  return duplicate_passed(net, kind, [&](int each) { return serves(each, address, kind); });
}

coracle::runtime_detail::uv::Poll passed_socket_at(UvNet& net, const std::string& path) {
  return duplicate_passed(net, SocketKind::unix_listener, [&](int each) {
    const std::string own = path_of(each);
    std::error_code none;
    const auto real = [&](const std::string& given) {
      return std::filesystem::weakly_canonical(std::filesystem::absolute(given, none), none);
    };
    return own == path || (real(own) == real(path) && !none);
  });
}

int option_of(int descriptor, int level, int option) {
  int value = 0;
  socklen_t bytes = sizeof(value);
  return getsockopt(descriptor, level, option, &value, &bytes) == 0 ? value : -1;
}

std::string path_of(int descriptor) {
  sockaddr_un name{};
  socklen_t bytes = sizeof(name);
  getsockname(descriptor, reinterpret_cast<sockaddr*>(&name), &bytes);
  const std::size_t size =
      std::min<std::size_t>(bytes, sizeof(name)) - offsetof(sockaddr_un, sun_path);
  if (size == 0) return {};
  if (name.sun_path[0] == '\0') return std::string("@").append(name.sun_path + 1, size - 1);
  return {name.sun_path, strnlen(name.sun_path, size)};
}

std::vector<PassedSocket> UvNet::passed_sockets() const { return all_passed().given; }

// A message replaces a waiting one with the same variable, such as STATUS, so they cannot pile up.
void UvNet::notify_service_manager(std::string_view state) {
  constexpr std::size_t kWaitingMax = 1000;
  if (variable("NOTIFY_SOCKET").empty()) return;
  const std::string name = std::string(state.substr(0, state.find('='))) + '=';
  std::erase_if(notifications_, [&](const std::string& each) {
    return each.starts_with(name) && each.find('\n') == each.npos;
  });
  if (notifications_.size() == kWaitingMax) notifications_.pop_back();
  notifications_.emplace_back(state);
  send_notifications();
}

// As in sd_notify(3), which recommends this to programs that do not link libsystemd.
void UvNet::send_notifications() {
  const std::string path(variable("NOTIFY_SOCKET"));
  for (; !notifications_.empty(); notifications_.erase(notifications_.begin())) {
    const std::string& state = notifications_.front();
    int error = unix_path_error(path);
    if (error == 0) {
      const SocketAddress manager = to_system(path);
      const int own = socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
      if (own < 0 || sendto(own, state.data(), state.size(), 0, manager.get(), manager.bytes) < 0)
        error = errno;
      if (own >= 0) close(own);
    }
    if (error == EAGAIN) return next_notification_.set(now() + std::chrono::milliseconds(20));
    if (error != 0)
      log_warn("cannot_notify_service_manager error={}", quote(Error(error, "write", path).what()));
  }
}

StreamCore& UvNet::adopt_tcp(int descriptor) {
  coracle::runtime_detail::uv::Poll socket =
      adopt_socket(*this, descriptor, SocketKind::tcp_connection);
  set_tcp_options(descriptor);
  return *new UvTcp(*this, unmapped(peer_address_of(descriptor).value_or(Address())),
                    std::move(socket));
}

StreamCore& UvNet::adopt_unix(int descriptor) {
  coracle::runtime_detail::uv::Poll socket =
      adopt_socket(*this, descriptor, SocketKind::unix_connection);
  const std::string path = path_of(descriptor);
  const int pid = peer_credentials_of(descriptor).pid;
  return *new UvUnix(*this, name_of_accepted(path.empty() ? "unnamed" : path, pid),
                     std::move(socket));
}

}  // namespace coracle::net::uv
