#include <coracle/raft/sim/watcher.h>

#include <coracle/raft/client.h>
#include <coracle/runtime/timeout.h>

namespace coracle::raft::sim {

void Watcher::start(RaftCluster& cluster, const std::vector<ServerId>& servers) {
  stop();
  if (host_ == nullptr) host_ = &cluster.world().add_host("watcher");
  host_->options().log_level = LogLevel::error;
  std::vector<net::HostPort> addresses;
  addresses.reserve(servers.size());
  for (const ServerId id : servers) addresses.push_back(cluster.addresses({id}).at(id));
  host_->start([this, &cluster, addresses] { return follow(cluster, addresses); });
}

void Watcher::stop() {
  if (host_ != nullptr && host_->running()) host_->crash();
}

Task<> Watcher::follow(RaftCluster& cluster, std::vector<net::HostPort> servers) {
  Client client(servers);
  for (;;) {
    try {
      const WatchBatch batch = co_await client.watch(position);
      if (position != WatchPosition()) cluster.check_watch(position, batch);
      events += batch.events.size();
      position = batch.position;
    } catch (const WatchExpired&) {
      ++expiries;
      position = {};
    } catch (const TimedOut&) {  // NOLINT(bugprone-empty-catch): it tries again
    }
  }
}

}  // namespace coracle::raft::sim
