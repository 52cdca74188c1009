// Finds out whether a network drops large packets, as one with a wrong MTU does. Connections can be
// made there, and heartbeats arrive, but the first large message blocks its connection forever.
#pragma once

#include <cstddef>

#include <coracle/net/host_port.h>
#include <coracle/net/rpc_client.h>
#include <coracle/runtime/task.h>

namespace coracle::raft {

// Sends a message with so many bytes of padding, which any RPC server answers without delay.
//   Returns    when it has answered.
//   Throws     Error when the connection ends.
//   Canceled   throws.
[[nodiscard]] Task<> probe(net::RpcClient& server, std::size_t bytes);

// Sends small and large messages to an RPC server, on connections of its own. Takes a few seconds.
//   Returns    whether the small ones were answered each time, and the large ones never.
//   Canceled   throws.
[[nodiscard]] Task<bool> loses_large_packets(net::HostPort server, net::RpcClientOptions options);

}  // namespace coracle::raft
