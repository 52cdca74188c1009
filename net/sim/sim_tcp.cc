#include <coracle/net/sim/sim_tcp.h>

#include <coracle/net/sim/fabric.h>

namespace coracle::net::sim {

SimTcp::SimTcp(SimNet& net, Endpoint& end)
    : SimStream(net, end.peer().address().to_string(), end),
      local_(end.address()),
      peer_(end.peer().address()),
      certificate_(net.fabric().certificate_at(peer_)) {}

}  // namespace coracle::net::sim
