// What happens to the data directories of a RaftCluster: they are lost, copied, put back and
// restored.
#include <algorithm>
#include <utility>

#include <coracle/raft/sim/cluster.h>
#include <coracle/raft/sim/invariants.h>
#include <coracle/raft/sim/simulated_server.h>
#include <coracle/runtime/check.h>

namespace coracle::raft::sim {
namespace {

std::uint64_t bytes_outside(const coracle::sim::Disk& disk, const std::string& left_out,
                            const std::string& path) {
  constexpr std::uint64_t kSector = 512;
  if (path == left_out) return 0;
  if (const auto file = disk.read_file(path)) return file->size() + kSector;
  std::uint64_t bytes = 0;
  for (const std::string& name : disk.list(path))
    bytes += bytes_outside(disk, left_out, (path == "/" ? path : path + "/") + name);
  return bytes;
}

}  // namespace

void RaftCluster::tighten_disk(ServerId server) {
  SimulatedServer& at = simulated(server);
  std::uint64_t state = at.options.snapshot_log_bytes;
  for (const ServerId id : ids_) {
    const std::optional<std::string> snapshot = disk(id).read_file(newest_snapshot(id));
    if (snapshot) state = std::max<std::uint64_t>(state, snapshot->size());
  }
  std::uint64_t bytes = 6 * state + 4 * kSegmentBytes;
  for (const std::string& name : at.host.disk().list(at.directory + "/log")) {
    const std::optional<std::string> file = at.host.disk().read_file(at.directory + "/log/" + name);
    if (file && file->size() > kSegmentBytes) bytes += file->size();  // as a restore makes them
  }
  bytes += bytes_outside(at.host.disk(), at.directory, "/");
  if (at.has_database) bytes += bytes / 7;  // Options::database_reserve_bytes
  at.host.disk().set_capacity(bytes);
}

void RaftCluster::lose_directory(ServerId server) {
  SimulatedServer& at = simulated(server);
  CORACLE_CHECK(!at.host.running(), "a server must be down when its directory is replaced");
  use_new_directory(at);
}

void RaftCluster::use_new_directory(SimulatedServer& server) {
  server.directory = "/data-" + std::to_string(++server.directories);
  server.disk.move_to(server.directory);
  server.restores.reset();
  server.forgot = !is_restored_;
  if (!is_restored_) return;
  server.disk.is_new_member();
  if (invariants_ == nullptr) return;
  invariants_->begin_anew();
  for (const auto& other : servers_) {
    if (other->node != nullptr) invariants_->started(other->view());
  }
}

void RaftCluster::restore(const std::vector<ServerId>& servers, ServerId from, bool only_snapshot) {
  const SimulatedServer& source = simulated(from);
  CORACLE_CHECK(source.copy.has_value(), "a copy must have been made");
  is_restored_ = true;
  if (service_ != nullptr) service_->end_history();
  for (const auto& server : servers_) {
    CORACLE_CHECK(server->node == nullptr || !server->state().has_configuration(),
                  "all members must be down when a cluster is restored");
    server->options.joins = false;
    set_members(server->id, ids_);
  }
  for (const ServerId id : servers) {
    SimulatedServer& at = simulated(id);
    use_new_directory(at);
    at.restores = at.directory + "-source";
    sim::copy_directory(source.host.disk(), *source.copy, at.host.disk(), *at.restores);
    std::vector<std::string> snapshots = at.host.disk().list(*at.restores + "/snapshots");
    std::erase_if(snapshots, [](const auto& name) { return !name.ends_with(".snapshot"); });
    if (only_snapshot && !snapshots.empty()) *at.restores += "/snapshots/" + snapshots.back();
  }
}

void RaftCluster::move_all() {
  ++port_;
  for (const ServerId id : ids_) set_members(id, ids_);
}

void RaftCluster::copy_directory(ServerId server) {
  SimulatedServer& at = simulated(server);
  at.copy = "/copy-" + std::to_string(++at.directories);
  sim::copy_directory(at.host.disk(), at.directory, at.host.disk(), *at.copy);
}

bool RaftCluster::has_copy(ServerId server) const { return simulated(server).copy.has_value(); }

void RaftCluster::restore_directory(ServerId server) {
  SimulatedServer& at = simulated(server);
  CORACLE_CHECK(at.copy.has_value(), "a copy must have been made");
  CORACLE_CHECK(!at.host.running(), "a server must be down when its directory is replaced");
  at.latest = std::exchange(at.directory, "/data-" + std::to_string(++at.directories));
  sim::copy_directory(at.host.disk(), *at.copy, at.host.disk(), at.directory);
  at.disk.move_to(at.directory);
  at.forgot = true;
}

bool RaftCluster::runs_on_copy(ServerId server) const {
  return simulated(server).latest.has_value();
}

void RaftCluster::put_back_directory(ServerId server) {
  SimulatedServer& at = simulated(server);
  CORACLE_CHECK(at.latest.has_value(), "an image must have replaced the directory");
  CORACLE_CHECK(!at.host.running(), "a server must be down when its directory is replaced");
  at.directory = *std::exchange(at.latest, std::nullopt);
  at.disk.move_to(at.directory);
}

bool RaftCluster::is_known_by_all(ServerId server) const {
  const std::uint64_t latest = simulated(server).identity.incarnation.start;
  return std::ranges::all_of(ids_, [&](ServerId id) {
    if (id == server) return true;
    const std::vector<KnownStart> known = simulated(id).disk.known_starts();
    return std::ranges::any_of(known, [&](const KnownStart& start) {
      return start.server == server && start.start == latest;
    });
  });
}

// ---- Databases ----

void RaftCluster::use_database(ServerId server) { simulated(server).has_database = true; }

void RaftCluster::copy_database(ServerId server) {
  SimulatedServer& at = simulated(server);
  at.database_copy = at.databases[at.directory];
}

void RaftCluster::lose_database(ServerId server) {
  SimulatedServer& at = simulated(server);
  at.databases[at.directory] = {};
}

void RaftCluster::restore_database(ServerId server) {
  SimulatedServer& at = simulated(server);
  at.databases[at.directory] = at.database_copy;
}

}  // namespace coracle::raft::sim
