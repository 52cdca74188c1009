#include <coracle/net/sim/sim_tcp.h>

#include <coracle/net/sim/fabric.h>

namespace coracle::net::sim {

SimTcp::SimTcp(SimNet& net, Endpoint& end)
    : SimStream(net, end.peer().address().to_string(), end),
      local_(end.address()),
      peer_(end.peer().address()),
      fabric_(net.fabric()) {}

const Certificate& SimTcp::certificate() const {
  if (!certificate_) certificate_ = fabric_.certificate_at(peer_);
  return *certificate_;
}

}  // namespace coracle::net::sim
