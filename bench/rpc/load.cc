// The client for Coracle's server: see load.h.
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <coracle/net/address.h>
#include <coracle/net/rpc.h>
#include "bench/rpc/callers.h"

namespace {

using namespace coracle;

Task<> measure(const bench::rpc::LoadOptions& options) {
  const net::Address server = net::Address::loopback(static_cast<std::uint16_t>(options.port));
  std::vector<std::unique_ptr<net::RpcClient>> clients;
  for (std::size_t i = 0; i < options.connections; ++i) {
    net::RpcClient client = co_await net::RpcClient::connect(server);
    clients.push_back(std::make_unique<net::RpcClient>(std::move(client)));
  }
  co_await measure_calls(options, [&](std::size_t connection, const std::string& message) {
    return clients[connection]->call<std::string>("echo", message);
  });
}

}  // namespace

int main(int argc, char** argv) { return bench::rpc::run_client(argc, argv, measure); }
