// The part of every listener that does not depend on the back end: a queue of fibers that accept. A
// back end derives from ListenerCore. Mechanism; users read listener.h.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <coracle/net/core/stream_core.h>
#include <coracle/runtime/core/home.h>
#include <coracle/runtime/core/leaf.h>

namespace coracle::net {

class Listener;
class ListenerCore;
namespace listener_detail {
class Combined;
}

// An accept in progress, for any kind of stream.
class PendingAccept : public runtime_detail::Leaf {
 public:
  static constexpr bool kSelectable = true;

  bool try_complete();
  void start();
  void on_cancel() override;
  void on_tear_down() override;
  [[nodiscard]] const char* waits_for() const override { return "a connection to accept"; }

 protected:
  explicit PendingAccept(ListenerCore& listener) : listener_(&listener) {}
  PendingAccept(const PendingAccept&) = default;
  PendingAccept& operator=(const PendingAccept&) = default;
  ~PendingAccept() = default;

  // Hands the connection over. Throws the Error of an accept that failed.
  [[nodiscard]] StreamCore& take_core();

 private:
  friend class ListenerCore;

  ListenerCore* listener_;
  PendingAccept* next_ = nullptr;
  StreamCore* core_ = nullptr;
  int error_ = 0;
};

template <class StreamType>
class [[nodiscard]] AcceptOperation final : public PendingAccept {
 public:
  explicit AcceptOperation(ListenerCore& listener) : PendingAccept(listener) {}

  [[nodiscard]] StreamType take() { return StreamType(take_core()); }
};

// A listening socket.
class ListenerCore {
 public:
  ListenerCore() = default;
  ListenerCore(const ListenerCore&) = delete;
  ListenerCore& operator=(const ListenerCore&) = delete;
  virtual ~ListenerCore();

  [[nodiscard]] const std::string& name() const { return name_; }

  // As in Listener.
  [[nodiscard]] bool is_accepting() const { return first_ != nullptr; }
  void stop_listening();
  [[nodiscard]] bool accept_queued(PendingAccept& waiter) {
    return is_listening_ && accept_into(waiter) && waiter.core_ != nullptr;
  }
  [[nodiscard]] virtual int descriptor() const { return -1; }
  [[nodiscard]] int& servers() { return servers_; }

 protected:
  // Sets the address or path it listens on, for logs and errors. Must be called before any accept.
  void set_name(std::string name) { name_ = std::move(name); }

  // The back end reports that a connection may be waiting. Gives it to the first waiting accept.
  void connection_ready();

  // Takes one connection: its core, or nullptr with the errno value in `error` (EAGAIN: none).
  [[nodiscard]] virtual StreamCore* try_accept(int& error) = 0;
  // Starts, or stops, calling connection_ready().
  virtual void watch(bool on) = 0;
  // Closes the socket, which is not being watched.
  virtual void close_socket() = 0;
  // Opens another one at the same address. Throws Error.
  virtual void listen_again() = 0;

 private:
  friend class Listener;
  friend class PendingAccept;
  friend class listener_detail::Combined;

  // As in Listener.
  [[nodiscard]] virtual std::vector<int> descriptors() const { return {descriptor()}; }

  void add(PendingAccept& waiter);
  void remove(PendingAccept& waiter);
  [[nodiscard]] bool accept_into(PendingAccept& waiter);
  // Returns whether one more may be accepted before other fibers get their turn.
  [[nodiscard]] bool has_turn();

  const runtime_detail::Home home_ = runtime_detail::Home(Loop::current_or_null());
  std::string name_;
  ListenerCore* whole_ = this;  // where accepts wait, if this is one of several sockets
  PendingAccept* first_ = nullptr;
  PendingAccept* last_ = nullptr;
  bool watching_ = false;
  bool is_listening_ = true;
  bool was_refused_ = false;  // a turn, and no accept has had one since
  int servers_ = 0;
  std::uint32_t pass_ = 0;
  std::uint64_t turns_ = 0;        // left in that pass
  std::uint64_t resumptions_ = 0;  // of the loop, at the first accept of that pass
};

}  // namespace coracle::net
