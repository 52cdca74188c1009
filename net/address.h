// The address of a socket: IPv4 or IPv6, and a port.
#pragma once

#include <array>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace coracle::net {

// An IPv4 or IPv6 address with a port.
class Address {
 public:
  enum class Family : std::uint8_t { ipv4, ipv6 };

  // 0.0.0.0:0, any address and any port.
  Address() = default;
  // `bytes` are in network order. `scope` is the interface of a link-local IPv6 address, else 0.
  Address(std::array<std::byte, 4> bytes, std::uint16_t port);
  Address(std::array<std::byte, 16> bytes, std::uint16_t port, std::uint32_t scope = 0);

  // Parses `127.0.0.1:7101`, `[::1]:7101`, or `[fe80::1%eth0]:7101` with the name or the number of
  // an interface of this machine. Does not resolve names of hosts; resolve() (resolve.h) does.
  //   Returns    the address, or nullopt if `text` does not have exactly one of these forms.
  [[nodiscard]] static std::optional<Address> parse(std::string_view text);

  // Parses an address without port and brackets: `127.0.0.1`, `::1`, `fe80::1%2`.
  //   Returns    the address with this port, or nullopt if `host` is not an address.
  [[nodiscard]] static std::optional<Address> parse_host(std::string_view host, std::uint16_t port);

  // Like parse(), but throws if the text is not a valid address.
  //   Throws     Error (invalid argument) that quotes the text.
  [[nodiscard]] static Address from(std::string_view text);

  // 127.0.0.1 with this port.
  [[nodiscard]] static Address loopback(std::uint16_t port);

  // Returns    whether only programs on the same machine can reach it: 127.x.y.z and ::1.
  [[nodiscard]] bool is_loopback() const;

  [[nodiscard]] Family family() const { return family_; }
  [[nodiscard]] std::uint16_t port() const { return port_; }
  [[nodiscard]] std::uint32_t scope() const { return scope_; }
  // The first 4 or 16 bytes are the address, in network order; the rest are zero.
  [[nodiscard]] const std::array<std::byte, 16>& bytes() const { return bytes_; }
  [[nodiscard]] Address with_port(std::uint16_t port) const;

  // The form that parse() reads.
  [[nodiscard]] std::string to_string() const;

  friend auto operator<=>(const Address&, const Address&) = default;

  // Mechanism, for UDP. The sender of a datagram remembers at which of this machine's addresses it
  // has arrived, so that the answer comes from there. Comparisons ignore that.
  struct Arrival {
    std::array<std::byte, 16> bytes{};
    std::uint16_t port = 0;  // 0: unknown

    friend bool operator==(const Arrival&, const Arrival&) { return true; }
    friend std::strong_ordering operator<=>(const Arrival&, const Arrival&) {
      return std::strong_ordering::equal;
    }
  };
  [[nodiscard]] const Arrival& arrival() const { return arrival_; }
  void set_arrival(const Arrival& arrival) { arrival_ = arrival; }

 private:
  Family family_ = Family::ipv4;
  std::array<std::byte, 16> bytes_{};
  std::uint16_t port_ = 0;
  std::uint32_t scope_ = 0;
  Arrival arrival_;
};

}  // namespace coracle::net
