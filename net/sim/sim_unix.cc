// Unix sockets of a simulated process.
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <coracle/net/sim/local_names.h>
#include <coracle/net/sim/sim_listener.h>
#include <coracle/net/sim/sim_stream.h>
#include <coracle/net/unix.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/sim/sim_process.h>

namespace coracle::net::sim {
namespace {

class SimUnix final : public SimStream, public UnixSocket {
 public:
  SimUnix(SimNet& net, std::string name, LocalEnd& end)
      : SimStream(net, std::move(name), end), peer_pid_(end.peer().pid()) {}

  // All processes of a simulated machine run as root.
  [[nodiscard]] PeerCredentials peer_credentials() const override { return {peer_pid_, 0, 0}; }

 private:
  ~SimUnix() override = default;

  const int peer_pid_;
};

class SimUnixListener final : public SimListener {
 public:
  SimUnixListener(SimNet& net, const std::string& path, const UnixListenOptions& options)
      : SimListener(net), backlog_(options.backlog) {
    set_name(path);
    SimUnixListener::listen_again();
  }
  ~SimUnixListener() override {
    if (listener_ && net().loop().tearing_down()) listener_->leave_file();
  }

 private:
  [[nodiscard]] bool acceptable() const override { return listener_ && listener_->acceptable(); }

  [[nodiscard]] StreamCore* accept_one() override {
    LocalEnd& end = listener_->accept();
    return new SimUnix(net(), name_of_accepted(name(), end.peer().pid()), end);
  }

  void close_socket() override { listener_.reset(); }
  void listen_again() override {
    SocketEvents& events = *this;
    listener_.emplace(net().kernel().local(), events, name(), backlog_,
                      net().below().process().pid());
    if (const int error = listener_->listen()) throw Error(error, "listen", name());
  }

  const int backlog_;
  std::optional<LocalListener> listener_;
};

}  // namespace

StreamCore* SimNet::connect_unix(const std::string& path, int& error) {
  LocalEnd* end = kernel_.local().connect(path, below_.process().pid(), error);
  return end == nullptr ? nullptr : new SimUnix(*this, path, *end);
}

std::unique_ptr<ListenerCore> SimNet::listen_unix(const std::string& path,
                                                  const UnixListenOptions& options) {
  return std::make_unique<SimUnixListener>(*this, path, options);
}

}  // namespace coracle::net::sim
