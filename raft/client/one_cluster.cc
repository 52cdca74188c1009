#include <coracle/raft/client/one_cluster.h>

#include <spdlog/fmt/fmt.h>
#include <spdlog/fmt/ranges.h>

#include <cerrno>
#include <map>
#include <string>
#include <vector>

#include <coracle/runtime/error.h>

namespace coracle::raft {

ClusterId only_cluster(std::span<const net::HostPort> servers,
                       std::span<const ClusterId> clusters) {
  std::map<ClusterId, std::vector<std::string>> members;
  for (std::size_t i = 0; i < servers.size(); ++i) {
    if (clusters[i] != 0) members[clusters[i]].push_back(servers[i].to_string());
  }
  if (members.size() < 2) return members.empty() ? 0 : members.begin()->first;
  std::string found;
  for (const auto& [id, addresses] : members)
    found += fmt::format("cluster {} at {}; ", id, fmt::join(addresses, ","));
  throw Error(EINVAL, "use",
              "these servers (they belong to different clusters: " + found +
                  "see \"Two clusters\" in docs/operate/restore.md)");
}

}  // namespace coracle::raft
