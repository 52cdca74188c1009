// Feature flags for several teams. A team sees and changes only the flags `TEAM/...`.
// clang-format off
#include <coracle/net/json.h>
#include <coracle/raft/service_simulation.h>
#include <coracle/runtime/file.h>
#include <coracle/runtime/flags.h>

namespace raft = coracle::raft;

struct Change { bool on = false; std::string by, at; }; CORACLE_FIELDS(Change, on, by, at)
struct Set { std::string flag; bool on = false; };      CORACLE_FIELDS(Set, flag, on)
struct Audit { std::string flag; };                     CORACLE_FIELDS(Audit, flag)
struct List {};                                         CORACLE_FIELDS(List)

// The owner of a token is `TEAM/USER`, and the certificate of a team's programs has `CN=TEAM`.
bool owns(const raft::Caller& caller, std::string_view flag) {
  const std::string team(flag.substr(0, flag.find('/')));
  return team != flag && (caller.token_owner().value_or("").starts_with(team + "/") ||
                          caller.subject() == "CN=" + team);
}

struct Features {
  raft::StateTable<std::string, std::deque<Change>> trails;  // the newest change first

  Change apply(const Set& set, raft::Step& step) {
    const coracle::WallTime time{coracle::Duration(step.log_time)};
    std::deque<Change>& trail = trails[set.flag];
    trail.push_front({set.on, step.caller.to_string(), coracle::print_wall_time(time)});
    if (trail.size() > 100) trail.pop_back();
    step.publish(set.flag, trail.front());
    return trail.front();
  }
  std::deque<Change> query(const Audit& audit) const {
    return trails.contains(audit.flag) ? trails.at(audit.flag) : std::deque<Change>();
  }
  std::map<std::string, Change> query(List, const raft::Caller& caller) const {
    std::map<std::string, Change> own;
    for (const auto& [flag, trail] : trails) if (owns(caller, flag)) own[flag] = trail.front();
    return own;
  }
};
CORACLE_FIELDS(Features, trails)

int main(int argc, char** argv) {
  raft::Service<Features> flags("feature_flags");
  flags.command<Set>("set");
  flags.query<Audit>("audit");
  flags.query<List>("list");
  flags.events<Change>();
  flags.authorize([](auto client, auto method) {
    return client == "CN=admin" || method == "set" || method == "audit" || method == "list" || method == "events";
  });
  flags.permit<Set>([](const raft::Caller& caller, const Set& set) { return owns(caller, set.flag); });
  flags.permit<Audit>([](const raft::Caller& caller, const Audit& of) { return owns(caller, of.flag); });
  flags.permit_watch(owns);

  std::string file;
  std::map<std::string, std::string> owners;
  flags.add_flags([&](coracle::Flags& serve) { serve.add("--tokens", file, R"(A file: {"TOKEN": "TEAM/USER"})").required(); });
  flags.accept_tokens([&](const std::string& token) -> coracle::Task<std::optional<raft::TokenOwner>> {
    // So a token that is removed from the file stops working, and its streams end within a minute.
    if (!file.empty()) owners = coracle::net::parse_json<decltype(owners)>(co_await coracle::read_file(file));
    if (!owners.contains(token)) co_return std::nullopt;
    co_return raft::TokenOwner{owners[token], coracle::wall_time_now() + std::chrono::minutes(1)};
  });

  flags.random_request([](const Features&, coracle::Random& random) -> raft::ServiceRequest {
    if (random.chance(0.3)) return List{};
    const std::string team = random.chance(0.5) ? "red/" : "blue/";
    return Set{team + "beta", random.chance(0.5)};
  });
  flags.on_simulation([&](raft::ServiceSimulation<Features>& simulation) {
    owners = {{"r", "red/ann"}, {"b", "blue/bob"}};
    for (const char* token : {"r", "b", "invalid"}) simulation.add_token(token);
    for (const char* subject : {"CN=red", "CN=blue"}) simulation.add_certificate(subject);
  });
  flags.invariant("only its team changes a flag", [](const Features& now) {
    for (const auto& [flag, trail] : now.trails) if (!owns(raft::Caller::parse(trail.front().by), flag)) return false;
    return true;
  });
  return flags.main(argc, argv);
}
