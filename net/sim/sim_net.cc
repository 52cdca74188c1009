#include <coracle/net/sim/sim_net.h>

#include <utility>

#include <coracle/net/sim/sim_stream.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/core/outlived.h>

namespace coracle::net::sim {

SimNet::SimNet(Fabric& fabric, SimBackEnd& below, Loop& loop)
    : fabric_(fabric), kernel_(fabric.kernel_of(below.host())), below_(below), loop_(loop) {}

SimNet::~SimNet() {
  below_.withdraw(burial_);
  for (SimStream* stream : std::exchange(lingering_, {})) {
    streams_.erase(stream);
    delete stream;
  }
  destroy_closed();
  if (!streams_.empty()) fail_outlived("the connection " + (*streams_.begin())->name());
  if (!udp_sockets_.empty())
    fail_outlived("the UDP socket " + (*udp_sockets_.begin())->local_address().to_string());
}

void SimNet::bury(SimStream& stream) {
  std::erase(lingering_, &stream);
  closed_.push_back(&stream);
  if (!loop_.tearing_down()) below_.post(burial_);
}

void SimNet::destroy_closed() {
  for (SimStream* stream : std::exchange(closed_, {})) {
    streams_.erase(stream);
    delete stream;
  }
}

bool SimNet::busy() const { return !lingering_.empty(); }

std::string SimNet::busy_with() const {
  return std::to_string(lingering_.size()) + " closing connections";
}

Lookup* SimNet::look_up(const std::string& host, ResolveOperation& operation) {
  lookups_.push_back(std::make_unique<SimLookup>(*this, host, operation));
  SimLookup& lookup = *lookups_.back();
  lookup.ask();
  return &lookup;
}

void SimNet::lookup_ended(SimLookup& lookup) {
  lookups_.remove_if([&](const auto& each) { return each.get() == &lookup; });
}

}  // namespace coracle::net::sim
