#include <coracle/raft/service/ask/server_status.h>

#include <spdlog/fmt/fmt.h>
#include <spdlog/fmt/ranges.h>

#include <cerrno>
#include <functional>
#include <map>
#include <sstream>
#include <utility>

#include <coracle/raft/client/one_cluster.h>
#include <coracle/raft/client_service.h>
#include <coracle/raft/machine/result_sums.h>
#include <coracle/raft/service/text/json.h>
#include <coracle/runtime/dump_tasks.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/task_group.h>
#include <coracle/runtime/timeout.h>

namespace coracle::raft::service_detail {
namespace {

Task<std::string> ask_for_tasks(net::HostPort server, const net::Encryption* encryption) {
  net::RpcClient client = co_await connect_to(server, encryption);
  co_return co_await client.call_reserved<std::string>("tasks");
}

Task<ServerStatus> ask_for_status(net::HostPort server, const net::Encryption* encryption) {
  net::RpcClient client = co_await connect_to(server, encryption);
  co_return co_await client.call_reserved<ServerStatus>("status");
}

Task<> ask_unless_silent(std::optional<ServerStatus>& status, net::HostPort server,
                         Duration timeout, const net::Encryption* encryption) {
  try {
    status = co_await ask_status(server, timeout, encryption);
  } catch (const Error&) {
    status.reset();
  }
}

Task<> ask_to_read(net::HostPort server, const net::Encryption* encryption) {
  net::RpcClient client = co_await connect_to(server, encryption);
  try {
    co_await client.call_reserved("read_barrier");
  } catch (const net::RpcError& refusal) {
    if (refusal.fault().code != kNotLeader || !refusal.fault().text.empty()) throw;
    throw net::RpcError(
        {.code = refusal.fault().code, .text = "it knows of no leader: does a majority run?"},
        server.to_string());
  }
}

std::string_view verdict_of(const ReplicaComparison& found) {
  if (found.results_differ) return "differ";
  return found.not_compared.empty() ? "same" : "not_compared";
}

std::string line_of(const ReplicaComparison& found) {
  std::string text = fmt::format("peer={} results={} ", found.peer, verdict_of(found));
  text += found.not_compared.empty() ? "entry=" + print_entries(found.first, found.last)
                                     : "reason=" + quote(found.not_compared);
  if (found.states_differ_at != 0)
    text += fmt::format(" states_differ_at={}", found.states_differ_at);
  return text + "\n";
}

std::string_view state_of_migration(const ServerStatus& status) {
  const MigrationStatus& migration = status.migration.value();
  if (migration.next == 0) return "finished";
  if (migration.has_failed) return "failed";
  const bool waits =
      migration.calls == 0 &&
      status.release.behaviour < std::max(migration.next, status.known_release.behaviour);
  return waits ? "waits_for_upgrade" : "running";
}

std::string line_of_migration(const ServerStatus& status) {
  if (!status.migration) return {};
  const auto& [finished, next, calls, has_failed, failure] = *status.migration;
  if (next == 0) return fmt::format("migrated={}\n", finished);
  return fmt::format("migrated={} migration={} state={} calls={}{}\n", finished, next,
                     state_of_migration(status), calls,
                     failure.empty() ? "" : " error=" + quote(failure));
}

Json json_of_migration(const ServerStatus& status) {
  if (!status.migration) return Json(nullptr);
  const auto& [finished, next, calls, has_failed, failure] = *status.migration;
  return {{"finished", finished},
          {"next", next == 0 ? Json(nullptr) : Json(next)},
          {"state", state_of_migration(status)},
          {"calls", calls}};
}

}  // namespace

std::string describe(const ServerStatus& status) {
  const std::string leader = status.leader == 0 ? "none" : std::to_string(status.leader);
  return fmt::format("role={} term={} leader={}", status.role, status.term, leader);
}

std::string describe_all(const ServerStatus& status) {
  const std::string vote = status.vote == 0 ? "none" : std::to_string(status.vote);
  return fmt::format("node={} {} vote={} commit={} applied={} last_index={}", status.id,
                     describe(status), vote, status.commit_index, status.applied_index,
                     status.last_index);
}

std::string describe_log(const ServerStatus& status) {
  std::string text = fmt::format("log={}..{} snapshot=", status.first_index, status.last_index);
  text += status.snapshot_index == 0
              ? "none\n"
              : fmt::format("{} snapshot_bytes={}\n", status.snapshot_index, status.snapshot_bytes);
  for (const MemberStatus& member : status.members) {
    text += fmt::format(
        "member={} matched={} silent_for={}ms knows={}\n", member.id, member.matched_index,
        std::chrono::duration_cast<std::chrono::milliseconds>(member.silent).count(),
        member.knows.number);
  }
  for (const ReplicaComparison& found : status.comparisons) text += line_of(found);
  if (!status.awaited_members.empty()) {
    text += fmt::format("awaits_members={} (a new cluster starts when all are there)\n",
                        print_ids(status.awaited_members));
  }
  if (!status.founding_problem.empty()) {
    text += fmt::format("problem=\"{}\"\n", status.founding_problem);
  }
  if (!status.objection.empty()) text += fmt::format("objection=\"{}\"\n", status.objection);
  if (!status.read_replicas.empty())
    text += fmt::format("read_replicas={}\n", print_ids(status.read_replicas));
  text += line_of_migration(status);
  if (status.cluster != 0) text += fmt::format("cluster={}\n", status.cluster);
  text += fmt::format("release={} knows={}", status.release.number, status.known_release.number);
  if (status.release.behaviour > 1 || status.known_release.behaviour > 1) {
    text += fmt::format(" behaviour={} knows_behaviour={}", status.release.behaviour,
                        status.known_release.behaviour);
  }
  if (!status.release_waits_for.empty()) {
    text += fmt::format(" waits_for={}", print_ids(status.release_waits_for));
    if (!status.upgrade_problem.empty()) text += " (" + status.upgrade_problem + ")";
  } else if (status.leader != 0 && status.leader != status.id &&
             !status.release.includes(status.known_release)) {
    text += fmt::format(" (server {} leads: its status shows what the cluster waits for)",
                        status.leader);
  }
  return text + "\n";
}

std::string to_json(const ServerStatus& status) {
  const auto known = [](std::uint64_t id) { return id == 0 ? Json(nullptr) : Json(id); };
  std::vector<Json> members;
  members.reserve(status.members.size());
  for (const MemberStatus& member : status.members) {
    members.push_back({{"id", member.id},
                       {"matched_index", member.matched_index},
                       {"silent_seconds", std::chrono::duration<double>(member.silent).count()},
                       {"known_release", member.knows.number},
                       {"known_behaviour", member.knows.behaviour}});
  }
  std::vector<Json> comparisons;
  comparisons.reserve(status.comparisons.size());
  for (const ReplicaComparison& found : status.comparisons) {
    comparisons.push_back({{"peer", found.peer},
                           {"results", verdict_of(found)},
                           {"first", known(found.first)},
                           {"last", known(found.last)},
                           {"reason", found.not_compared},
                           {"states_differ_at", known(found.states_differ_at)}});
  }
  const Json all{
      {"id", status.id},
      {"role", status.role},
      {"term", status.term},
      {"leader", known(status.leader)},
      {"vote", known(status.vote)},
      {"commit_index", status.commit_index},
      {"last_index", status.last_index},
      {"applied_index", status.applied_index},
      {"first_index", status.first_index},
      {"snapshot_index", status.snapshot_index},
      {"snapshot_bytes", status.snapshot_bytes},
      {"members", members},
      {"awaited_members", status.awaited_members},
      {"founding_problem", status.founding_problem},
      {"objection", status.objection},
      {"state_machine", status.state_machine},
      {"release", status.release.number},
      {"behaviour", status.release.behaviour},
      {"known_release", status.known_release.number},
      {"known_behaviour", status.known_release.behaviour},
      {"release_waits_for", status.release_waits_for},
      {"upgrade_problem", status.upgrade_problem},
      {"comparisons", comparisons},
      {"read_replicas", status.read_replicas},
      {"migration", json_of_migration(status)},
      // As a text, because JavaScript and jq would round the number.
      {"cluster", status.cluster == 0 ? Json(nullptr) : Json(std::to_string(status.cluster))}};
  return all.print(2) + "\n";
}

std::string tasks_as_text() {
  std::ostringstream text;
  dump_tasks(text);
  return text.str();
}

std::string without_addresses(std::string_view tasks) {
  std::string text;
  while (!tasks.empty()) {
    const std::size_t end = std::clamp<std::size_t>(tasks.find_first_of(" \n\""), 1, tasks.size());
    text += net::Address::parse(tasks.substr(0, end)) ? "ADDRESS" : tasks.substr(0, end);
    tasks.remove_prefix(end);
  }
  return text;
}

std::vector<ServerId> ids_with_role(const std::vector<MemberInfo>& members, std::string_view role) {
  std::vector<ServerId> ids;
  for (const MemberInfo& member : members) {
    if (member.role == role) ids.push_back(member.id);
  }
  return ids;
}

Task<net::RpcClient> connect_to(net::HostPort server, const net::Encryption* encryption) {
  net::RpcClientOptions options;
  options.encryption = encryption;
  co_return co_await net::RpcClient::connect(server, options);
}

std::string describe_failure(const Error& error, const net::Encryption* encryption) {
  const bool is_turned_away = encryption == nullptr && error.code() == std::errc::connection_reset;
  return std::string(error.what()) + (is_turned_away ? "; does the server need TLS?" : "");
}

Task<> ask_if_ready(net::HostPort server, Duration timeout, const net::Encryption* encryption) {
  co_await with_timeout(timeout, ask_to_read(server, encryption));
}

Task<ServerStatus> ask_status(net::HostPort server, Duration timeout,
                              const net::Encryption* encryption) {
  co_return co_await with_timeout(timeout, ask_for_status(server, encryption));
}

Task<ServerStatuses> ask_all(std::span<const net::HostPort> servers, Duration timeout,
                             const net::Encryption* encryption) {
  ServerStatuses answers(servers.size());
  co_await task_group([&](TaskGroup& group) -> Task<> {
    for (std::size_t i = 0; i < servers.size(); ++i)
      group.spawn("ask", ask_unless_silent, std::ref(answers[i]), servers[i], timeout, encryption);
    co_return;
  });
  co_return answers;
}

ClusterId check_one_cluster(std::span<const net::HostPort> servers, const ServerStatuses& answers) {
  std::vector<ClusterId> clusters;
  for (const std::optional<ServerStatus>& answer : answers)
    clusters.push_back(answer ? answer->cluster : 0);
  return only_cluster(servers, clusters);
}

Task<> demand_one_cluster(std::vector<net::HostPort> servers, Duration timeout,
                          const net::Encryption* encryption) {
  if (servers.size() < 2) co_return;
  const ServerStatuses answers = co_await ask_all(servers, timeout, encryption);
  check_one_cluster(servers, answers);
}

Task<std::string> ask_tasks(net::HostPort server, Duration timeout,
                            const net::Encryption* encryption) {
  co_return co_await with_timeout(timeout, ask_for_tasks(server, encryption));
}

}  // namespace coracle::raft::service_detail
