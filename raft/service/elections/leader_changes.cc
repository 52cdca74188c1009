#include <coracle/raft/service/elections/leader_changes.h>

#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <cerrno>

#include <coracle/raft/explain.h>
#include <coracle/runtime/duration_text.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/shielded.h>
#include <coracle/runtime/sleep.h>

namespace coracle::raft::service_detail {
namespace {

using namespace std::chrono_literals;

constexpr Duration kLookEvery = 20ms;
constexpr Duration kHealthRound = 2s;  // for all voters to tell that they have caught up
constexpr Duration kSpeakWithin = 2s;
constexpr std::string_view kCause = "cause a leader change";

}  // namespace

// Returns    the latest answer of the leader with the highest term; nullptr if there is none.
const Observation* LeaderChanges::leader() const {
  const Observation* found = nullptr;
  for (const auto& [id, address] : measurement_.reports.addresses) {
    const ServerReport* const incarnation = measurement_.reports.latest_of(id);
    if (incarnation == nullptr || incarnation->told.status.role != "leader") continue;
    if (found == nullptr || incarnation->told.status.term > found->status.term)
      found = &incarnation->told;
  }
  return found;
}

std::vector<ServerId> LeaderChanges::voters() const {
  const Observation* const leads = leader();
  const Observation& told = leads != nullptr ? *leads : measurement_.reports.best_informed().told;
  return ids_with_role(told.members, "voter");
}

void LeaderChanges::demand_possible() const {
  const std::size_t needed = plan_.silences > 0 ? 3 : plan_.transfers > 0 ? 2 : 0;
  if (voters().size() < needed)
    throw Error(EINVAL, kCause, fmt::format("(that needs at least {} voters)", needed));
  for (const ServerId id : voters()) {
    const ServerReport* const incarnation = measurement_.reports.latest_of(id);
    if (plan_.silences == 0 || incarnation == nullptr || incarnation->told.ends_silence) continue;
    throw Error(EPERM, "silence",
                fmt::format("server {} (it needs --breakable, which is for test clusters only; "
                            "--transfers works on any cluster)",
                            id));
  }
}

// Returns    what is wrong with a voter, by its answers after `since`; empty if all follow one
//            leader, and have stored and applied the entry `committed`.
std::string LeaderChanges::illness(std::int64_t since, LogIndex committed) const {
  const Observation* const leads = leader();
  if (leads == nullptr) return "there is no leader";
  for (const ServerId id : voters()) {
    const auto ill = [id](std::string_view what) { return fmt::format("server {} {}", id, what); };
    const ServerReport* const incarnation = measurement_.reports.latest_of(id);
    if (incarnation == nullptr || incarnation->told.now < since) return ill("does not answer");
    const ServerStatus& status = incarnation->told.status;
    if (status.leader != leads->status.id || status.term != leads->status.term)
      return ill("does not follow the leader");
    if (!status.objection.empty()) return ill("is refused by a member");
    if (!incarnation->told.stalls.empty() || status.applied_index < committed ||
        incarnation->told.durable.value_or(committed) < committed)
      return ill("is behind");
    const auto& followers = leads->status.members;
    const auto seen = std::ranges::find(followers, id, &MemberStatus::id);
    if (seen != followers.end() && seen->silent >= leads->timing.timeout_min)
      return ill("does not answer the leader");
  }
  return {};
}

// Each round asks for an entry that was committed after the round had begun.
Task<ServerId> LeaderChanges::await_health() {
  const TimePoint end = deadline_after(now(), plan_.client.timeout);
  const Timing timing = measurement_.reports.best_informed().told.timing;
  for (;;) {
    co_await sleep_for(timing.timeout_max);
    const std::int64_t since = microseconds_now();
    const LogIndex committed = measurement_.reports.best_informed().told.status.commit_index;
    const TimePoint round_end = now() + kHealthRound;
    std::string ill;
    do {
      co_await sleep_for(kLookEvery);
      ill = illness(since, committed);
      if (ill.empty()) co_return leader()->status.id;
    } while (now() < round_end);
    if (now() >= end) throw Error(EAGAIN, kCause, "(all voters must be healthy, but " + ill + ")");
  }
}

Task<> LeaderChanges::cause_all() {
  const std::uint64_t all = plan_.transfers + plan_.silences;
  for (std::uint64_t done = 0; done < all; ++done) {
    const ServerId leads = co_await await_health();
    demand_possible();
    const bool transfers = done < plan_.transfers;
    plan_.on_progress(fmt::format("Leader change {} of {}: {} server {}.", done + 1, all,
                                  transfers ? "transferring from" : "silencing", leads));
    if (done == 0) first_ = {leads, leader()->status.term};
    if (transfers) {
      const Term term = leader()->status.term;
      co_await client_.transfer_leadership();
      co_await await_successor(term);
    } else {
      co_await silence(leads);
    }
  }
}

// Waits until a later term has a leader, and a probe has been committed since.
Task<> LeaderChanges::await_successor(Term term) {
  const TimePoint end = deadline_after(now(), plan_.client.timeout + plan_.interval);
  std::optional<std::int64_t> elected;
  const std::vector<Probe>& probes = measurement_.probes;
  while (!elected || probes.empty() || probes.back().ended <= *elected) {
    if (now() >= end) throw Error(ETIMEDOUT, kCause, "(no other leader has committed a probe)");
    co_await sleep_for(kLookEvery);
    const Observation* const leads = leader();
    if (!elected && leads != nullptr && leads->status.term > term) elected = microseconds_now();
  }
}

// The silence stands for a leader that hangs, which would not answer clients either. If this
// process is killed, the server ends the silence by itself.
Task<> LeaderChanges::silence(ServerId leader_id) {
  avoid_(leader_id);
  const Term term = leader()->status.term;
  const Duration span = std::max<Duration>(5s, 10 * leader()->timing.timeout_max);
  net::RpcClientOptions options;
  options.encryption = plan_.client.encryption;
  options.connect_timeout = options.call_timeout = plan_.client.timeout;
  const net::HostPort address = measurement_.reports.addresses.at(leader_id);
  net::RpcClient server = co_await net::RpcClient::connect(address, options);
  co_await server.call<void>("speak");  // whoever may not end a silence must not begin one
  const auto be_silent = [&]() -> Task<> {
    co_await server.call<std::int64_t>("silence", span);
    co_await await_successor(term);
  };
  co_await with_cleanup(be_silent(), speak(leader_id, server, span));
}

Task<> LeaderChanges::speak(ServerId leader_id, net::RpcClient& server, Duration span) {
  try {
    co_await with_timeout(kSpeakWithin, server.call<void>("speak"));
  } catch (const Error& error) {
    measurement_.notes.push_back(fmt::format("Server {} ends its silence by itself after {}: {}",
                                             leader_id, print_duration(span), error.what()));
  }
}

Task<> LeaderChanges::transfer_back() {
  if (first_.server == kNobody) co_return;
  plan_.on_progress(fmt::format("Transferring back to server {}.", first_.server));
  try {
    co_await await_health();
    if (leader()->status.term == first_.term) co_return;
    const ServerId leads = co_await client_.transfer_leadership(first_.server);
    if (leads != first_.server)
      throw Error(EAGAIN, "transfer leadership", fmt::format("(server {} leads)", leads));
    note_priorities();
  } catch (const Error& error) {
    measurement_.notes.push_back(
        fmt::format("Leadership was not transferred back; `transfer {}` does that: {}",
                    first_.server, error.what()));
  }
}

void LeaderChanges::note_priorities() {
  const ServerReports& all = measurement_.reports;
  const std::uint32_t own = all.latest_of(first_.server)->told.priority;
  std::vector<std::string> preferred;
  bool are_known = true;
  bool differ = false;
  for (const ServerId id : voters()) {
    const ServerReport* const incarnation = all.latest_of(id);
    are_known = are_known && incarnation != nullptr;
    if (incarnation == nullptr) continue;
    if (incarnation->told.priority > own) preferred.push_back("server " + std::to_string(id));
    differ = differ || incarnation->told.priority != own;
  }
  std::string note = fmt::format(
      "Server {} leads again. That transfer overrides priorities until the next leader change",
      first_.server);
  if (!are_known) {
    note += ".";
  } else if (preferred.empty()) {
    note += ", but no voter has a higher one.";
  } else {
    note += ", also the higher one of " + list_servers(preferred) + ".";
  }
  measurement_.notes.push_back(std::move(note));
  if (plan_.silences > 0 && differ) {
    measurement_.notes.emplace_back(
        "Each silence counts as a failure of that leader. So for 30 minutes, a preferred server "
        "may "
        "wait longer than usual before it takes over.");
  }
}

}  // namespace coracle::raft::service_detail
