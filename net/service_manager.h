// For a service that systemd starts, or another service manager with the same conventions.
//
// With socket activation, the manager listens, and keeps its sockets while the service restarts, so
// clients wait instead of being refused. That needs no code: TcpListener::listen(),
// UnixListener::listen() and UdpSocket::bind() take the socket that was passed for their address,
// with the options that the manager gave it. `0.0.0.0` also takes a socket for all addresses of
// both families, which is what `ListenStream=7000` makes. A passed socket stays open until the
// process ends, so new clients wait while it stops.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace coracle::net {

struct PassedSocket {
  int descriptor;
  std::string name;  // FileDescriptorName=; empty if the manager gives none
};

// For a service that leaves its addresses to the manager, or gets a connection (Accept=yes): give
// each descriptor to from_descriptor() of a listener or a stream, once.
//   Returns    the sockets that this process was started with (LISTEN_FDS); nothing in a
//              simulation. exec() closes them.
//   Requires   a current loop.
[[nodiscard]] std::vector<PassedSocket> passed_sockets();

// Tells the manager about this service, as sd_notify() does: `READY=1` once it listens, for
// Type=notify; `STOPPING=1`, `WATCHDOG=1`, `STATUS=text`. Does not wait: while the manager's queue
// is full, the loop keeps trying. Has no effect without a manager that asks for it (NOTIFY_SOCKET),
// and in a simulation. A failure is logged.
//   Requires   a current loop.
void notify_service_manager(std::string_view state);

}  // namespace coracle::net
