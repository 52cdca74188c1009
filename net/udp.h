// UDP sockets: datagrams, one by one or in batches.
//
//   net::UdpSocket socket = net::UdpSocket::bind(net::Address::from("0.0.0.0:7000"));
//   std::array<std::byte, 2048> buffer;
//   const net::ReceivedDatagram got = co_await socket.receive(buffer);
//   co_await socket.send(std::span(buffer).first(got.bytes), got.from);
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <string_view>

#include <coracle/net/address.h>
#include <coracle/net/core/udp_core.h>
#include <coracle/net/datagram.h>
#include <coracle/runtime/check.h>

namespace coracle::net {

struct UdpOptions {
  // Lets several sockets share the address (SO_REUSEPORT), one per loop: each datagram goes to one
  // of them, and all datagrams of one sender go to the same socket.
  bool reuse_port = false;
  // Lets several sockets on a machine receive one multicast group (SO_REUSEADDR): each gets a copy.
  bool reuse_address = false;
  // The size of the kernel's receive buffer (it may give less, or double it); 0: the system's
  // default.
  std::size_t receive_buffer_bytes = 0;
  // The size of the kernel's send buffer (it may give less, or double it); 0: the system's default.
  std::size_t send_buffer_bytes = 0;
};

// One UDP socket. Belongs to one loop and is used on its thread only. One receive at a time; any
// number of sends, which are served in order; sends and receives may overlap. The network may lose,
// duplicate and reorder datagrams; the socket returns them in the order of arrival. May be moved
// while an operation is pending; destroying it then fails a check.
//
// A bound socket receives from anyone and can send to any address. A connected one sends to and
// receives from its peer only. If no one is listening there, an ICMP message comes back and makes
// the current receive, or the next one, throw an Error. A send never reports this, although the
// kernel may: a send throws only errors of its own datagram.
//
// If the machine loses the socket's address, a connected socket moves to the new address and a new
// port, within a second and as it sends. A socket that is bound to the lost address receives
// nothing, and its sends throw (EADDRNOTAVAIL), until the address is back. `0.0.0.0` and `::`
// follow every change.
//
// **Machines of the LAN that are switched off hold up sends to all others.** While Linux asks for
// a machine's hardware address (ARP), which it does for 3 s at a time, the datagrams for it stay in
// the socket's buffer. Once that is full, send() waits, and try_send() fails. To send much to
// several machines that may be off, give each its own socket, with connect().
class UdpSocket final {
 public:
  // No socket: every operation fails a check.
  UdpSocket() = default;

  // Makes a socket that receives datagrams sent to `address`; does not wait. Port 0 chooses a free
  // port. `0.0.0.0` means all IPv4 addresses of the machine, `::` all IPv6 ones (but not IPv4).
  // What it sends to the sender of a datagram (`from`, or a copy) then comes from the address at
  // which that datagram has arrived, as clients and firewalls expect.
  //   Throws     Error: `bind 127.0.0.1:7000: Address already in use`.
  //   Requires   a current loop.
  [[nodiscard]] static UdpSocket bind(const Address& address, const UdpOptions& options = {});

  // Makes a socket that talks to one peer, from a free port; does not wait.
  //   Throws     Error: `connect 192.0.2.1:53: Network is unreachable`.
  //   Requires   a current loop.
  [[nodiscard]] static UdpSocket connect(const Address& peer, const UdpOptions& options = {});

  // Waits for a datagram.
  //   Returns    its length, its sender, and whether the buffer was too small for it.
  //   Throws     Error when this socket is connected and its peer cannot be reached:
  //              `receive 10.0.0.7:53: Connection refused`. The next receive may succeed.
  //   Canceled   loses nothing: the next receive returns the datagram.
  //   Borrows    `buffer` until it returns.
  //   Requires   no other receive in progress.
  [[nodiscard]] ReceiveOperation receive(std::span<std::byte> buffer) {
    return ReceiveOperation(core(), buffer);
  }

  // Waits for a datagram, and takes all that have arrived by then and fit into `batch`: up to 64
  // per system call.
  //   Returns    how many, at least 1. They replace the former contents of `batch`.
  //   Throws, Canceled, Requires   as receive().
  //   Borrows    `batch` until it returns.
  [[nodiscard]] ReceiveBatchOperation receive_batch(DatagramBatch& batch) {
    return ReceiveBatchOperation(core(), batch);
  }

