// The network between the hosts of a simulated world: links with delay, loss, limited bandwidth
// and faults. Programs use net/tcp.h, net/udp.h and net/resolve.h as usual.
//
//   sim::Simulation world(seed);
//   sim::Host& a = world.add_host("a");
//   sim::Host& b = world.add_host("b");
//   net::sim::Network network(world);
//   network.link(a, b, {.latency = {100us, 300us}, .loss = 0.01});
//   a.start(serve_main, network.address_of(a, 7000));
//   b.start(client_main, std::string("a"), std::uint16_t{7000});
//   network.partition({&a}, {&b});
//   world.run_for(10s);
//   network.heal();
//
// Each host has one address besides 127.0.0.1 and ::1: 10.0.x.y, derived from its number. Lookups
// find it by its name. Its kernel speaks TCP as Linux does. When a process dies, the kernel still
// sends what the process had written; when the machine dies, it does not. Lost segments are sent
// again after 200 ms, 400 ms, ... After a restart, a machine answers segments of its old
// connections with a reset.
// Datagrams also reach multicast groups and 10.0.255.255. If no one listens on the port, an ICMP
// message comes back.
// Unix sockets (net/unix.h) connect processes on the same host, and need no link.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include <coracle/net/address.h>
#include <coracle/runtime/sim/delay.h>
#include <coracle/runtime/sim/host.h>
#include <coracle/runtime/sim/simulation.h>

namespace coracle::net::sim {

class Fabric;

// One direction of a link between two hosts.
struct Link {
  // How long a segment (16 KiB at most) or a datagram is in transit. Segments of one connection
  // stay in order; datagrams may overtake each other.
  coracle::sim::Delay latency{std::chrono::microseconds(50), std::chrono::microseconds(200), {}};
  // The share of segments, acknowledgements and datagrams that never arrive.
  double loss = 0;
  // The share that arrives twice (the receiver's kernel drops the second copy of a segment).
  double duplication = 0;
  // The bandwidth: bytes wait until all earlier ones have been sent. 0 is unlimited.
  std::int64_t bytes_per_second = 0;
  // Segments and datagrams with more bytes never arrive, as in a tunnel with a wrong MTU. 0 is
  // unlimited.
  std::size_t packet_bytes_max = 0;
};

// What happens to the lookups of a host.
enum class Lookups : std::uint8_t {
  answered,  // within 0.2 to 2 ms
  failing,   // ResolveError::try_again
  hanging,   // no answer until set to another value
};

// Whom a host is taken for. See Stream::peer_subject() and Stream::proves_name().
struct Certificate {
  std::string subject{};
  std::string name{};
};

// What the network has done so far.
struct Counters {
  std::uint64_t segments_sent = 0;  // retransmissions included
  std::uint64_t segments_delivered = 0;
  std::uint64_t bytes_delivered = 0;  // without duplicates
  std::uint64_t segments_retransmitted = 0;
  std::uint64_t segments_lost = 0;       // by Link::loss
  std::uint64_t segments_cut = 0;        // by a cut link
  std::uint64_t segments_unheard = 0;    // the machine was off, or does not exist
  std::uint64_t segments_duplicate = 0;  // arrived a second time
  std::uint64_t resets_sent = 0;
  // A multicast datagram counts once for each host that it is sent to.
  std::uint64_t datagrams_sent = 0;
  std::uint64_t datagrams_delivered = 0;  // counted once per receiving socket
  std::uint64_t datagrams_duplicated = 0;
  std::uint64_t datagrams_lost = 0;     // by Link::loss
  std::uint64_t datagrams_cut = 0;      // by a cut link
  std::uint64_t datagrams_unheard = 0;  // no socket, or the machine was off
  std::uint64_t datagrams_dropped = 0;  // the receiver's buffer was full
};

// Serves all processes of the world that start after it was made, even after this object is
// destroyed. Make one per world.
class Network {
 public:
  explicit Network(coracle::sim::Simulation& world);
  Network(const Network&) = delete;
  Network& operator=(const Network&) = delete;
  ~Network();

