// The load generator of the echo benchmark: N connections, each with one message in flight (a
// closed loop), on raw epoll, so that no framework under test also drives its own measurement.
//
//   load --port P --connections N --bytes B --seconds S [--warmup S] [--server-pid P]
//   load --port P --connections N --bytes B --requests R
//
// The first form measures for S seconds or more after the warm-up. The second sends exactly R
// requests, for runs that count system calls or allocations. Both print one line of key=value
// pairs.
// `--tls DIR` encrypts the connections, with the certificates in DIR. `--reconnect` opens a new
// connection for each request.
#include <arpa/inet.h>
#include <fcntl.h>
#include <getopt.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <string>
#include <vector>

#include "bench/echo/tls_context.h"

namespace {

constexpr double kNanoseconds = 1e9;  // in a second

struct Options {
  int port = 0;
  int connections = 1;
  std::size_t bytes = 64;
  double seconds = 1;
  double warmup = 0.2;
  long requests = 0;  // 0: limited by time
  int server_pid = 0;
  bool reconnect = false;
  std::string tls;  // the folder with certificates; empty: no encryption
};

[[noreturn]] void fail(const char* what) {
  std::perror(what);
  std::exit(1);
}

std::int64_t read_clock(clockid_t clock) {
  timespec time{};
  if (clock_gettime(clock, &time) != 0) fail("clock_gettime");
  return std::int64_t{time.tv_sec} * 1'000'000'000 + time.tv_nsec;
}

std::int64_t now_ns() { return read_clock(CLOCK_MONOTONIC); }

// What send() or recv() would have returned, and errno.
ssize_t result_of(SSL* tls, int result) {
  if (result > 0) return result;
  const int error = SSL_get_error(tls, result);
  if (error == SSL_ERROR_ZERO_RETURN) return 0;
  if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE) {
    errno = EAGAIN;
    return -1;
  }
  ERR_print_errors_fp(stderr);
  fail("TLS");
}

// Both work like send() and recv() with MSG_DONTWAIT. `tls` may be nullptr.
ssize_t send_some(int fd, SSL* tls, const char* data, std::size_t size) {
  if (tls == nullptr) return send(fd, data, size, MSG_DONTWAIT | MSG_NOSIGNAL);
  return result_of(tls, SSL_write(tls, data, static_cast<int>(size)));
}

ssize_t receive_some(int fd, SSL* tls, char* data, std::size_t size) {
  if (tls == nullptr) return recv(fd, data, size, MSG_DONTWAIT);
  return result_of(tls, SSL_read(tls, data, static_cast<int>(size)));
}

// The server's resource use so far, seen from outside.
class ServerMeter {
 public:
  explicit ServerMeter(int pid) : pid_(pid) {
    if (pid_ != 0 && clock_getcpuclockid(pid_, &clock_) != 0) fail("clock_getcpuclockid");
  }

  [[nodiscard]] std::int64_t cpu_ns() const { return pid_ == 0 ? 0 : read_clock(clock_); }

  [[nodiscard]] long resident_bytes() const {
    if (pid_ == 0) return 0;
    std::FILE* file = std::fopen(("/proc/" + std::to_string(pid_) + "/statm").c_str(), "r");
    if (file == nullptr) fail("open statm");
    long pages = 0;
    if (std::fscanf(file, "%*d %ld", &pages) != 1) fail("read statm");
    std::fclose(file);
    return pages * sysconf(_SC_PAGESIZE);
  }

 private:
  int pid_;
  clockid_t clock_{};
};

struct Connection {
  int fd = -1;
  SSL* tls = nullptr;  // nullptr: no encryption
  std::size_t sent = 0;
  std::size_t received = 0;
  std::int64_t began = 0;
};