  // Sends a datagram; waits while the kernel's buffer is full.
  //   Returns    once the kernel has it.
  //   Throws     Error: `send 10.0.0.7:53: Message too long`; also if `to` is not valid (port 0).
  //   Canceled   the datagram has not been sent.
  //   Borrows    `bytes` until it returns.
  //   Requires   a `to` if the socket is not connected, and none if it is.
  [[nodiscard]] SendOperation send(std::span<const std::byte> bytes) {
    return SendOperation(core(), bytes, nullptr);
  }
  [[nodiscard]] SendOperation send(std::string_view text) {
    return send(std::as_bytes(std::span(text)));
  }
  [[nodiscard]] SendOperation send(std::span<const std::byte> bytes, const Address& to) {
    return SendOperation(core(), bytes, &to);
  }
  [[nodiscard]] SendOperation send(std::string_view text, const Address& to) {
    return send(std::as_bytes(std::span(text)), to);
  }

  // Sends a datagram if that needs no waiting. For data that is useless once it is late.
  //   Returns    false if it was not sent: the kernel's buffer is full, or other sends wait.
  //   Throws, Requires   as send().
  [[nodiscard]] bool try_send(std::span<const std::byte> bytes) {
    return send_at_once(send(bytes));
  }
  [[nodiscard]] bool try_send(std::string_view text) { return send_at_once(send(text)); }
  [[nodiscard]] bool try_send(std::span<const std::byte> bytes, const Address& to) {
    return send_at_once(send(bytes, to));
  }
  [[nodiscard]] bool try_send(std::string_view text, const Address& to) {
    return send_at_once(send(text, to));
  }

  // Sends all datagrams of `batch` in order, each to its address (a connected socket: to its peer),
  // up to 64 per system call. If one cannot be sent, the others still are.
  //   Returns    how many were sent. If that is less than batch.size(), batch.error() says which
  //              were not sent, and why.
  //   Canceled   some may have been sent, starting with the first.
  //   Borrows    `batch` until it returns.
  [[nodiscard]] SendBatchOperation send_batch(DatagramBatch& batch) {
    return SendBatchOperation(core(), batch);
  }

  // Returns    its own address, with the port that the kernel chose.
  [[nodiscard]] Address local_address() const { return core().local_address(); }
  // Returns    nullopt if it is not connected.
  [[nodiscard]] std::optional<Address> peer_address() const { return core().peer_address(); }

  // ---- Multicast and broadcast ----
  // Starts or stops receiving what is sent to the group and this socket's port. `interface` selects
  // the network interface: by its address (IPv4), or by its number as the scope of any address
  // (IPv6). By default the system chooses.
  //   Throws     Error: `join 10.0.0.1: Invalid argument`.
  void join(const Address& group, const Address& interface = {});
  void leave(const Address& group, const Address& interface = {});
  // The interface for sending multicast; see join() for `interface`.
  void set_multicast_interface(const Address& interface);
  // The time to live of multicast datagrams: 1 by default; 0 keeps them on this machine.
  //   Throws     Error outside of 0..255.
  void set_multicast_ttl(int hops);
  // Whether this machine also receives the multicast datagrams that it sends: on by default.
  void set_multicast_loop(bool on);
  // Allows sending to broadcast addresses.
  void set_broadcast(bool on);
  // The time to live of datagrams to a single machine: 64 by default.
  //   Throws     Error outside of 1..255.
  void set_ttl(int hops);

  // Returns    the size of the kernel's buffer, which includes the kernel's own bookkeeping.
  [[nodiscard]] std::size_t receive_buffer_bytes() const { return core().receive_buffer_bytes(); }
  [[nodiscard]] std::size_t send_buffer_bytes() const { return core().send_buffer_bytes(); }

  // Returns    the socket's file descriptor, for options that have no function here; -1 in a
  //            simulation. It belongs to this socket: do not close it, receive from it or send on
  //            it.
  [[nodiscard]] int descriptor() const { return core().descriptor(); }

 private:
  explicit UdpSocket(std::unique_ptr<UdpCore> core) : core_(std::move(core)) {}
  [[nodiscard]] UdpCore& core() const {
    CORACLE_CHECK(core_ != nullptr,
                  "a UDP socket must be open: this one was never opened, or was moved from");
    return *core_;
  }
  [[nodiscard]] static bool send_at_once(SendOperation&& sending);
  void set(UdpSetting setting, int value, const char* operation);

  std::unique_ptr<UdpCore> core_;
};

}  // namespace coracle::net
