#include <coracle/raft/sim/script/condition.h>

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

namespace coracle::raft::sim {
namespace {

constexpr std::string_view kUsage =
    "on A,B: FIELD=VALUE ...   role= term= vote= leader= voters=A,B read_replicas=C commit= "
    "applied= first= last= "
    "release= "
    "behaviour= ; also < <= > >=\n"
    "durable on A,B: FIELD=VALUE ...   term= vote= : what would survive a loss of power\n"
    "one leader | no leader [among A,B] | leader A | leader among A,B : one of these\n"
    "agreed [on A,B]           all servers that are up, or these, follow one leader\n"
    "agreed on majority        more than half of all servers do\n"
    "applied equal [on A,B]    all servers, or these, have applied the longest of their logs\n"
    "up A,B | down A,B\n"
    "answer NAME is=done|not_leader|disk_full|unknown|expired|refused|open [value=] [found=] "
    "[leader=]\n"
    "map on A,B: KEY=VALUE ...   what they have applied; KEY=none if there is no such key. Skipped "
    "for a service\n"
    "logs equal [on A,B]         the same entries, and the same commit index\n"
    "watched [events=N] [expiries=N]   the watch has reached the last event\n"
    "clients done                no client is waiting for an answer\n"
    "operator done               all operators have succeeded\n"
    "clones done                 all clones have ended, and said that they are copies\n"
    "linearizable                one order explains all that clients saw; after `clients finish`\n"
    "[no] event NAME [on A,B] [peer=C] [term=] [for_term=] [votes=] [reason=] [after=] [before=] "
    "[times=]\n"
    "[no] message KIND A -> B [at=sent|received|lost] [term=] [granted=yes|no] [reason=] "
    "[entries=] [after=] [before=] [times=] [bytes=]   bytes: of the commands in all of them";

std::string name_or_none(const RaftCluster& cluster, ServerId id) {
  return id == kNobody ? "none" : cluster.name(id);
}

// ---- on A,B: role=follower ----

std::string value_of(const RaftCluster& cluster, ServerId id, std::string_view field) {
  const State& state = cluster.state(id);
  if (field == "role") return std::string(state.role_name());
  if (field == "term") return std::to_string(state.term());
  if (field == "vote") return name_or_none(cluster, state.vote());
  if (field == "leader") return name_or_none(cluster, state.leader());
  if (field == "commit") return std::to_string(state.commit_index());
  if (field == "voters") {
    std::string names;
    for (const ServerId voter : state.configuration().voters()) {
      names += (names.empty() ? "" : ",") + cluster.name(voter);
    }
    return names;
  }
  if (field == "read_replicas") {
    std::string names;
    for (const Member& member : state.members().members) {
      if (member.is_read_replica()) names += (names.empty() ? "" : ",") + cluster.name(member.id);
    }
    return names.empty() ? "none" : names;
  }
  if (field == "first") return std::to_string(state.log().beginning().index + 1);
  if (field == "release") return std::to_string(state.release().number);
  if (field == "behaviour") return std::to_string(state.release().behaviour);
  if (field == "applied") return std::to_string(state.applied_index());
  return std::to_string(state.log().last().index);
}

std::string durable_value_of(const RaftCluster& cluster, ServerId id, std::string_view field) {
  const HardState found = cluster.durable(id);
  return field == "term" ? std::to_string(found.term) : name_or_none(cluster, found.vote);
}

std::string describe(const ScenarioRun& run, ServerId id) {
  const RaftCluster& cluster = run.cluster();
  std::string text = cluster.name(id);
  if (!cluster.is_up(id)) return text + " is down";
  for (const std::string_view field : {"role", "term", "vote", "leader", "commit"}) {
    text += " " + std::string(field) + "=" + value_of(cluster, id, field);
  }
  return cluster.host(id).paused() ? text + " (paused)" : text;
}

std::string describe(const ScenarioRun& run, const std::vector<ServerId>& servers) {
  std::string text;
  for (const ServerId id : servers) text += (text.empty() ? "" : "; ") + describe(run, id);
  return text;
}

void check_field(const Words& words, const Comparison& asked,
                 const std::vector<std::string_view>& fields) {
  if (std::ranges::count(fields, asked.name) == 0) {
    std::string allowed;
    for (const std::string_view field : fields) allowed += " " + std::string(field);
    words.fail("`" + asked.name + "` is not one of:" + allowed);
  }
  const bool is_list = asked.name == "voters" || asked.name == "read_replicas";
  if (is_list && asked.value != "none") static_cast<void>(words.servers_of(asked.value));
  const bool is_name =
      is_list || asked.name == "vote" || asked.name == "leader" || asked.name == "role";
  if (!is_name) {
    static_cast<void>(words.number_of(asked.value));
  } else if (asked.sign != "=") {
    words.fail("`" + asked.name + "` can only be compared with =");
  } else if (!is_list && asked.name != "role" && asked.value != "none") {
    static_cast<void>(words.server_of(asked.value));
  }
}

std::vector<Comparison> read_fields(Words& words, const std::vector<std::string_view>& fields) {
  std::vector<Comparison> asked;
  while (std::optional<Comparison> comparison = words.comparison()) {
    check_field(words, *comparison, fields);
    if (comparison->name == "role") {
      constexpr std::array<std::string_view, 4> kRoles = {"follower", "pre-candidate", "candidate",
                                                          "leader"};
      if (std::ranges::count(kRoles, comparison->value) == 0) {
        words.fail("a role must be follower, pre-candidate, candidate or leader");
      }
    }
    asked.push_back(std::move(*comparison));
  }
  if (asked.empty()) words.fail("missing: the expected FIELD=VALUE");
  return asked;
}

Condition on_servers(Words& words) {
  const std::vector<ServerId> servers = words.servers();
  const std::vector<Comparison> asked =
      read_fields(words, {"role", "term", "vote", "leader", "voters", "commit", "applied", "last",
                          "release", "behaviour", "read_replicas", "first"});
  return {.text = {},
          .holds =
              [servers, asked](const ScenarioRun& run) {
                const RaftCluster& cluster = run.cluster();
                return std::ranges::all_of(servers, [&](ServerId id) {
                  return cluster.is_up(id) && std::ranges::all_of(asked, [&](Comparison wanted) {
                           if (wanted.name == "behaviour")
                             wanted.value =
                                 std::to_string(cluster.behaviour_for(std::stoull(wanted.value)));
                           return compares(value_of(cluster, id, wanted.name), wanted);
                         });
                });
              },
          .found = [servers](const ScenarioRun& run) { return describe(run, servers); }};
}

Condition durable_on_servers(Words& words) {
  if (!words.take("on")) words.fail("write `durable on A: ...`");
  const std::vector<ServerId> servers = words.servers();
  const std::vector<Comparison> asked = read_fields(words, {"term", "vote"});
  return {.text = {},
          .holds =
              [servers, asked](const ScenarioRun& run) {
                return std::ranges::all_of(servers, [&](ServerId id) {
                  return std::ranges::all_of(asked, [&](const Comparison& wanted) {
                    return compares(durable_value_of(run.cluster(), id, wanted.name), wanted);
                  });
                });
              },
          .found =
              [servers](const ScenarioRun& run) {
                std::string text;
                for (const ServerId id : servers) {
                  text += run.cluster().name(id) +
                          " term=" + durable_value_of(run.cluster(), id, "term") +
                          " vote=" + durable_value_of(run.cluster(), id, "vote") + " ";
                }
                return text;
              }};
}

// ---- Leaders ----

std::vector<ServerId> leaders(const RaftCluster& cluster) {
  std::vector<ServerId> found;
  for (const ServerId id : cluster.ids()) {
    if (cluster.is_up(id) && cluster.state(id).role() == Role::leader) found.push_back(id);
  }
  return found;
}

std::string describe_all(const ScenarioRun& run) { return describe(run, run.cluster().ids()); }

// Exactly `many` of the servers `among` lead. Other servers do not matter.
Condition leaders_are(std::ptrdiff_t many, std::vector<ServerId> among) {
  return {.text = {},
          .holds =
              [many, among = std::move(among)](const ScenarioRun& run) {
                const std::vector<ServerId> found = leaders(run.cluster());
                return many == std::ranges::count_if(among, [&](ServerId id) {
                         return std::ranges::count(found, id) > 0;
                       });
              },
          .found = describe_all};
}

std::vector<ServerId> read_among(Words& words) {
  return words.take("among") ? words.servers() : words.cast().all();
}

Condition leader_is(Words& words) {
  if (words.take("among")) return leaders_are(1, words.servers());
  return leaders_are(1, {words.server()});
}

Condition majority_agrees() {
  return {.text = {},
          .holds = [](const ScenarioRun& run) { return run.cluster().majority_agrees(); },
          .found = describe_all};
}

// An empty list means all servers that are up.
Condition agreed_on(const std::vector<ServerId>& servers) {
  return {.text = {},
          .holds =
              [servers](const ScenarioRun& run) {
                std::vector<ServerId> among = servers;
                for (const ServerId id : run.cluster().ids()) {
                  if (servers.empty() && run.cluster().is_up(id)) among.push_back(id);
                }
                return run.cluster().agreed_leader(among) != kNobody;
              },
          .found = describe_all};
}

Condition agreed(Words& words) {
  if (!words.take("on")) return agreed_on({});
  return words.take("majority") ? majority_agrees() : agreed_on(words.servers());
}

Condition applied_equal(Words& words) {
  if (!words.take("equal")) words.fail("write `applied equal [on A,B]`");
  const std::vector<ServerId> servers = words.take("on") ? words.servers() : words.cast().all();
  return {.text = {},
          .holds =
              [servers](const ScenarioRun& run) {
                const RaftCluster& cluster = run.cluster();
                LogIndex last = 0;
                for (const ServerId id : servers) {
                  if (!cluster.is_up(id)) return false;
                  last = std::max(last, cluster.state(id).log().last().index);
                }
                return std::ranges::all_of(servers, [&](ServerId id) {
                  return cluster.state(id).applied_index() >= run.goal_for(last);
                });
              },
          .found =
              [servers](const ScenarioRun& run) {
                std::string text;
                for (const ServerId id : servers) {
                  text += run.cluster().name(id) + ": ";
                  text += run.cluster().is_up(id)
                              ? "applied=" + value_of(run.cluster(), id, "applied") +
                                    " last=" + value_of(run.cluster(), id, "last") + "; "
                              : "down; ";
                }
                return text;
              }};
}

// Of the clients, the operators or the clones.
template <std::string (ScenarioRun::*state)() const>
Condition is_done(Words& words) {
  if (!words.take("done")) words.fail("write `clients done`, `operator done` or `clones done`");
  return {.text = {},
          .holds = [](const ScenarioRun& run) { return (run.*state)().empty(); },
          .found = [](const ScenarioRun& run) { return (run.*state)(); }};
}

Condition linearizable() {
  return {.text = {},
          .holds = [](const ScenarioRun& run) { return run.verdict().empty(); },
          .found = [](const ScenarioRun& run) { return run.verdict(); }};
}

Condition is_up(Words& words, bool up) {
  const std::vector<ServerId> servers = words.servers();
  return {.text = {},
          .holds =
              [servers, up](const ScenarioRun& run) {
                return std::ranges::all_of(servers, [&](ServerId id) {
                  return up ? run.cluster().is_up(id) : !run.cluster().host(id).running();
                });
              },
          .found = [servers](const ScenarioRun& run) { return describe(run, servers); }};
}

Condition parse(Words& words) {
  if (words.take("on")) return on_servers(words);
  if (words.take("durable")) return durable_on_servers(words);
  if (words.take("leader")) return leader_is(words);
  if (words.take("agreed")) return agreed(words);
  if (words.take("up")) return is_up(words, true);
  if (words.take("answer")) return answer_condition(words);
  if (words.take("map")) return map_condition(words);
  if (words.take("watched")) return watched_condition(words);
  if (words.take("logs")) return logs_condition(words);
  if (words.take("applied")) return applied_equal(words);
  if (words.take("clients")) return is_done<&ScenarioRun::clients_state>(words);
  if (words.take("operator")) return is_done<&ScenarioRun::operator_state>(words);
  if (words.take("clones")) return is_done<&ScenarioRun::clones_state>(words);
  if (words.take("linearizable")) return linearizable();
  if (words.take("down")) return is_up(words, false);
  if (words.take("one")) {
    if (!words.take("leader")) words.fail("write `one leader`");
    return leaders_are(1, read_among(words));
  }
  const bool none = words.take("no");
  if (none && words.take("leader")) return leaders_are(0, read_among(words));
  if (words.take("event")) return event_condition(words, none);
  if (words.take("message")) return message_condition(words, none);
  words.fail("`" + std::string(words.peek()) + "` is not a condition");
}

}  // namespace

bool compares(std::string_view found, const Comparison& wanted) {
  if (wanted.sign == "=") return found == wanted.value;
  const std::uint64_t left = std::stoull(std::string(found));
  const std::uint64_t right = std::stoull(wanted.value);
  if (wanted.sign == "<") return left < right;
  if (wanted.sign == "<=") return left <= right;
  if (wanted.sign == ">") return left > right;
  return left >= right;
}

std::string_view condition_usage() { return kUsage; }

Condition parse_condition(Words& words) {
  words.set_usage(kUsage);
  std::string text = words.text();
  for (const std::string_view verb : {"expect ", "run until "}) {
    const std::size_t found = text.find(verb);  // perhaps after `at 5s`
    if (found != std::string::npos) text.erase(0, found + verb.size());
  }
  Condition condition = parse(words);
  condition.text = std::move(text);
  return condition;
}

}  // namespace coracle::raft::sim
