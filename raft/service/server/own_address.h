// A server without --listen listens where its own name in --members leads, also if that changes.
#pragma once

#include <coracle/net/address.h>
#include <coracle/raft/rpc_transport.h>
#include <coracle/raft/service_server.h>
#include <coracle/runtime/task.h>

namespace coracle::raft::service_detail {

// Returns    whether other machines could reach the server at this address without encryption.
[[nodiscard]] bool is_exposed(const ServerSetup& setup, const net::Address& address);

//   Throws     Error if the name cannot be resolved.
[[nodiscard]] Task<net::Address> own_address(const ServerSetup& setup);

// Looks the name up every few seconds. If it no longer leads to an address of `transport`, but to
// another one of this machine, serves there, too. The old address may come back, so it stays.
//   Returns    only if the name is a numeric address.
//   Canceled   throws.
//   Requires   `setup.listen`.
[[nodiscard]] Task<> follow_own_name(const ServerSetup& setup, RpcTransport& transport);

}  // namespace coracle::raft::service_detail
