// Sockets that another process has opened: a service manager, or the server that this one replaces.
#pragma once

#include <cstdint>
#include <string>

#include <coracle/net/address.h>
#include <coracle/net/uv/uv_net.h>
#include <coracle/runtime/uv/poll.h>

namespace coracle::net::uv {

enum class SocketKind : std::uint8_t {
  tcp_listener,
  unix_listener,
  tcp_connection,
  unix_connection,
  udp,
  other,
};

// Takes over a descriptor, and makes it non-blocking.
//   Throws     Error, after closing it, if it is not of this kind.
[[nodiscard]] coracle::runtime_detail::uv::Poll adopt_socket(UvNet& net, int descriptor,
                                                             SocketKind kind);

// Keeps duplicates of the sockets that a service manager has passed, before the program can close
// them. Only the first call has an effect.
void remember_passed_sockets();

// Returns    a new duplicate of the passed socket for an address or a path; not open if there is
//            none.
[[nodiscard]] coracle::runtime_detail::uv::Poll passed_socket_at(UvNet& net, const Address& address,
                                                                 SocketKind kind);
[[nodiscard]] coracle::runtime_detail::uv::Poll passed_socket_at(UvNet& net,
                                                                 const std::string& path);

// Returns    the value of a socket option; -1 if it has no such option, or is not a socket.
[[nodiscard]] int option_of(int descriptor, int level, int option);

// Returns    the path or `@name` of a Unix socket; empty if it has none.
[[nodiscard]] std::string path_of(int descriptor);

}  // namespace coracle::net::uv
