#include <coracle/raft/service/recorder/link_states.h>

#include <algorithm>
#include <cstddef>
#include <set>

#include <coracle/raft/explain.h>
#include <coracle/runtime/duration_text.h>

namespace coracle::raft::service_detail {
namespace {

using Way = std::pair<ServerId, ServerId>;
using Servers = std::set<ServerId>;
using Name = std::function<std::string(ServerId)>;

constexpr Duration kUsual = std::chrono::milliseconds(1);  // below this, nobody sees a difference

std::string names_of(const Servers& servers, const Name& name) {
  std::vector<std::string> names;
  names.reserve(servers.size());
  for (const ServerId id : servers) names.push_back(name(id));
  return list_servers(names);
}

// The servers that one server can or cannot reach any more.
Servers targets_of(ServerId from, const std::set<Way>& ways) {
  Servers targets;
  for (const Way& way : ways) {
    if (way.first == from) targets.insert(way.second);
  }
  return targets;
}

// Takes the ways from all servers that have lost the same ones.
//   Returns    these servers, and the others.
std::pair<Servers, Servers> take_group(std::set<Way>& ways) {
  const Servers others = targets_of(ways.begin()->first, ways);
  Servers group;
  for (const Way& way : ways) {
    if (targets_of(way.first, ways) == others) group.insert(way.first);
  }
  for (const ServerId one : group) {
    for (const ServerId other : others) ways.erase({one, other});
  }
  return {group, others};
}

// Splits off the ways whose opposite direction has changed, too.
std::set<Way> take_two_way(std::set<Way>& ways) {
  std::set<Way> both;
  for (const Way& way : ways) {
    if (ways.contains({way.second, way.first})) both.insert(way);
  }
  for (const Way& way : both) ways.erase(way);
  return both;
}

void describe_ways(std::set<Way> ways, bool cut, const Name& name, std::vector<std::string>& into) {
  std::set<Way> both = take_two_way(ways);
  while (!both.empty()) {
    const auto [group, others] = take_group(both);
    for (const ServerId one : group) {
      for (const ServerId other : others) both.erase({other, one});
    }
    into.push_back((cut ? "The network is cut: " : "The network is whole again between ") +
                   names_of(group, name) + (cut ? " on one side, " : " on one side and ") +
                   names_of(others, name) + " on the other.");
  }
  while (!ways.empty()) {
    const auto [group, others] = take_group(ways);
    into.push_back("Messages from " + names_of(group, name) + " to " + names_of(others, name) +
                   (cut ? " are lost from now on." : " arrive again."));
  }
}

}  // namespace

std::vector<LinkState> LinkStates::look(const sim::RaftCluster& cluster) {
  const net::sim::Network& network = cluster.network();
  std::vector<LinkState> changes;
  for (const ServerId from : cluster.ids()) {
    for (const ServerId to : cluster.ids()) {
      if (from == to) continue;
      const coracle::sim::Host& one = cluster.host(from);
      const coracle::sim::Host& other = cluster.host(to);
      const Duration latency = network.longest_latency(one, other);
      LinkState seen{.from = from,
                     .to = to,
                     .cut = network.is_cut(one, other) || network.rejects(one, other),
                     .delay = latency > kUsual ? latency : Duration::zero()};
      const auto known = impaired_.find({from, to});
      const LinkState before =
          known == impaired_.end() ? LinkState{.from = from, .to = to} : known->second;
      if (seen == before) continue;
      changes.push_back(seen);
      if (seen.cut || seen.delay > Duration::zero()) {
        impaired_.insert_or_assign({from, to}, seen);
      } else {
        impaired_.erase(known);
      }
    }
  }
  return changes;
}

std::vector<LinkState> LinkStates::impaired() const {
  std::vector<LinkState> links;
  links.reserve(impaired_.size());
  for (const auto& [_, link] : impaired_) links.push_back(link);
  return links;
}

bool LinkStates::connect(ServerId one, ServerId other) const {
  const auto is_cut = [this](ServerId from, ServerId to) {
    const auto found = impaired_.find({from, to});
    return found != impaired_.end() && found->second.cut;
  };
  return !is_cut(one, other) && !is_cut(other, one);
}

std::vector<std::string> describe(const std::vector<LinkState>& changes, const Name& name) {
  std::set<Way> cut;
  std::set<Way> open;
  Duration delay{};
  for (const LinkState& link : changes) {
    if (link.delay == Duration::zero() || link.cut) {
      (link.cut ? cut : open).insert({link.from, link.to});
    }
    delay = std::max(delay, link.delay);
  }
  std::vector<std::string> sentences;
  describe_ways(std::move(cut), true, name, sentences);
  describe_ways(std::move(open), false, name, sentences);
  if (delay > Duration::zero()) {
    sentences.push_back("Some links are slow: messages take up to " + print_duration(delay) + ".");
  }
  return sentences;
}

}  // namespace coracle::raft::service_detail
