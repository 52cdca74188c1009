#include <coracle/raft/service/elections/server_reports.h>

#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <cerrno>
#include <functional>
#include <utility>

#include <coracle/net/rpc_client.h>
#include <coracle/raft/log/version_rules.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/task_group.h>
#include <coracle/runtime/timeout.h>
#include <coracle/runtime/wall_time.h>

namespace coracle::raft::service_detail {
namespace {

using std::chrono::microseconds;

struct Questioned {
  net::HostPort address;
  ServerId expected = kNobody;
  std::optional<Observation> seen{};
  std::int64_t clock = 0;
  std::string failure{};
};

Task<> observe_once(Questioned& server, const net::Encryption* encryption) {
  net::RpcClient client = co_await connect_to(server.address, encryption);
  const ServerStatus status = co_await client.call_reserved<ServerStatus>("status");
  if (is_too_old(status.known_release))
    throw Error(EPROTO, "ask", fmt::format("server {} (it {})", status.id, kTooOld));
  const std::uint64_t from_start = 0;
  Observation seen =
      co_await client.call<Observation>("observe", from_start, from_start, Duration());
  server.clock = microseconds_now() - seen.now;
  server.seen = std::move(seen);
}

Task<> question_all(std::vector<Questioned>& servers, Duration timeout,
                    const net::Encryption* encryption) {
  const auto question = [&](Questioned& server) -> Task<> {
    try {
      co_await with_timeout(timeout, observe_once(server, encryption));
    } catch (const Error& error) {
      server.failure = describe_failure(error, encryption);
    }
  };
  co_await task_group([&](TaskGroup& group) -> Task<> {
    for (Questioned& server : servers) group.spawn("question", question, std::ref(server));
    co_return;
  });
}

void add_answers(ServerReports& all, const std::vector<Questioned>& servers) {
  for (const Questioned& server : servers) {
    std::string why = server.failure;
    if (server.seen && server.expected != kNobody) {
      const ServerStatus& status = server.seen->status;
      if (status.id != server.expected || status.cluster != all.best_informed().told.status.cluster)
        why = "another server answers there";
    }
    if (why.empty()) {
      all.take(*server.seen, server.clock);
      all.addresses.try_emplace(server.seen->status.id, server.address);
    } else {
      all.absent.push_back({server.expected, server.address.to_string(), std::move(why)});
    }
  }
}

// Adds the addresses of all members.
//   Returns    those that have not been asked yet.
std::vector<Questioned> other_members(ServerReports& all) {
  std::vector<Questioned> others;
  for (const MemberInfo& member : all.best_informed().told.members) {
    const std::optional<net::HostPort> address = net::HostPort::parse(member.address);
    if (!address || !all.addresses.try_emplace(member.id, *address).second) continue;
    const auto asked =
        std::ranges::find(all.absent, address->to_string(), &ServerReports::Absent::address);
    if (asked == all.absent.end()) {
      others.push_back({.address = *address, .expected = member.id});
    } else {
      asked->server = member.id;
    }
  }
  return others;
}

}  // namespace

void ServerReports::take(const Observation& seen, std::int64_t clock) {
  const auto is_same = [&seen](const ServerReport& incarnation) {
    return incarnation.server() == seen.status.id &&
           incarnation.told.incarnation == seen.incarnation;
  };
  const auto known = std::ranges::find_if(incarnations, is_same);
  ServerReport& incarnation = known == incarnations.end() ? incarnations.emplace_back() : *known;
  std::vector<ObservedEvent> events = std::move(incarnation.told.events);
  for (ObservedEvent event : seen.events) {
    if (!events.empty() && event.number <= events.back().number) continue;
    event.at += clock;
    event.until += clock;
    if (event.since) *event.since += clock;
    events.push_back(std::move(event));
  }
  incarnation.told = seen;
  incarnation.told.events = std::move(events);
  incarnation.told.now += clock;
  incarnation.date_ahead = microseconds(seen.date - (date_of_zero + incarnation.told.now));
}

const ServerReport* ServerReports::latest_of(ServerId server) const {
  const auto found = std::find_if(
      incarnations.rbegin(), incarnations.rend(),
      [server](const ServerReport& incarnation) { return incarnation.server() == server; });
  return found == incarnations.rend() ? nullptr : &*found;
}

const ServerReport& ServerReports::best_informed() const {
  return *std::ranges::max_element(incarnations, {}, [](const ServerReport& incarnation) {
    return incarnation.told.status.commit_index;
  });
}

std::string ServerReports::date_of(std::int64_t time) const {
  const std::string date = print_wall_time(WallTime(microseconds(date_of_zero + time)));
  return date.substr(0, date.size() - std::string_view("999Z").size()) + "Z";
}

Task<ServerReports> ask_for_reports(std::vector<net::HostPort> servers, Duration timeout,
                                    const net::Encryption* encryption) {
  std::vector<Questioned> given;
  given.reserve(servers.size());
  for (const net::HostPort& address : servers) given.push_back({.address = address});
  co_await question_all(given, timeout, encryption);
  ServerStatuses statuses;
  for (const Questioned& server : given)
    statuses.push_back(server.seen ? std::optional(server.seen->status) : std::nullopt);
  check_one_cluster(servers, statuses);

  ServerReports all;
  all.date_of_zero = wall_time_now().time_since_epoch() / microseconds(1) - microseconds_now();
  add_answers(all, given);
  if (all.incarnations.empty()) {
    std::string why;
    for (const ServerReports::Absent& server : all.absent)
      why += (why.empty() ? "" : "; ") + server.why;
    throw Error(EAGAIN, "ask", "any server (" + why + ")");
  }
  std::vector<Questioned> others = other_members(all);
  co_await question_all(others, timeout, encryption);
  add_answers(all, others);
  co_return all;
}

}  // namespace coracle::raft::service_detail