class Load {
 public:
  explicit Load(const Options& options) : options_(options), pattern_(options.bytes) {
    for (std::size_t i = 0; i < pattern_.size(); ++i) pattern_[i] = static_cast<char>(i * 131 + 7);
    epoll_ = epoll_create1(EPOLL_CLOEXEC);
    if (epoll_ < 0) fail("epoll_create1");
    if (!options.tls.empty()) {
      tls_ = make_tls_context(TLS_client_method(), options.tls);
      SSL_CTX_set_read_ahead(tls_, 1);  // one recv() for each record, not two
      SSL_CTX_set_mode(tls_, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    }
    connections_.reserve(static_cast<std::size_t>(options.connections));
    latencies_.reserve(4'000'000);
  }

  void connect_up_to(int count) {
    while (connections_.size() < static_cast<std::size_t>(count)) connect_one();
  }

  // Every idle connection sends its next request.
  void start() {
    for (Connection& connection : connections_) {
      if (connection.began == 0) send_next(connection);
    }
  }

  // Runs for that long, and until the connections have had `per_connection` answers on average.
  // Otherwise, what is in flight at the beginning and at the end would distort the result.
  void run(double seconds, std::size_t per_connection) {
    latencies_.clear();
    const std::int64_t end = now_ns() + static_cast<std::int64_t>(seconds * kNanoseconds);
    while (now_ns() < end || latencies_.size() < per_connection * connections_.size()) serve(1);
  }

  void run_requests(long count) {
    remaining_ = count;
    start();
    while (in_flight_ > 0) serve(1000);
  }

  // Waits for the requests in flight, and sends no more.
  void drain() {
    remaining_ = 0;
    while (in_flight_ > 0) serve(1000);
  }

  [[nodiscard]] std::vector<std::int64_t>& latencies() { return latencies_; }

 private:
  void connect_one() {
    connections_.push_back({.fd = connect_socket()});
    Connection& connection = connections_.back();
    if (tls_ != nullptr) connection.tls = shake_hands(connection.fd);
    watch(EPOLL_CTL_ADD, connection.fd, connections_.size() - 1, EPOLLIN);
  }

  void reconnect(Connection& connection) {
    close(connection.fd);
    connection.fd = connect_socket();
    const auto index = static_cast<std::size_t>(&connection - connections_.data());
    watch(EPOLL_CTL_ADD, connection.fd, index, EPOLLIN);
  }

  [[nodiscard]] int connect_socket() const {
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0) fail("socket");
    const int on = 1;
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(static_cast<std::uint16_t>(options_.port));
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    sockaddr generic{};
    std::memcpy(&generic, &address, sizeof generic);
    if (connect(fd, &generic, sizeof generic) != 0) fail("connect");
    return fd;
  }

  // One handshake at a time: a server may answer several in any order, and limit their number.
  SSL* shake_hands(int fd) {
    SSL* tls = SSL_new(tls_);
    SSL_set_fd(tls, fd);
    if (SSL_connect(tls) != 1) {
      ERR_print_errors_fp(stderr);
      fail("TLS handshake");
    }
    if (fcntl(fd, F_SETFL, O_NONBLOCK) != 0) fail("fcntl");
    return tls;
  }

  void watch(int operation, int fd, std::size_t index, std::uint32_t events) {
    epoll_event event{};
    event.events = events;
    event.data.u64 = index;
    if (epoll_ctl(epoll_, operation, fd, &event) != 0) fail("epoll_ctl");
  }

  void send_next(Connection& connection) {
    connection.began = 0;
    if (remaining_ == 0) return;
    if (remaining_ > 0) --remaining_;
    ++in_flight_;
    connection.sent = 0;
    connection.received = 0;
    connection.began = now_ns();
    if (options_.reconnect) reconnect(connection);
    send_rest(connection);
  }

  void send_rest(Connection& connection) {
    const ssize_t sent = send_some(connection.fd, connection.tls, pattern_.data() + connection.sent,
                                   pattern_.size() - connection.sent);
    if (sent < 0 && errno != EAGAIN) fail("send");
    const bool was_waiting = connection.sent > 0;
    if (sent > 0) connection.sent += static_cast<std::size_t>(sent);
    const bool waits = connection.sent < pattern_.size();
    if (waits == was_waiting && !waits) return;
    const auto index = static_cast<std::size_t>(&connection - connections_.data());
    watch(EPOLL_CTL_MOD, connection.fd, index, waits ? EPOLLIN | EPOLLOUT : EPOLLIN);
  }

  void serve(int timeout_ms) {
    std::array<epoll_event, 1024> events;
    const int count =
        epoll_wait(epoll_, events.data(), static_cast<int>(events.size()), timeout_ms);
    if (count < 0 && errno != EINTR) fail("epoll_wait");
    for (int i = 0; i < count; ++i) {
      const epoll_event& event = events[static_cast<std::size_t>(i)];
      Connection& connection = connections_[event.data.u64];
      if ((event.events & EPOLLOUT) != 0) send_rest(connection);
      if ((event.events & ~static_cast<std::uint32_t>(EPOLLOUT)) == 0) continue;
      while (receive(connection) && connection.tls != nullptr && SSL_has_pending(connection.tls)) {
      }
    }
  }

