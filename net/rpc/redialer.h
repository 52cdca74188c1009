// Connects to an RPC server again and again, and remembers where its name has led. Mechanism.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include <coracle/net/address.h>
#include <coracle/net/host_port.h>
#include <coracle/net/rpc_client.h>
#include <coracle/net/tcp.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/time.h>

namespace coracle::net {

class Redialer {
 public:
  // Which address of a name is tried first: the resolver's choice; or the one after that of the
  // last connection, because each may be a server of its own.
  enum class Order : std::uint8_t { as_resolved, in_turn };

  explicit Redialer(Order order = Order::as_resolved) : order_(order) {}

  // As RpcClient::connect(). It looks the name up each time. But if no name server answers, and the
  // last connection was to the same name, it tries the addresses of that one.
  //   Borrows    this object until it returns.
  [[nodiscard]] Task<RpcClient> connect(HostPort server, RpcClientOptions options);

  // The last TCP connection, even if it could not be encrypted.
  struct Reached {
    HostPort name;
    std::vector<Address> all;  // of that name
    Address address;
    Duration round_trip{};  // at most
  };
  [[nodiscard]] const std::optional<Reached>& reached() const { return reached_; }
  // Returns    whether that name has another address of the same family.
  [[nodiscard]] bool has_alternative() const;

 private:
  struct Attempt {
    HostPort server;
    TimePoint deadline;
    std::vector<Address> remembered{};
    bool is_resolved = false;
  };

  Task<TcpStream> look_up_and_dial(Attempt& attempt);
  Task<TcpStream> dial_if_lookup_hangs(const Attempt& attempt);
  Task<TcpStream> dial(const Attempt& attempt, std::vector<Address> addresses);
  void put_next_first(std::vector<Address>& addresses) const;

  Order order_;
  std::optional<Reached> reached_;
  std::size_t lookups_overtaken_ = 0;  // in a row
};

}  // namespace coracle::net
