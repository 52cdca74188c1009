// The kinds of connections over which the tests of streams run. All give the same guarantees.
#pragma once

#include <sys/stat.h>
#include <unistd.h>

#include <cstdint>
#include <ostream>
#include <string>
#include <utility>

#include <coracle/net/tcp.h>
#include <coracle/net/tls.h>
#include <coracle/net/unix.h>
#include <coracle/runtime/combinators.h>
#include "tests/net/tcp_pair.h"
#include "tests/net/tls/certificates.h"
#include "tests/runtime/temporary_directory.h"

namespace coracle::net {

enum class Transport : std::uint8_t { tcp, unix_socket, tls };

inline std::string to_string(Transport transport) {
  if (transport == Transport::tls) return "Tls";
  return transport == Transport::tcp ? "Tcp" : "Unix";
}
inline void PrintTo(Transport transport, std::ostream* out) { *out << to_string(transport); }

// For tests whose peer is a socket without a loop, and for those that count allocations.
inline const auto kSockets = testing::Values(Transport::tcp, Transport::unix_socket);
inline const auto kTransports =
    testing::Values(Transport::tcp, Transport::unix_socket, Transport::tls);
inline std::string name_of_transport(const testing::TestParamInfo<Transport>& info) {
  return to_string(info.param);
}

// A path that does not exist, different each time.
inline std::string new_socket_path() {
  static const TemporaryDirectory directory;  // listeners lock it, so other tests must not share it
  chmod(directory.path().c_str(), 0755);      // some tests act as another user
  static int count = 0;
  return directory / (std::to_string(getpid()) + "_" + std::to_string(++count) + ".sock");
}

inline Listener listen_over(Transport transport, int backlog = 1024) {
  if (transport != Transport::unix_socket) {
    return TcpListener::listen(Address::loopback(0), {.backlog = backlog});
  }
  return UnixListener::listen(new_socket_path(), {.backlog = backlog});
}

// Connects to the server at an address or a path, given as text.
inline Task<Stream> connect_to_name(std::string name) {
  if (const auto address = Address::parse(name)) {
    co_return co_await TcpStream::connect(*address);
  }
  co_return co_await UnixStream::connect(name);
}

struct StreamPair {
  StreamPair(Stream connected, Stream accepted)
      : client(std::move(connected)), server(std::move(accepted)) {}

  Stream client;
  Stream server;
};

// One certificate for both ends.
inline const Tls& test_tls() {
  static Certificates certificates;
  static const Tls tls = [] {
    certificates.issue_for("server", {"server.test"});
    TlsOptions options = certificates.options("server");
    options.server_name = "server.test";
    options.clients_need_certificates = true;
    return Tls(options);
  }();
  return tls;
}

// Encrypts both ends of a connection.
inline Task<StreamPair> encrypted(const Tls& tls, StreamPair plain) {
  auto ends = co_await when_all(tls.connect(std::move(plain.client), "server.test"),
                                tls.accept(std::move(plain.server)));
  co_return StreamPair(std::move(std::get<0>(ends)), std::move(std::get<1>(ends)));
}

inline Task<StreamPair> connected_pair(Transport transport) {
  Listener listener = listen_over(transport);
  Stream client = co_await connect_to_name(listener.name());
  Stream server = co_await listener.accept();
  StreamPair plain(std::move(client), std::move(server));
  if (transport != Transport::tls) co_return std::move(plain);
  co_return co_await encrypted(test_tls(), std::move(plain));
}

}  // namespace coracle::net
