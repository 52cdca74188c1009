#include <coracle/raft/service/server/own_address.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include <coracle/net/resolve.h>
#include <coracle/net/tcp.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/log_throttle.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/sleep.h>

namespace coracle::raft::service_detail {
namespace {

constexpr Duration kLookUpEvery = std::chrono::seconds(5);

Task<std::vector<net::Address>> addresses_if_any(const net::HostPort& name) try {
  co_return co_await net::resolve(name.host(), name.port());
} catch (const Error&) {
  co_return std::vector<net::Address>();
}

// A name server must not be able to expose a server that the operator has left without encryption.
// And the name may lead elsewhere before this machine has the address.
//   Returns    why it does not listen there; an empty text if it does.
std::string try_to_listen(const ServerSetup& setup, const net::Address& address,
                          RpcTransport& transport) {
  if (is_exposed(setup, address) && !setup.insecure)
    return address.to_string() + " needs --tls or --insecure";
  try {
    return transport.listen_also(net::TcpListener::listen(address)) ? "" : "the server stops";
  } catch (const Error& error) {
    return error.what();
  }
}

}  // namespace

bool is_exposed(const ServerSetup& setup, const net::Address& address) {
  return setup.encryption == nullptr && !address.is_loopback();
}

Task<net::Address> own_address(const ServerSetup& setup) {
  const net::HostPort own = setup.members.at(setup.id);
  try {
    const std::vector<net::Address> found = co_await net::resolve(own.host(), own.port());
    co_return found.front();
  } catch (const Error& error) {
    throw Error(error.code(), "resolve",
                own.host() + " (the name of this server: with --listen 0.0.0.0:" +
                    std::to_string(own.port()) + " it needs none)");
  }
}

Task<> follow_own_name(const ServerSetup& setup, RpcTransport& transport) {
  const net::HostPort own = setup.members.at(setup.id);
  if (net::Address::parse(own.to_string())) co_return;
  std::vector<net::Address> served = setup.extra_listen;
  served.push_back(*setup.listen);
  for (LogThrottle warnings;;) {
    co_await sleep_for(kLookUpEvery);
    const std::vector<net::Address> found = co_await addresses_if_any(own);
    if (std::ranges::find_first_of(found, served) != found.end()) continue;
    std::string obstacle;
    for (const net::Address& address : found) {
      obstacle = try_to_listen(setup, address, transport);
      if (!obstacle.empty()) continue;
      log_info("node={} event=listens address={}", setup.id, address.to_string());
      served.push_back(address);
      break;
    }
    if (const std::uint64_t count = obstacle.empty() ? 0 : warnings.count()) {
      log_warn("node={} event=own_name_leads_elsewhere host={} reason={} count={}", setup.id,
               quote(own.host()), quote(obstacle), count);
    }
  }
}

}  // namespace coracle::raft::service_detail
