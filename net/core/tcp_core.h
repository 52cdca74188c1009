// The parts of a back end that are specific to TCP. Mechanism; users read tcp.h.
#pragma once

#include <coracle/net/address.h>
#include <coracle/net/core/stream_core.h>
#include <coracle/net/keep_alive.h>
#include <coracle/runtime/core/leaf.h>
#include <coracle/runtime/time.h>

namespace coracle::net {

class TcpStream;

// The second interface of a back end's StreamCore that is a TCP connection.
class TcpSocket {
 public:
  TcpSocket() = default;
  TcpSocket(const TcpSocket&) = delete;
  TcpSocket& operator=(const TcpSocket&) = delete;

  [[nodiscard]] virtual Address local_address() const = 0;
  [[nodiscard]] virtual Address peer_address() const = 0;

  // As in tcp.h.
  virtual void set_no_delay(bool on) = 0;
  virtual void set_keep_alive(const KeepAlive& probes) = 0;
  virtual void set_buffers(int send_bytes, int receive_bytes) = 0;
  [[nodiscard]] virtual int descriptor() const = 0;

 protected:
  ~TcpSocket() = default;
};

// An attempt to connect, in the hands of the back end.
class ConnectAttempt {
 public:
  ConnectAttempt() = default;
  ConnectAttempt(const ConnectAttempt&) = delete;
  ConnectAttempt& operator=(const ConnectAttempt&) = delete;

  // Gives up the attempt; it will not call done().
  virtual void abandon() = 0;

 protected:
  ~ConnectAttempt() = default;
};

class [[nodiscard]] ConnectOperation final : public runtime_detail::Leaf {
 public:
  explicit ConnectOperation(const Address& address) : address_(address) {}

  static bool try_complete() { return false; }
  void start();
  [[nodiscard]] TcpStream take();
  void on_cancel() override;
  void on_tear_down() override;
  [[nodiscard]] const char* waits_for() const override { return "a connection"; }
  [[nodiscard]] bool is_step() const override { return true; }

  // The back end reports the result: passes ownership of `core`, which must be a TcpSocket, or
  // nullptr and an errno value.
  void done(StreamCore* core, int error);

 private:
  Address address_;
  ConnectAttempt* attempt_ = nullptr;
  StreamCore* core_ = nullptr;
  int error_ = 0;
};

}  // namespace coracle::net
