#include <coracle/net/tcp.h>

#include <cstddef>
#include <exception>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include <coracle/net/core/back_end.h>
#include <coracle/net/resolve.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/condition.h>
#include <coracle/runtime/core/waiting_for.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/task_group.h>

namespace coracle::net {
namespace {

// How long to wait for an attempt before the next one starts. (RFC 8305, section 5)
constexpr Duration kHeadStart = std::chrono::milliseconds(250);

// Alternates between IPv6 and IPv4, so that if one of them does not work, it costs only one head
// start. (RFC 8305, section 4)
std::vector<Address> in_turns(const std::vector<Address>& addresses) {
  std::vector<Address> preferred;
  std::vector<Address> others;
  for (const Address& address : addresses) {
    const bool is_preferred = address.family() == addresses.front().family();
    (is_preferred ? preferred : others).push_back(address);
  }
  std::vector<Address> ordered;
  for (std::size_t i = 0; ordered.size() < addresses.size(); ++i) {
    if (i < preferred.size()) ordered.push_back(preferred[i]);
    if (i < others.size()) ordered.push_back(others[i]);
  }
  return ordered;
}

// The attempts to connect to one host.
class Attempts {
 public:
  Task<TcpStream> run(std::vector<Address> addresses) {
    const runtime_detail::WaitingFor step("a connection");
    co_await task_group([&](TaskGroup& group) { return begin_each(group, addresses); });
    if (!connected_) std::rethrow_exception(failure_);
    co_return *std::move(connected_);
  }

 private:
  Task<> begin_each(TaskGroup& group, const std::vector<Address>& addresses) {
    for (const Address& address : addresses) {
      ++open_;
      group.spawn(address.to_string(), &Attempts::attempt, this, address);
      co_await ended_.wait_until(deadline_after(now(), kHeadStart));
      if (connected_) break;
    }
    while (!connected_ && open_ > 0) co_await ended_.wait();
    group.cancel();
  }

  Task<> attempt(Address address) {
    try {
      TcpStream stream = co_await TcpStream::connect(address);
      if (!connected_) connected_ = std::move(stream);
    } catch (const Error&) {
      failure_ = std::current_exception();
    }
    --open_;
    ended_.notify_all();
  }

  std::size_t open_ = 0;
  std::optional<TcpStream> connected_;
  std::exception_ptr failure_;
  Condition ended_;  // notified when an attempt has ended
};

}  // namespace

Task<TcpStream> TcpStream::connect(std::vector<Address> addresses) {
  CORACLE_CHECK(!addresses.empty(), "the list of addresses must not be empty");
  if (addresses.size() == 1) co_return co_await connect(addresses.front());
  Attempts attempts;
  co_return co_await attempts.run(in_turns(addresses));
}

Task<TcpStream> TcpStream::connect(std::string host, std::uint16_t port) {
  std::vector<Address> addresses = co_await resolve(std::move(host), port);
  co_return co_await connect(std::move(addresses));
}

Task<TcpStream> TcpStream::connect(std::string where) {
  std::vector<Address> addresses = co_await resolve(where);
  co_return co_await connect(std::move(addresses));
}

TcpListener TcpListener::listen(const Address& address, const ListenOptions& options) {
  Address bound = address;
  std::unique_ptr<ListenerCore> core = BackEnd::current().listen(bound, options);
  return {std::move(core), std::vector{bound}};
}

TcpListener TcpListener::from_descriptor(int descriptor) {
  Address bound;
  std::unique_ptr<ListenerCore> core = BackEnd::current().adopt_tcp_listener(descriptor, bound);
  return {std::move(core), std::vector{bound}};
}

TcpStream TcpStream::from_descriptor(int descriptor) {
  return TcpStream(BackEnd::current().adopt_tcp(descriptor));
}

Address TcpListener::local_address() const { return local_addresses().front(); }

std::vector<Address> TcpListener::local_addresses() const {
  static_cast<void>(core());  // checks that it is listening
  return addresses_;
}

TcpStream::TcpStream(Stream&& stream) : Stream(std::move(stream)) { static_cast<void>(socket()); }

TcpSocket& TcpStream::socket() const {
  auto* socket = dynamic_cast<TcpSocket*>(&core().transport());
  CORACLE_CHECK(socket != nullptr, "this stream must be a TCP connection");
  return *socket;
}

}  // namespace coracle::net
