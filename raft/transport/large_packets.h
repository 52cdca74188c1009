// Finds out whether a network drops large packets, as one with a wrong MTU does. Connections can be
// made there, and heartbeats arrive, but the first large message blocks its connection forever.
#pragma once

#include <coracle/net/host_port.h>
#include <coracle/net/rpc_client.h>
#include <coracle/runtime/task.h>

namespace coracle::raft {

// Sends small and large messages to an RPC server, on connections of its own. Takes a few seconds.
//   Returns    whether the small ones were answered each time, and the large ones never.
//   Canceled   throws.
[[nodiscard]] Task<bool> loses_large_packets(net::HostPort server, net::RpcClientOptions options);

}  // namespace coracle::raft
