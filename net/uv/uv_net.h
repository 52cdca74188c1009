// Sockets on libuv. Included by its factory (net/core/back_end.cc) and within net/uv only.
#pragma once

#include <sys/socket.h>

#include <cstddef>
#include <memory>
#include <string>

#include <coracle/net/core/alarm.h>
#include <coracle/net/core/back_end.h>
#include <coracle/runtime/uv/poll.h>

namespace coracle::net::uv {

// Makes the back end of `loop`.
//   Requires   a loop that runs on libuv.
[[nodiscard]] std::unique_ptr<BackEnd> make_back_end(Loop& loop);

class UvNet final : public BackEnd {
 public:
  UvNet(Loop& loop, coracle::runtime_detail::uv::Polls& polls);

  [[nodiscard]] ConnectAttempt* connect(const Address& address,
                                        ConnectOperation& operation) override;
  [[nodiscard]] std::unique_ptr<ListenerCore> listen(Address& address,
                                                     const ListenOptions& options) override;
  [[nodiscard]] std::unique_ptr<UdpCore> bind_udp(const Address& address,
                                                  const UdpOptions& options) override;
  [[nodiscard]] std::unique_ptr<UdpCore> connect_udp(const Address& peer,
                                                     const UdpOptions& options) override;
  [[nodiscard]] StreamCore* connect_unix(const std::string& path, int& error) override;
  [[nodiscard]] std::unique_ptr<ListenerCore> listen_unix(
      const std::string& path, const UnixListenOptions& options) override;
  [[nodiscard]] std::unique_ptr<ListenerCore> adopt_tcp_listener(int descriptor,
                                                                 Address& address) override;
  [[nodiscard]] std::unique_ptr<ListenerCore> adopt_unix_listener(int descriptor) override;
  [[nodiscard]] StreamCore& adopt_tcp(int descriptor) override;
  [[nodiscard]] StreamCore& adopt_unix(int descriptor) override;
  void fill_unpredictably(std::span<std::byte> bytes) override;
  [[nodiscard]] std::vector<PassedSocket> passed_sockets() const override;
  void notify_service_manager(std::string_view state) override;
  [[nodiscard]] Lookup* look_up(const std::string& host, ResolveOperation& operation) override;
  [[nodiscard]] bool busy() const override { return busy_ > 0; }
  [[nodiscard]] std::string busy_with() const override;
  void forked() override;

  [[nodiscard]] coracle::runtime_detail::uv::Polls& polls() const { return polls_; }
  [[nodiscard]] Loop& loop() const { return loop_; }
  // Count work that continues without a fiber; the loop waits for it.
  void begin_busy() { ++busy_; }
  void end_busy() { --busy_; }

 private:
  void send_notifications();

  Loop& loop_;
  coracle::runtime_detail::uv::Polls& polls_;
  std::size_t busy_ = 0;
  std::vector<std::string> notifications_;  // for which the service manager has had no room
  Alarm next_notification_{[this] { send_notifications(); }};
};

// An address in the system's format.
struct SocketAddress {
  sockaddr_storage storage{};
  socklen_t bytes = 0;

  [[nodiscard]] const sockaddr* get() const { return reinterpret_cast<const sockaddr*>(&storage); }
};
[[nodiscard]] SocketAddress to_system(const Address& address);
[[nodiscard]] Address from_system(const sockaddr_storage& storage);
// Returns    the IPv4 address that a socket for both families has given as `::ffff:10.0.0.7`; any
//            other as it is.
[[nodiscard]] Address unmapped(const Address& address);

}  // namespace coracle::net::uv
