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
  enum class Name : std::uint8_t {
    // The caller checks who answers. So the last addresses are tried even if the name seems to be
    // unknown, as it does with some resolvers when no name server answers.
    of_one_server,
    // Each address may be a server of its own, so the addresses take turns. A name server
    // that does not know the name is believed.
    of_any_server,
  };

  explicit Redialer(Name name = Name::of_one_server) : name_(name) {}

  // As RpcClient::connect(). It looks the name up each time. But if that fails or hangs, and the
  // last connection was to the same name, it tries the addresses of that connection.
  //   Borrows    this object until it returns.
  [[nodiscard]] Task<RpcClient> connect(HostPort server, RpcClientOptions options);

  // The last TCP connection, even if it could not be encrypted.
  struct Reached {
    HostPort name;
    std::vector<Address> all;  // of that name
    Address address;
    TimePoint at{};
  };
  [[nodiscard]] const std::optional<Reached>& reached() const { return reached_; }
  // The server of that connection lives, but does not help.
  //   Returns    whether to connect again: the name had another address of the same family, or the
  //              connection is idle and the lookup is old. Then the next connect() may use the last
  //              addresses after any failed lookup, so nothing is lost.
  [[nodiscard]] bool try_to_leave(bool is_idle);

 private:
  struct Attempt {
    HostPort server;
    TimePoint deadline;
    std::vector<Address> remembered{};
    bool has_left = false;
    bool is_resolved = false;
  };

  Task<TcpStream> look_up_and_dial(Attempt& attempt);
  Task<TcpStream> dial_if_lookup_hangs(const Attempt& attempt);
  Task<TcpStream> dial(const Attempt& attempt, std::vector<Address> addresses);
  void put_next_first(std::vector<Address>& addresses) const;

  Name name_;
  std::optional<Reached> reached_;
  bool has_left_ = false;              // a server that lives
  std::size_t lookups_overtaken_ = 0;  // in a row
};

}  // namespace coracle::net
