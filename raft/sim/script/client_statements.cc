// The statements for requests of clients, and the conditions on their answers.
#include <algorithm>
#include <array>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include <coracle/raft/server_status.h>
#include <coracle/raft/sim/script/condition.h>
#include <coracle/raft/sim/script/statements.h>
#include <coracle/raft/sim/service_invariants.h>
#include <coracle/runtime/sleep.h>

namespace coracle::raft::sim {
namespace {

constexpr std::string_view kUnnamed = "the last answer";

// Reads `[as NAME]`.
std::string read_name(Words& words) {
  return words.take("as") ? std::string(words.next("a name")) : std::string(kUnnamed);
}

void ask(ScenarioRun& run, ServerId server, const std::string& name, ClientRequest request) {
  GivenAnswer& given = run.answers()[name] = {};
  const bool asked = run.cluster().ask(server, std::move(request),
                                       [&given](const ClientAnswer& answer) { given = answer; });
  demand(asked, run.cluster().name(server) + " is not up and cannot be asked");
}

// Reads a command: `x=1` puts, `x+=1` appends.
MapCommand read_command(Words& words) {
  const std::string word(words.next("KEY=VALUE or KEY+=VALUE"));
  const std::size_t equals = word.find('=');
  if (equals == std::string::npos || equals == 0) words.fail("write KEY=VALUE or KEY+=VALUE");
  MapCommand command{.kind = MapCommand::Kind::put, .key = word.substr(0, equals)};
  command.value = word.substr(equals + 1);
  if (command.key.ends_with('+')) {
    command.kind = MapCommand::Kind::append;
    command.key.pop_back();
  }
  if (command.key.empty()) words.fail("a key must not be empty");
  return command;
}

Action parse_propose(Words& words) {
  const ServerId server = words.server();
  MapCommand command = read_command(words);
  std::string session;
  SessionCommand number{.lowest_unanswered = 1};
  std::uint64_t times = 1;
  Duration every{};
  bool waits = true;
  std::size_t bytes = 0;
  while (const std::optional<Comparison> given = words.comparison()) {
    if (given->name == "session") {
      session = given->value;
    } else if (given->name == "number") {
      number.sequence = words.number_of(given->value);
    } else if (given->name == "discards") {
      number.lowest_unanswered = words.number_of(given->value) + 1;
    } else if (given->name == "times") {
      times = words.number_of(given->value);
    } else if (given->name == "ttl") {
      command.time_to_live = words.duration_of(given->value);
    } else if (given->name == "waits") {
      waits = words.switch_of(given->value);
    } else if (given->name == "every") {
      every = words.duration_of(given->value);
    } else if (given->name == "bytes") {
      bytes = words.number_of(given->value);
      if (bytes > kMapValueBytesMax) words.fail("bytes= must be at most the size of a value");
    } else {
      words.fail(
          "a proposal can have session=, number=, discards=, times=, every=, waits=, ttl= and "
          "bytes=");
    }
  }
  if (number.lowest_unanswered > number.sequence && number.sequence > 0) {
    words.fail("a client cannot discard the result of the command that it proposes");
  }
  if (command.value.size() < bytes) command.value.resize(bytes, '.');
  if (session.empty() != (number.sequence == 0)) words.fail("use session= and number= together");
  const std::string name = read_name(words);
  return [=](ScenarioRun& run) {
    AskedCommand asked{.command = command, .waits = waits};
    if (!session.empty()) {
      const GivenAnswer& opened = run.answers()[session];
      demand(opened.has_value() && opened->session != 0, "no session " + session + " is open");
      asked.session = number;
      asked.session->session = opened->session;
    }
    for (std::uint64_t i = 0; i < times; ++i) {
      ask(run, server, name, asked);
      asked.after += every;
      ++asked.repetition;
    }
  };
}

Action parse_write(Words& words) {
  const ServerId server = words.server();
  AskedCommand asked{.command = read_command(words), .insists = true};
  if (const std::optional<Comparison> given = words.comparison()) {
    const std::size_t bytes = words.number_of(given->value);
    if (given->name != "bytes" || bytes > kMapValueBytesMax) {
      words.fail("a write can have bytes=, up to the size of a value");
    }
    if (asked.command.value.size() < bytes) asked.command.value.resize(bytes, '.');
  }
  const std::string name = read_name(words);
  return [=](ScenarioRun& run) { ask(run, server, name, asked); };
}

Action parse_decide(Words& words) {
  const ServerId server = words.server();
  AskedCommand asked{.command = {.kind = MapCommand::Kind::put, .key = std::string(kDecisionKey)},
                     .decides = true};
  if (words.take("after")) asked.after = words.duration();
  const std::string name = read_name(words);
  return [=](ScenarioRun& run) { ask(run, server, name, asked); };
}

Action parse_session(Words& words) {
  const ServerId server = words.server();
  const Duration idle_max = words.take("for") ? words.duration() : std::chrono::minutes(1);
  const std::string name = read_name(words);
  return [=](ScenarioRun& run) { ask(run, server, name, AskedSession{.idle_max = idle_max}); };
}

Action parse_read(Words& words) {
  const ServerId server = words.server();
  AskedRead read{.key = std::string(words.next("a key"))};
  std::string after;
  if (words.take("local")) {
    ReadBounds& bounds = read.local.emplace();
    while (const std::optional<Comparison> given = words.comparison()) {
      if (given->name == "max_age") {
        bounds.max_age = words.duration_of(given->value);
      } else if (given->name == "after") {
        after = given->value;
      } else {
        words.fail("a local read can have max_age= and after=");
      }
    }
  }
  const std::string name = read_name(words);
  return [=](ScenarioRun& run) {
    AskedRead asked = read;
    if (!after.empty() && asked.local) {
      const GivenAnswer& earlier = run.answers()[after];
      demand(earlier.has_value(), "there is no answer named " + after);
      asked.local->min_position = earlier.value_or(ClientAnswer()).freshness.position;
    }
    ask(run, server, name, asked);
  };
}

Action parse_transfer(Words& words) {
  const ServerId server = words.server();
  const ServerId to = words.take("to") ? words.server() : kNobody;
  const std::string name = read_name(words);
  return [=](ScenarioRun& run) { ask(run, server, name, AskedTransfer{.to = to}); };
}

// Reads `4 [rate=20]`, `stop`, `finish [A,B]`, `cut A,B` or `mend A,B`.
Action parse_clients(Words& words) {
  if (words.take("stop")) return [](ScenarioRun& run) { run.stop_clients(); };
  if (words.take("finish")) {
    const std::vector<ServerId> servers = words.done() ? words.cast().all() : words.servers();
    return [servers](ScenarioRun& run) { run.finish_clients(servers); };
  }
  const bool cuts = words.take("cut");
  if (cuts || words.take("mend")) {
    const std::vector<ServerId> servers = words.servers();
    return [cuts, servers](ScenarioRun& run) { run.cut_clients(servers, cuts); };
  }
  Clients clients{.count = words.count()};
  if (clients.count == 0 || clients.count > 100) words.fail("there must be 1 to 100 clients");
  if (const std::optional<Comparison> given = words.comparison()) {
    if (given->name != "rate") words.fail("clients can only have rate=, in operations per second");
    clients.operations_per_second = static_cast<double>(words.millionths_of(given->value)) / 1e6;
    if (clients.operations_per_second <= 0) words.fail("rate= must be above 0");
  }
  return [clients](ScenarioRun& run) { run.run_clients(clients); };
}

// The server begins anew on an empty disk, and takes the place of its predecessor.
Action parse_renewal(Words& words) {
  const ServerId server = words.server();
  const bool is_automatic = words.take("auto");
  return [server, is_automatic](ScenarioRun& run) {
    demand(run.operators_are_idle(), "another operator is still at work");
    RaftCluster& cluster = run.cluster();
    cluster.crash_process(server);
    cluster.lose_directory(server);
    is_automatic ? cluster.let_auto_join(server, JoinAs::voter) : cluster.let_join(server);
    cluster.start(server);
    if (is_automatic) return;
    const std::string address = cluster.addresses({server}).at(server).to_string();
    run.operate([server, address](Client& client) -> Task<> {
      co_await client.remove_server(server);
      co_await client.add_server(server, address);
    });
  };
}

Task<> try_to_verify(Client& client) {
  try {
    co_await client.verify();
  } catch (const net::RpcError&) {  // NOLINT(bugprone-empty-catch): a fault has hit the leader
  }
}

Task<> verify_all(Client& client) {
  const StateVerification found = co_await client.verify();
  for (const auto& [id, digest, why] : found.replicas) {
    if (!digest) throw Unmet("a digest of server " + std::to_string(id), why);
  }
  co_await sleep_for(std::chrono::milliseconds(1200));
  const ServerStatus leader = co_await client.read<ServerStatus>("coracle.status");
  for (const ReplicaComparison& each : leader.comparisons) {
    if (each.last == 0)
      throw Unmet("results of server " + std::to_string(each.peer), each.not_compared);
  }
}

Action parse_operator(Words& words) {
  if (words.take("verify")) {
    return [verify = words.take("all") ? verify_all : try_to_verify](ScenarioRun& run) {
      run.operate(verify);
    };
  }
  if (words.take("renew")) return parse_renewal(words);
  const std::string_view what = words.next("add, promote, remove, replace, renew or transfer");
  const bool transfers = what == "transfer";
  if (!transfers && what != "add" && what != "promote" && what != "remove" && what != "replace") {
    words.fail("an operator can add, promote, remove, replace, renew or transfer");
  }
  const ServerId server = transfers && words.done() ? kNobody : words.server();
  const bool adds = what == "add" || what == "replace";
  const bool is_learner = adds && words.take("learner");
  return [what = std::string(what), server, adds, is_learner](ScenarioRun& run) {
    std::string address;
    if (server != kNobody) address = run.cluster().addresses({server}).at(server).to_string();
    run.operate([what, server, address, adds, is_learner](Client& client) -> Task<> {
      if (what == "transfer") co_await client.transfer_leadership(server);
      if (what == "remove" || what == "replace") co_await client.remove_server(server);
      if (adds && is_learner) co_await client.add_learner(server, address);
      if (adds && !is_learner) co_await client.add_server(server, address);
      if (what == "promote") co_await client.promote_learner(server);
    });
  };
}

constexpr std::array<Statement, 8> kClientStatements = {{
    {"clients",
     "clients N [rate=20]   (write and read; the rate is in operations per second, for all clients "
     "together) | clients stop | clients finish [A,B]   (write once more, then read everything "
     "through these servers) | clients cut A,B | clients mend A,B   (the links to these servers)",
     parse_clients},
    {"propose",
     "propose A KEY=VALUE|KEY+=VALUE [session=S number=N [discards=N]] [times=N [every=5ms]] "
     "[waits=off] "
     "[bytes=100] [ttl=2s] [as NAME]   (a client asks A; with discards=N it no longer needs the "
     "results up "
     "to "
     "N; with bytes=N the value is filled up with dots)",
     parse_propose},
    {"write",
     "write A KEY=VALUE [bytes=100] [as NAME]   (a client opens a session through A, and repeats "
     "the command until it is done)",
     parse_write},
    {"decide",
     "decide A [after 1s] [as NAME]   (A proposes through its latest leadership, at once or later: "
     "the key ~decided gets that term)",
     parse_decide},
    {"session", "session A [for 10s] as NAME   (a client opens a session through A)",
     parse_session},
    {"operator",
     "operator add A [learner] | promote A | remove A | replace A [learner] | transfer [A]   (with "
     "raft::Client) | renew A [auto]   (gives it an empty disk and replaces it, or lets it do that "
     "by itself, if no other operator is at work) | verify [all]   (with "
     "`all`, each member must be compared by both checks)",
     parse_operator},
    {"transfer", "transfer A [to B] [as NAME]   (A is asked to hand over leadership)",
     parse_transfer},
    {"read",
     "read A KEY [local [max_age=1s] [after=NAME]] [as NAME]   (a client reads through A, "
     "linearizably or locally; after= names an earlier answer that the state must include)",
     parse_read},
}};

}  // namespace

std::span<const Statement> client_statements() { return kClientStatements; }

// ---- Conditions ----

namespace {

std::string describe(const GivenAnswer& given) {
  if (!given) return "open";
  std::string text(to_string(given->kind));
  if (!given->why.empty()) text += " (" + given->why + ")";
  if (given->value) text += " value=" + *given->value;
  if (given->result.found) text += " found=" + *given->result.found;
  return text;
}

bool is_as(const ScenarioRun& run, const GivenAnswer& given, const Comparison& wanted) {
  if (wanted.name == "is") {
    return wanted.value == (given ? to_string(given->kind) : std::string_view("open"));
  }
  if (!given) return false;
  if (run.cluster().service() != nullptr && wanted.name != "leader") return true;  // it has no keys
  if (wanted.name == "value") return given->value.value_or("none") == wanted.value;
  if (wanted.name == "found") return given->result.found.value_or("none") == wanted.value;
  return (given->leader == kNobody ? "none" : run.cluster().name(given->leader)) == wanted.value;
}

}  // namespace

Condition answer_condition(Words& words) {
  const std::string name(words.next("whose answer"));
  std::vector<Comparison> asked;
  while (std::optional<Comparison> given = words.comparison()) {
    constexpr std::array<std::string_view, 4> kFields = {"is", "value", "found", "leader"};
    if (std::ranges::count(kFields, given->name) == 0 || given->sign != "=") {
      words.fail("an answer can be compared with is=, value=, found= or leader=");
    }
    asked.push_back(std::move(*given));
  }
  if (asked.empty()) words.fail("missing: the expected answer");
  const auto found = [name](const ScenarioRun& run) {
    const auto given = run.answers().find(name);
    demand(given != run.answers().end(), "there was no request named " + name);
    return given->second;
  };
  return {.text = {},
          .holds =
              [found, asked](const ScenarioRun& run) {
                const GivenAnswer given = found(run);
                return std::ranges::all_of(
                    asked, [&](const Comparison& wanted) { return is_as(run, given, wanted); });
              },
          .found = [found](const ScenarioRun& run) { return describe(found(run)); }};
}

Condition map_condition(Words& words) {
  if (!words.take("on")) words.fail("write `map on A,B: KEY=VALUE`");
  const std::vector<ServerId> servers = words.servers();
  std::vector<Comparison> asked;
  while (std::optional<Comparison> given = words.comparison()) asked.push_back(std::move(*given));
  if (asked.empty()) words.fail("missing: the expected KEY=VALUE");
  const auto value = [](const ScenarioRun& run, ServerId id,
                        const std::string& key) -> std::string {
    return run.cluster().is_up(id) ? run.cluster().map(id).find(key).value_or("none") : "down";
  };
  return {.text = {},
          .holds =
              [servers, asked, value](const ScenarioRun& run) {
                if (run.cluster().service() != nullptr) return true;  // it has no keys
                return std::ranges::all_of(servers, [&](ServerId id) {
                  return std::ranges::all_of(asked, [&](const Comparison& wanted) {
                    return value(run, id, wanted.name) == wanted.value;
                  });
                });
              },
          .found =
              [servers, asked, value](const ScenarioRun& run) {
                std::string text;
                for (const ServerId id : servers) {
                  text += run.cluster().name(id) + ":";
                  for (const Comparison& one : asked) {
                    text += " " + one.name + "=" + value(run, id, one.name);
                  }
                  text += "; ";
                }
                return text;
              }};
}

namespace {

// Logs are compared from where all of them have begun.
LogIndex common_beginning(const RaftCluster& cluster, const std::vector<ServerId>& servers) {
  LogIndex begin = 0;
  for (const ServerId id : servers) {
    if (cluster.is_up(id)) begin = std::max(begin, cluster.state(id).log().beginning().index);
  }
  return begin;
}

std::string log_of(const RaftCluster& cluster, ServerId id, LogIndex begin) {
  if (!cluster.is_up(id)) return "down";
  const Log& log = cluster.state(id).log();
  std::string text;
  for (LogIndex index = begin + 1; index <= log.last().index; ++index) {
    text += (text.empty() ? "" : " ") + std::to_string(log.at(index).term);
  }
  return text + " commit=" + std::to_string(cluster.state(id).commit_index());
}

}  // namespace

Condition logs_condition(Words& words) {
  if (!words.take("equal")) words.fail("write `logs equal [on A,B]`");
  const std::vector<ServerId> servers = words.take("on") ? words.servers() : words.cast().all();
  return {.text = {},
          .holds =
              [servers](const ScenarioRun& run) {
                const LogIndex begin = common_beginning(run.cluster(), servers);
                const std::string first = log_of(run.cluster(), servers.front(), begin);
                return std::ranges::all_of(servers, [&](ServerId id) {
                  return run.cluster().is_up(id) && log_of(run.cluster(), id, begin) == first;
                });
              },
          .found =
              [servers](const ScenarioRun& run) {
                const LogIndex begin = common_beginning(run.cluster(), servers);
                std::string text;
                for (const ServerId id : servers) {
                  text += run.cluster().name(id) + ": " + log_of(run.cluster(), id, begin) + "; ";
                }
                return text;
              }};
}

}  // namespace coracle::raft::sim
