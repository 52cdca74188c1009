#include <coracle/raft/node/internals.h>

#include <utility>

#include <coracle/raft/node/server.h>

namespace coracle::raft {

NodeInternals& NodeInternals::of(Node& node) { return node.server_->internals(); }
const NodeInternals& NodeInternals::of(const Node& node) { return node.server_->internals(); }

const Identity& NodeInternals::identity() const { return state().identity(); }
const Options& NodeInternals::options() const { return state().options(); }
const Binary& NodeInternals::binary() const { return state().handshake().version().binary(); }
Role NodeInternals::role() const { return state().role(); }
Term NodeInternals::term() const { return state().term(); }
const Log& NodeInternals::log() const { return state().log(); }
LogIndex NodeInternals::applied_index() const { return state().applied_index(); }
Space NodeInternals::space() const { return state().space(); }

bool NodeInternals::has_configuration() const { return state().has_configuration(); }
const Configuration& NodeInternals::configuration() const { return state().configuration(); }
const Membership& NodeInternals::members() const { return state().members(); }
const Configurations& NodeInternals::configurations() const { return state().configurations(); }
const Release& NodeInternals::release() const { return state().release(); }
bool NodeInternals::is_voter() const { return state().is_voter(); }
std::vector<ServerId> NodeInternals::voting_peers() const { return state().voting_peers(); }
ServerId NodeInternals::leader() const { return state().leader(); }

ServerId NodeInternals::former_leader(Duration within) const {
  return now() - core_.leader_change.at < within ? core_.leader_change.from : kNobody;
}

std::string NodeInternals::reached_address_of(ServerId member) const {
  return state().reached_address_of(member);
}
std::string NodeInternals::address_of(ServerId member) const { return state().address_of(member); }
const net::Encryption* NodeInternals::member_encryption() const {
  return core_.transport.member_encryption();
}

TimePoint NodeInternals::election_deadline() const { return state().timer().deadline(); }
Duration NodeInternals::lengthened_timeout() const {
  const Duration silence = state().timer().patience().silence_max();
  return silence > state().liveness().leader_timing().timeout_min ? silence : Duration();
}

Duration NodeInternals::timeout_extension() const { return state().timer().extension(); }
Duration NodeInternals::quorum_timeout() const { return state().liveness().quorum_timeout(); }
std::optional<Duration> NodeInternals::silence_of_leader(TimePoint now) const {
  return state().liveness().silence_of_leader(now);
}
const Pauses& NodeInternals::pauses() const { return state().liveness().pauses(); }
const LatestTimes& NodeInternals::writes() const { return state().timer().writes(); }
TimePoint NodeInternals::waits_for_disk_since() const { return state().changes().waits_since(); }

const MachineCall& NodeInternals::machine_call() const { return *core_.applier.call(); }
const SnapshotFolder* NodeInternals::snapshots() const { return core_.storage.snapshots(); }
Task<WatchBatch> NodeInternals::watch(WatchPosition after, std::string prefix, Duration wait_max,
                                      std::size_t bytes_max) {
  return watches_.watch(after, std::move(prefix), wait_max, bytes_max);
}

const State& NodeInternals::state() const { return core_.state; }
const Sessions& NodeInternals::sessions() const { return core_.applier.sessions(); }
MachineCall& NodeInternals::machine_call() { return *core_.applier.call(); }

void NodeInternals::set_first_command(SharedBytes command) {
  core_.state.set_first_command(std::move(command));
}

Task<> NodeInternals::lend_image(const ImageUser& use) { return snapshots_.lend(use); }

}  // namespace coracle::raft
