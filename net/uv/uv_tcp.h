// One TCP connection of the real network.
#pragma once

#include <optional>

#include <coracle/net/core/tcp_core.h>
#include <coracle/net/uv/uv_stream.h>

namespace coracle::net::uv {

// Sets the options that all our connections have. Accepted sockets inherit them from the listener.
void set_tcp_options(int descriptor);
// Makes the connection end with a reset when its socket is closed.
void reset_at_close(int descriptor);
[[nodiscard]] Address local_address_of(int descriptor);
// Returns    nothing if the connection was reset.
[[nodiscard]] std::optional<Address> peer_address_of(int descriptor);

class UvTcp final : public UvStream, public TcpSocket {
 public:
  UvTcp(UvNet& net, const Address& peer, coracle::runtime_detail::uv::Poll socket)
      : UvStream(net, peer.to_string(), std::move(socket)) {}

  void set_user_timeout(Duration span) override;
  void acknowledge_now() override;
  [[nodiscard]] SegmentCounts segment_counts() const override;
  [[nodiscard]] Address local_address() const override;
  [[nodiscard]] Address peer_address() const override;
  void set_no_delay(bool on) override;
  void set_keep_alive(const KeepAlive& probes) override;
  void set_buffers(int send_bytes, int receive_bytes) override;
  [[nodiscard]] int descriptor() const override { return UvStream::descriptor(); }

 private:
  ~UvTcp() override = default;

  void expect(int error) const;
  [[nodiscard]] Address in_own_family(const Address& address) const;

  std::ptrdiff_t unacknowledged() override;
  void end_with_reset() override;
};

}  // namespace coracle::net::uv
