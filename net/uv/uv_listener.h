// A listening socket of the real network, of any kind.
#pragma once

#include <sys/socket.h>

#include <string>

#include <coracle/net/core/listener_core.h>
#include <coracle/net/uv/uv_net.h>
#include <coracle/runtime/uv/poll.h>

namespace coracle::net::uv {

// Accepts connections itself instead of using uv_listen: libuv would close connections when it gets
// EMFILE, and supports neither SO_REUSEPORT nor abstract names.
class UvListener : public ListenerCore, private coracle::runtime_detail::uv::PollSink {
 public:
  // Takes over a listening socket.
  UvListener(UvNet& net, std::string name, coracle::runtime_detail::uv::Poll socket);

  [[nodiscard]] int descriptor() const final { return socket_.descriptor(); }

 protected:
  [[nodiscard]] UvNet& net() const { return net_; }
  void close_socket() override { socket_.close(); }
  // Takes over another listening socket.
  void use(coracle::runtime_detail::uv::Poll socket);

 private:
  // Makes the stream for an accepted socket.
  [[nodiscard]] virtual StreamCore* make_stream(coracle::runtime_detail::uv::Poll socket,
                                                const sockaddr_storage& peer) = 0;

  StreamCore* try_accept(int& error) final;
  [[nodiscard]] bool has_descriptor_to_spare();
  void watch(bool on) final { socket_.watch(/*readable=*/on, /*writable=*/false); }
  void ready(bool /*readable*/, bool /*writable*/) final { connection_ready(); }
  [[nodiscard]] std::string describe() const final { return "the listener " + name(); }

  UvNet& net_;
  coracle::runtime_detail::uv::Poll socket_;
  int highest_accepted_ = 0;
  int first_reserved_ = 0;  // the lowest descriptor that connections must leave to others
  int refusals_ = 0;        // in a row
};

// Sets up a listening socket. If a call fails, throws its Error and closes the descriptor.
class NewSocket {
 public:
  NewSocket(int family, std::string name);
  NewSocket(const NewSocket&) = delete;
  NewSocket& operator=(const NewSocket&) = delete;
  ~NewSocket();

  [[nodiscard]] int descriptor() const { return descriptor_; }
  void set(int level, int option, bool on = true);
  // Returns    0 or an errno value.
  [[nodiscard]] int try_bind(const SocketAddress& address) const;
  void bind(const SocketAddress& address) const { expect(try_bind(address)); }
  void listen(int backlog) const;
  // Throws unless `error` is 0.
  void expect(int error) const;
  // Hands the socket over to the loop.
  [[nodiscard]] coracle::runtime_detail::uv::Poll take(UvNet& net);

 private:
  std::string name_;
  int descriptor_;
};

}  // namespace coracle::net::uv
