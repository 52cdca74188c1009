// A simulated TCP connection, as seen by the kernels at its two ends. Mechanism.
#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <list>
#include <memory>
#include <span>
#include <string_view>

#include <coracle/net/address.h>
#include <coracle/net/sim/flow.h>
#include <coracle/net/sim/stream_end.h>
#include <coracle/runtime/sim/trace.h>
#include <coracle/runtime/time.h>

namespace coracle::net::sim {

class Connection;
class Fabric;
class Kernel;
class PortListener;

// One end of a connection.
class Endpoint final : public StreamEnd {
 public:
  enum class Phase : std::uint8_t {
    absent,      // no SYN has arrived yet
    connecting,  // has sent a SYN
    answering,   // has answered a SYN
    open,
    broken,  // reset or timed out, but its process has not seen that yet
    gone,    // its kernel has forgotten it
  };
  // How a kernel reacts to a SYN.
  enum class Welcome : std::uint8_t { expected, refused, no_room };

  // `kernel` is nullptr if the machine does not exist.
  Endpoint(Connection& connection, Kernel* kernel, const Address& address)
      : connection_(connection), kernel_(kernel), address_(address) {}

  [[nodiscard]] Phase phase() const { return phase_; }
  // True while its kernel knows it.
  [[nodiscard]] bool alive() const {
    return phase_ == Phase::connecting || phase_ == Phase::answering || phase_ == Phase::open;
  }
  [[nodiscard]] const Address& address() const { return address_; }
  [[nodiscard]] std::uint16_t port() const { return address_.port(); }
  [[nodiscard]] Kernel* kernel() const { return kernel_; }
  [[nodiscard]] std::string_view host_name() const;
  [[nodiscard]] Endpoint& peer() const;
  [[nodiscard]] Flow& out() const;
  [[nodiscard]] Flow& in() const;

  // ---- Its process ----
  void connect();
  // Returns the error that ended the connection, but only once; otherwise 0.
  [[nodiscard]] int take_error();
  void attach(SocketEvents& socket) override { socket_ = &socket; }
  [[nodiscard]] bool readable() const override;
  std::ptrdiff_t read(std::span<std::byte> into) override;
  [[nodiscard]] bool writable() override;
  void await_room(bool on) override { out().await_room(on); }
  std::ptrdiff_t write(std::span<const std::byte> bytes) override;
  int shut_down() override;
  // As reported by SO_ERROR and SIOCOUTQ.
  [[nodiscard]] std::ptrdiff_t unacknowledged() override;
  [[nodiscard]] SegmentCounts segment_counts() const override { return counts_; }
  void close(bool with_reset) override;

  // ---- Its listener ----
  // It was accepted, and has left the listener's queue.
  void leave_listener() { listener_ = nullptr; }
  // The listener was closed before it was accepted. May destroy the connection.
  void abandon_in_queue();

  // ---- Its kernel, for the flows ----
  [[nodiscard]] SegmentCounts& counts() { return counts_; }
  [[nodiscard]] bool machine_runs() const;
  [[nodiscard]] bool awaits_syn() const { return phase_ == Phase::absent; }
  [[nodiscard]] Welcome syn_arrived();
  void syn_acknowledged();
  void octets_arrived();
  // True if no process will ever read these bytes, or if a FIN (0 bytes) arrived too late.
  [[nodiscard]] bool refuses(std::size_t bytes) const;
  void made_room();
  void reset_arrived();
  void timed_out();
  // Its kernel forgets it, without notifying anyone.
  void vanish();
  // True while its phase depends on acknowledgements.
  [[nodiscard]] bool is_awaiting_acks() const { return phase_ == Phase::answering || orphaned_; }
  // Forgets it if no process owns it any more, and there is nothing left to send or receive.
  void settle_orphan();
  // True once it is known to neither a kernel nor a process.
  [[nodiscard]] bool released() const {
    return socket_ == nullptr && listener_ == nullptr && !alive();
  }

  void trace(std::string_view event, std::initializer_list<coracle::sim::Fact> facts) const;
  void trace_with_peer(std::string_view event) const;

 private:
  void break_off(int error);
  void opened();

  Connection& connection_;
  Kernel* kernel_;
  Address address_;
  Phase phase_ = Phase::absent;
  bool orphaned_ = false;
  int error_ = 0;  // reported once
  TimePoint orphaned_at_{};
  SegmentCounts counts_;
  SocketEvents* socket_ = nullptr;
  PortListener* listener_ = nullptr;  // set while it waits in the listener's queue
};

class Connection {
 public:
  Connection(Fabric& fabric, Kernel& client, const Address& from, Kernel* server, const Address& to,
             Path& there, Path& back)
      : fabric_(fabric),
        client_(*this, &client, from),
        server_(*this, server, to),
        request_(*this, client_, server_, there, back),
        answer_(*this, server_, client_, back, there) {}
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  [[nodiscard]] Fabric& fabric() const { return fabric_; }
  [[nodiscard]] Endpoint& client() { return client_; }
  [[nodiscard]] Endpoint& server() { return server_; }
  [[nodiscard]] Flow& request() { return request_; }
  [[nodiscard]] Flow& answer() { return answer_; }
  // Returns    whether it joins these two, and its client no longer waits to be connected.
  [[nodiscard]] bool is_open_between(const Kernel& one, const Kernel& other) const;
  // By a firewall, which drops its segments.
  [[nodiscard]] bool is_forgotten() const { return is_forgotten_; }

  // Must be called last after every event of the connection: destroys it if no kernel and no
  // process knows it any more.
  void settle();

 private:
  friend class Fabric;

  Fabric& fabric_;
  Endpoint client_;
  Endpoint server_;
  Flow request_;
  Flow answer_;
  bool is_forgotten_ = false;
  std::list<std::unique_ptr<Connection>>::iterator place_;
};

}  // namespace coracle::net::sim