  // Returns whether anything had arrived.
  bool receive(Connection& connection) {
    const ssize_t count =
        receive_some(connection.fd, connection.tls, buffer_.data(), buffer_.size());
    if (count < 0 && errno == EAGAIN) return false;
    if (count < 0) fail("recv");
    const auto size = static_cast<std::size_t>(count);
    if (size == 0 || connection.received + size > pattern_.size() ||
        std::memcmp(buffer_.data(), pattern_.data() + connection.received, size) != 0) {
      std::fprintf(stderr, "load: the server closed or did not echo what was sent\n");
      std::exit(1);
    }
    connection.received += size;
    if (connection.received < pattern_.size()) return true;
    latencies_.push_back(now_ns() - connection.began);
    --in_flight_;
    send_next(connection);
    return true;
  }

  Options options_;
  int epoll_ = -1;
  SSL_CTX* tls_ = nullptr;
  std::vector<char> pattern_;
  std::vector<Connection> connections_;
  std::vector<std::int64_t> latencies_;
  std::array<char, 65536> buffer_;
  long remaining_ = -1;  // -1: no limit
  long in_flight_ = 0;
};

double quantile_us(std::vector<std::int64_t>& sorted, double fraction) {
  if (sorted.empty()) return 0;
  const auto last = static_cast<double>(sorted.size() - 1);
  return static_cast<double>(sorted[static_cast<std::size_t>(fraction * last)]) / 1000;
}

void measure(const Options& options) {
  const ServerMeter server(options.server_pid);
  Load load(options);
  // Opens one connection first, so that one-time costs of the server do not count for the others.
  load.connect_up_to(1);
  load.start();
  load.run(0.05, 1);
  const long resident_before = server.resident_bytes();
  load.connect_up_to(options.connections);
  load.start();
  load.run(options.warmup, 2);
  const std::int64_t cpu_before = server.cpu_ns();
  const std::int64_t began = now_ns();
  load.run(options.seconds, 10);
  const std::int64_t cpu = server.cpu_ns() - cpu_before;
  const auto elapsed = static_cast<double>(now_ns() - began);
  const long resident = server.resident_bytes() - resident_before;
  std::vector<std::int64_t> latencies = load.latencies();
  load.drain();
  std::sort(latencies.begin(), latencies.end());
  const auto requests = static_cast<double>(std::max<std::size_t>(latencies.size(), 1));
  std::printf(
      "requests=%zu per_second=%.1f p50_us=%.2f p99_us=%.2f cpu_ns=%.1f rss_per_connection="
      "%.1f\n",
      latencies.size(), requests / elapsed * kNanoseconds, quantile_us(latencies, 0.50),
      quantile_us(latencies, 0.99), static_cast<double>(cpu) / requests,
      options.connections < 2 ? 0.0 : static_cast<double>(resident) / (options.connections - 1));
}

void send_counted(const Options& options) {
  Load load(options);
  load.connect_up_to(options.connections);
  load.run_requests(options.requests);
  std::printf("requests=%zu\n", load.latencies().size());
}

Options parse(int argc, char** argv) {
  Options options;
  const option names[] = {{"port", required_argument, nullptr, 'p'},
                          {"connections", required_argument, nullptr, 'c'},
                          {"bytes", required_argument, nullptr, 'b'},
                          {"seconds", required_argument, nullptr, 's'},
                          {"warmup", required_argument, nullptr, 'w'},
                          {"requests", required_argument, nullptr, 'r'},
                          {"server-pid", required_argument, nullptr, 'i'},
                          {"tls", required_argument, nullptr, 't'},
                          {"reconnect", no_argument, nullptr, 'n'},
                          {nullptr, 0, nullptr, 0}};
  for (int name; (name = getopt_long(argc, argv, "", names, nullptr)) != -1;) {
    if (name == 'p') options.port = std::atoi(optarg);
    if (name == 'c') options.connections = std::atoi(optarg);
    if (name == 'b') options.bytes = std::strtoul(optarg, nullptr, 10);
    if (name == 's') options.seconds = std::strtod(optarg, nullptr);
    if (name == 'w') options.warmup = std::strtod(optarg, nullptr);
    if (name == 'r') options.requests = std::atol(optarg);
    if (name == 'i') options.server_pid = std::atoi(optarg);
    if (name == 't') options.tls = optarg;
    if (name == 'n') options.reconnect = true;
    if (name == '?') std::exit(2);
  }
  if (options.port == 0 || options.connections < 1 || options.bytes < 1) {
    std::fprintf(stderr, "load: --port, --connections >= 1 and --bytes >= 1 are needed\n");
    std::exit(2);
  }
  return options;
}

}  // namespace

int main(int argc, char** argv) {
  const Options options = parse(argc, argv);
  if (options.requests > 0) {
    send_counted(options);
  } else {
    measure(options);
  }
}
