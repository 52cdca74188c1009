// The address that a UDP socket sends from, which its machine may lose. Linux then fails each send
// over IPv4, and over IPv6 sends from the lost address, where no reply arrives.
#pragma once

#include <optional>

#include <coracle/net/address.h>
#include <coracle/runtime/time.h>

namespace coracle::net::uv {

class UdpSource {
 public:
  // `peer`: that of a connected socket.
  //   Borrows    the descriptor, for its lifetime.
  UdpSource(int descriptor, std::optional<Address> peer);

  // Asks the kernel whether the address is lost. If so, a connected socket gets another address.
  //   Returns    0, or the errno value that says why the socket cannot send now.
  [[nodiscard]] int renew();
  // The same before each send: while all is well, it asks once a second.
  [[nodiscard]] int renew_if_due();

  [[nodiscard]] const Address& address() const { return own_; }

 private:
  [[nodiscard]] int connect_again_if_lost();

  const int descriptor_;
  const std::optional<Address> peer_;
  Address own_;
  TimePoint next_look_;  // kNever if the address cannot be lost
};

}  // namespace coracle::net::uv
