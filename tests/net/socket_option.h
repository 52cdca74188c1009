// Looks at a connection that a library has opened.
#pragma once

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <coracle/net/address.h>

namespace coracle::net {

// Returns an option of this process's socket with these ends; -1 if there is none.
inline int option_of(const Address& local, const Address& peer, int level, int option) {
  const auto port_of = [](int descriptor, auto* get_name) {
    sockaddr_in name{};
    socklen_t bytes = sizeof(name);
    const bool has_one = get_name(descriptor, reinterpret_cast<sockaddr*>(&name), &bytes) == 0;
    return has_one ? ntohs(name.sin_port) : 0;
  };
  for (int descriptor = 0; descriptor < 1000; ++descriptor) {
    if (port_of(descriptor, &getsockname) != local.port()) continue;
    if (port_of(descriptor, &getpeername) != peer.port()) continue;
    int value = -1;
    socklen_t bytes = sizeof(value);
    getsockopt(descriptor, level, option, &value, &bytes);
    return value;
  }
  return -1;
}

}  // namespace coracle::net
