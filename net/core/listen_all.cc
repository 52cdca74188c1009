// One listener made of several sockets, of any back end.
#include <cerrno>
#include <cstddef>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <coracle/net/core/back_end.h>
#include <coracle/net/tcp.h>
#include <coracle/runtime/check.h>

namespace coracle::net {

class listener_detail::Combined final : public ListenerCore {
 public:
  void add_socket(std::unique_ptr<ListenerCore> socket) {
    set_name(sockets_.empty() ? socket->name() : name() + "," + socket->name());
    socket->whole_ = this;
    sockets_.push_back(std::move(socket));
  }

 private:
  [[nodiscard]] int descriptor() const override { return sockets_.front()->descriptor(); }
  [[nodiscard]] std::vector<int> descriptors() const override {
    std::vector<int> all;
    all.reserve(sockets_.size());
    for (const auto& socket : sockets_) all.push_back(socket->descriptor());
    return all;
  }

  // In turn, so that a busy address does not starve the others.
  StreamCore* try_accept(int& error) override {
    for (std::size_t tried = 0; tried < sockets_.size(); ++tried) {
      StreamCore* const stream = sockets_[next_++ % sockets_.size()]->try_accept(error);
      if (stream != nullptr || error != EAGAIN) return stream;
    }
    return nullptr;
  }

  void watch(bool on) override {
    for (const auto& socket : sockets_) socket->watch(on);
  }

  void close_socket() override {
    for (const auto& socket : sockets_) socket->stop_listening();
  }

  void listen_again() override {
    try {
      for (const auto& socket : sockets_) {
        socket->listen_again();
        socket->is_listening_ = true;
      }
    } catch (...) {
      close_socket();
      throw;
    }
  }

  std::vector<std::unique_ptr<ListenerCore>> sockets_;
  std::size_t next_ = 0;
};

TcpListener TcpListener::listen_all(std::vector<Address> addresses, const ListenOptions& options) {
  CORACLE_CHECK(!addresses.empty(), "the list of addresses must not be empty");
  if (addresses.size() == 1) return listen(addresses.front(), options);
  auto all = std::make_unique<listener_detail::Combined>();
  for (Address& address : addresses) all->add_socket(BackEnd::current().listen(address, options));
  return {std::move(all), std::move(addresses)};
}

}  // namespace coracle::net