  // ---- Links ----
  // Sets both directions between two hosts, or one. Does not affect anything already in transit.
  //   Requires   different hosts; shares between 0 and 1.
  void link(coracle::sim::Host& a, coracle::sim::Host& b, const Link& link);
  void link_one_way(coracle::sim::Host& from, coracle::sim::Host& to, const Link& link);
  // Sets all directions that were not set with link(). The default is 50 to 200 us and no loss.
  // Within a host, the latency is always 10 to 30 us.
  void set_default_link(const Link& link);

  // ---- Faults ----
  // Cuts one direction: everything in transit is lost, and everything sent from now on. Neither
  // side is notified.
  void cut(coracle::sim::Host& from, coracle::sim::Host& to);
  void mend(coracle::sim::Host& from, coracle::sim::Host& to);
  // Cuts every link between the two sides, both ways.
  void partition(const std::vector<coracle::sim::Host*>& side,
                 const std::vector<coracle::sim::Host*>& other);
  // Ends all cuts and rejections; loss and delays stay.
  void heal();
  // Returns    whether the direction from `from` to `to` is cut.
  [[nodiscard]] bool is_cut(const coracle::sim::Host& from, const coracle::sim::Host& to) const;
  // Returns    the longest time that something is in transit from `from` to `to`.
  [[nodiscard]] Duration longest_latency(const coracle::sim::Host& from,
                                         const coracle::sim::Host& to) const;
  // Returns    when a segment from `from` to `to` was last dropped, or when the last slow one
  //            (over 2 ms in transit) arrives; TimePoint::min() if there was none.
  [[nodiscard]] TimePoint last_trouble(const coracle::sim::Host& from,
                                       const coracle::sim::Host& to) const;
  // Puts a firewall in front of `to` that rejects everything from `from`: attempts to connect are
  // refused, existing connections are reset at their next segment, and datagrams are answered by
  // ICMP.
  void reject(coracle::sim::Host& from, coracle::sim::Host& to, bool on = true);
  [[nodiscard]] bool rejects(const coracle::sim::Host& from, const coracle::sim::Host& to) const;
  // Resets every connection between two hosts, but no attempt to connect: both ends see ECONNRESET.
  void reset(coracle::sim::Host& a, coracle::sim::Host& b);
  // Makes a firewall between two hosts forget their connections: their segments are dropped from
  // now on, and nobody is told. New connections work.
  void forget(coracle::sim::Host& a, coracle::sim::Host& b);
  // Gives a host another address in place of its own, as DHCP may. Its connections to other hosts
  // go silent, and so do listeners on the old address.
  //   Returns    the new address, with port 0.
  Address renumber(coracle::sim::Host& host);
  void set_lookups(coracle::sim::Host& host, Lookups lookups);

  // ---- Names ----
  // Makes lookups of `name` return these addresses, in this order, even if a host has that name. If
  // `addresses` is empty, the name does not exist.
  void set_addresses(const std::string& name, std::vector<Address> addresses);
  // Lets each TCP connection know who its peer is, as mutual TLS would: `of` gets the peer's
  // address.
  void set_certificates(std::function<Certificate(const Address&)> of);

  // ---- Observing ----
  // Returns    the first address of a host: 10.0.0.1 for the first host.
  [[nodiscard]] static Address address_of(const coracle::sim::Host& host, std::uint16_t port);
  [[nodiscard]] const Counters& counters() const;
  // Returns    how many connections are known to any kernel, including those that no process owns
  //            any more, and those of Unix sockets.
  [[nodiscard]] std::size_t connections() const;
  // Returns    how many connections, listeners and UDP sockets the kernel of one host knows.
  [[nodiscard]] std::size_t sockets_of(const coracle::sim::Host& host) const;

 private:
  std::shared_ptr<Fabric> fabric_;  // shared with the world
};

}  // namespace coracle::net::sim
