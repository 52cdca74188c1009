// The interface between net and the operating system. One per loop, stored as the loop's extension;
// the simulator installs its own before anything runs.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <coracle/net/address.h>
#include <coracle/net/core/handshake_turns.h>
#include <coracle/net/core/listener_core.h>
#include <coracle/net/core/silent_clients.h>
#include <coracle/net/core/tcp_core.h>
#include <coracle/net/core/udp_core.h>
#include <coracle/net/service_manager.h>
#include <coracle/net/statistics.h>
#include <coracle/runtime/core/loop.h>

namespace coracle::net {

struct ListenOptions;
struct UdpOptions;
struct UnixListenOptions;
class Lookup;
class ResolveOperation;

class BackEnd : public runtime_detail::LoopExtension {
 public:
  // Returns the back end of the current loop; creates the real one if there is none yet.
  static BackEnd& current();

  // Begins to connect; the result goes to `operation.done()`.
  //   Returns    the attempt; nullptr if done() has been called already, with an error.
  [[nodiscard]] virtual ConnectAttempt* connect(const Address& address,
                                                ConnectOperation& operation) = 0;

  // Binds and listens, and sets `address` to the one that it got. Throws Error.
  [[nodiscard]] virtual std::unique_ptr<ListenerCore> listen(Address& address,
                                                             const ListenOptions& options) = 0;

  // Makes a UDP socket that is bound to an address, or connected to a peer. Throws Error.
  [[nodiscard]] virtual std::unique_ptr<UdpCore> bind_udp(const Address& address,
                                                          const UdpOptions& options) = 0;
  [[nodiscard]] virtual std::unique_ptr<UdpCore> connect_udp(const Address& peer,
                                                             const UdpOptions& options) = 0;

  // Connects to a Unix socket on this machine; does not wait.
  //   Returns    a connected UnixSocket; nullptr with an errno value in `error` (EAGAIN: the
  //              listener's queue is full).
  [[nodiscard]] virtual StreamCore* connect_unix(const std::string& path, int& error) = 0;

  // Binds a Unix socket and listens. Throws Error.
  [[nodiscard]] virtual std::unique_ptr<ListenerCore> listen_unix(
      const std::string& path, const UnixListenOptions& options) = 0;

  // Each takes over a descriptor. Throws Error, always so in a simulation.
  [[nodiscard]] virtual std::unique_ptr<ListenerCore> adopt_tcp_listener(int descriptor,
                                                                         Address& address);
  [[nodiscard]] virtual std::unique_ptr<ListenerCore> adopt_unix_listener(int descriptor);
  [[nodiscard]] virtual StreamCore& adopt_tcp(int descriptor);
  [[nodiscard]] virtual StreamCore& adopt_unix(int descriptor);

  // Random bytes that no peer can predict. In a simulation they follow from the seed.
  virtual void fill_unpredictably(std::span<std::byte> bytes);

  // As in service_manager.h.
  [[nodiscard]] virtual std::vector<PassedSocket> passed_sockets() const { return {}; }
  virtual void notify_service_manager(std::string_view /*state*/) {}

  // Begins to look up a name; the result goes to `operation.done()`.
  //   Returns    the lookup; nullptr if done() has been called already, with an error.
  [[nodiscard]] virtual Lookup* look_up(const std::string& host, ResolveOperation& operation) = 0;

  [[nodiscard]] SilentClients& silent_clients() { return silent_clients_; }
  [[nodiscard]] HandshakeTurns& handshake_turns() { return handshake_turns_; }

  [[nodiscard]] Statistics& statistics() const { return *statistics_; }
  // The same, for readers that may outlive the loop.
  [[nodiscard]] std::shared_ptr<const Statistics> shared_statistics() const { return statistics_; }

 private:
  SilentClients silent_clients_;
  HandshakeTurns handshake_turns_;
  const std::shared_ptr<Statistics> statistics_ = std::make_shared<Statistics>();
};

}  // namespace coracle::net
