#include <coracle/raft/transport/large_packets.h>

#include <array>
#include <chrono>
#include <cstddef>
#include <string>

#include <coracle/net/reserved_method.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/timeout.h>

namespace coracle::raft {
namespace {

constexpr std::size_t kLargeProbeBytes = std::size_t{16} << 10;  // more than a jumbo frame
constexpr Duration kProbeTimeout = std::chrono::seconds(1);

}  // namespace

// No release has this method, so all of them answer with a short error.
Task<> probe(net::RpcClient& server, std::size_t bytes) {
  const std::string method = net::reserved_name("probe");
  const std::string padding(bytes, ' ');
  try {
    co_await server.call(method, padding);
  } catch (const net::RpcError&) {
    co_return;
  }
}

// In turns, so that a peer that hangs now and then is not mistaken for this.
Task<bool> loses_large_packets(net::HostPort server, net::RpcClientOptions options) {
  static constexpr std::array<std::size_t, 4> kSizes = {kLargeProbeBytes, 0, kLargeProbeBytes, 0};
  try {
    for (const std::size_t bytes : kSizes) {
      net::RpcClient client = co_await net::RpcClient::connect(server, options);
      const bool has_arrived = co_await try_for(kProbeTimeout, probe(client, bytes));
      if (has_arrived != (bytes == 0)) co_return false;
    }
  } catch (const Error&) {
    co_return false;
  }
  co_return true;
}

}  // namespace coracle::raft
