// The operators' RPC methods that involve other servers: changes of members, transfers, `verify`,
// and the status of all. An operator may reach only one server, as behind a forwarded port, so that
// server asks the others with its own certificate (M16). Methods that concern only the server that
// is asked are in client_service.cc.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <tuple>

#include <coracle/net/rpc_server.h>
#include <coracle/raft/client.h>
#include <coracle/raft/server_status.h>

namespace coracle::raft::client_detail {

// An element of the result of `coracle.member_statuses`.
struct MemberReport {
  MemberInfo member{};
  std::optional<ServerStatus> status{};  // nothing if the member does not answer at its address
  std::string trouble{};                 // why not

  static constexpr std::size_t kRequiredFields = 3;  // new fields go last (codec.h)
  static auto fields(auto& self) { return std::tie(self.member, self.status, self.trouble); }
};

// For the status of one server.
inline constexpr Duration kStatusTimeout = std::chrono::seconds(2);

//   Borrows    `node` and `encryption` as long as `server` serves.
void add_operator_methods(net::RpcServer& server, Node& node, const net::Encryption* encryption);

}  // namespace coracle::raft::client_detail
