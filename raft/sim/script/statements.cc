// The words of scripts that set a cluster up, let time pass, and say what is expected.
#include <coracle/raft/sim/script/statements.h>

#include <algorithm>
#include <array>
#include <limits>

#include <coracle/raft/sim/script/condition.h>

namespace coracle::raft::sim {
namespace {

// ---- Set-up ----

// Returns    whether the word is one of those that change options.
bool read_option(Words& words, Options& options) {
  if (words.take("plain")) {
    const Timing timing = options.timing;
    options = Options::plain();
    options.timing = timing;
    return true;
  }
  if (words.take("quick")) {
    options.timing = Timing::quick();
    return true;
  }
  const std::optional<Comparison> option = words.comparison();
  if (!option) return false;
  if (option->name == "timeout") {
    const DurationRange range = words.range_of(option->value);
    options.timing.timeout_min = range.shortest;
    options.timing.timeout_max = range.longest;
  } else if (option->name == "heartbeat") {
    options.timing.heartbeat = words.duration_of(option->value);
  } else if (option->name == "snapshot_bytes") {
    options.snapshot_log_bytes = words.number_of(option->value);
  } else if (option->name == "batch_bytes") {
    options.replication.batch_bytes = words.number_of(option->value);
  } else if (option->name == "proposal_bytes") {
    options.replication.proposal_bytes_max = words.number_of(option->value);
  } else if (option->name == "pre_vote") {
    options.pre_vote = words.switch_of(option->value);
  } else if (option->name == "check_quorum") {
    options.check_quorum = words.switch_of(option->value);
  } else if (option->name == "connection_hint") {
    options.connection_hint = words.switch_of(option->value);
  } else if (option->name == "adaptive") {
    options.adaptive_timeouts = words.switch_of(option->value);
  } else if (option->name == "apply_timeout") {
    options.apply_timeout = words.duration_of(option->value);
  } else if (option->name == "command_wait") {
    options.command_wait_max = words.duration_of(option->value);
  } else if (option->name == "sticky_leader") {
    options.sticky_leader = words.switch_of(option->value);
  } else {
    words.fail("there is no option `" + option->name + "`");
  }
  return true;
}

void check_options(const Words& words, const Options& options) {
  const std::string fault = validate(options);
  if (!fault.empty()) words.fail(fault);
}

Action parse_options(Words& words) {
  const std::vector<ServerId> servers = words.servers();
  Options options;
  while (!words.done()) {
    if (!read_option(words, options)) words.fail("unknown option");
  }
  check_options(words, options);
  return [servers, options](ScenarioRun& run) {
    for (const ServerId id : servers) run.cluster().set_options(id, options);
  };
}

Action parse_voters(Words& words) {
  const std::vector<ServerId> servers = words.servers();
  std::vector<ServerId> members;
  if (!words.take("none")) members = words.servers();
  return [servers, members](ScenarioRun& run) {
    for (const ServerId id : servers) run.cluster().set_members(id, members);
  };
}

// Releases 0 and 1 had one behaviour of the service each.
Release release_of(const Words& words, const std::string& text) {
  const std::uint64_t number = words.number_of(text);
  if (number > kNewestRelease) {
    words.fail("the newest release is " + std::to_string(kNewestRelease));
  }
  return {.number = number, .behaviour = std::min<std::uint64_t>(number, 1)};
}

Action parse_program(Words& words) {
  const std::vector<ServerId> servers = words.servers();
  Release newest;
  std::uint64_t keeps = kNewestRelease;
  std::optional<std::string> name;
  while (const std::optional<Comparison> given = words.comparison()) {
    if (given->name == "release") {
      newest = release_of(words, given->value);
      if (newest.number == 0) words.fail("the program of release 0 cannot be simulated");
    } else if (given->name == "keep") {
      keeps = release_of(words, given->value).number;
      if (keeps == 0) words.fail("release 0 cannot be kept");
    } else if (given->name == "behaviour") {
      newest.behaviour = words.number_of(given->value);
    } else if (given->name == "name") {
      name = given->value == "none" ? "" : given->value;
      if (name->size() > kStateMachineNameBytesMax) words.fail("the name is too long");
    } else {
      words.fail("a program has release=, keep=, behaviour= and name=");
    }
  }
  return [servers, newest, keeps, name](ScenarioRun& run) {
    for (const ServerId id : servers) {
      run.cluster().set_program(id, newest, keeps);
      if (name) run.cluster().set_state_machine(id, *name);
    }
  };
}

Action parse_priority(Words& words) {
  const std::vector<ServerId> servers = words.servers();
  const std::uint64_t priority = words.count();
  if (priority > std::numeric_limits<std::uint32_t>::max()) words.fail("the priority is too high");
  return [servers, priority](ScenarioRun& run) {
    for (const ServerId id : servers) {
      run.cluster().set_priority(id, static_cast<std::uint32_t>(priority));
    }
  };
}

Action parse_timing(Words& words) {
  const std::vector<ServerId> servers = words.servers();
  Options options;
  while (!words.done()) {
    const std::string_view word = words.peek();
    const bool is_timing =
        word == "quick" || word.starts_with("timeout=") || word.starts_with("heartbeat=");
    if (!is_timing || !read_option(words, options)) words.fail("unknown option");
  }
  check_options(words, options);
  return [servers, timing = options.timing](ScenarioRun& run) {
    for (const ServerId id : servers) run.cluster().set_timing(id, timing);
  };
}

Action parse_timeouts(Words& words) {
  const ServerId server = words.server();
  std::vector<Duration> timeouts;
  for (const std::string& one : words.list_of(words.next("durations"))) {
    timeouts.push_back(words.duration_of(one));
  }
  return [server, timeouts](ScenarioRun& run) { run.cluster().add_timeouts(server, timeouts); };
}

Action parse_hard_state(Words& words) {
  const ServerId server = words.server();
  HardState hard_state;
  while (const std::optional<Comparison> given = words.comparison()) {
    if (given->name == "term") {
      hard_state.term = words.number_of(given->value);
    } else if (given->name == "vote") {
      hard_state.vote = given->value == "none" ? kNobody : words.server_of(given->value);
    } else {
      words.fail("a hard state has term= and vote=");
    }
  }
  return [server, hard_state](ScenarioRun& run) {
    demand(run.cluster().now() == TimePoint(), "set a hard state before the cluster has started");
    run.cluster().set_hard_state(server, hard_state);
  };
}

Action parse_log(Words& words) {
  const std::vector<ServerId> servers = words.servers();
  std::vector<Term> terms;
  if (!words.take("none")) {
    for (const std::string& term : words.list_of(words.next("terms"))) {
      terms.push_back(words.number_of(term));
      const Term before = terms.size() < 2 ? 1 : terms[terms.size() - 2];
      if (terms.back() < before)
        words.fail("terms in a log must begin at 1 or later and never decrease");
    }
  }
  return [servers, terms](ScenarioRun& run) {
    for (const ServerId id : servers) {
      demand(!run.cluster().host(id).running(),
             "a log can only be set for servers that do not run");
      run.cluster().set_log(id, terms);
    }
  };
}

Action parse_start(Words& words) {
  if (words.done()) return [](ScenarioRun& run) { run.cluster().start_all(); };
  const std::vector<ServerId> servers = words.servers();
  return [servers](ScenarioRun& run) {
    for (const ServerId id : servers) run.cluster().start(id);
  };
}

// ---- Time ----

Action parse_run(Words& words) {
  if (!words.take("until")) {
    const Duration span = words.duration();
    return [span](ScenarioRun& run) { run.cluster().run_for(span); };
  }
  const Condition condition = parse_condition(words);
  if (!words.take("within")) words.fail("missing: within DURATION");
  const Duration limit = words.duration();
  return [condition, limit](ScenarioRun& run) {
    const bool held = run.cluster().run_until([&] { return condition.holds(run); },
                                              run.cluster().stretched(limit));
    if (!held) throw Unmet(condition.text, condition.found(run));
  };
}

Action parse_elect(Words& words) {
  const ServerId server = words.server();
  return [server](ScenarioRun& run) {
    if (run.cluster().elect(server)) return;
    const RaftCluster& cluster = run.cluster();
    const ServerId leader = cluster.leader();
    throw Unmet(cluster.name(server) + " to become leader within 10 s",
                leader == kNobody ? "no leader" : cluster.name(leader) + " leads");
  };
}

Action parse_mark(Words& /*words*/) {
  return [](ScenarioRun& run) { run.mark(); };
}

Action parse_expect(Words& words) {
  const Condition condition = parse_condition(words);
  return [condition](ScenarioRun& run) {
    if (!condition.holds(run)) throw Unmet(condition.text, condition.found(run));
  };
}

constexpr std::array<Statement, 13> kBasicStatements = {{
    {"options",
     "options A,B [plain] [pre_vote=off] [check_quorum=off] [sticky_leader=off] "
     "[connection_hint=off] [proposal_bytes=1000] "
     "[timeout=150-300ms] [heartbeat=50ms] [quick] [adaptive=off] [apply_timeout=1s] "
     "[command_wait=500ms]",
     parse_options},
    {"voters",
     "voters A,B C,D   (when A and B next start, their members are C and D) | voters A none",
     parse_voters},
    {"program",
     "program A,B [release=4] [keep=3] [behaviour=1] [name=map|none]   (from their next start on, "
     "they know no newer release of Coracle, pin the cluster version as --keep-release does, and "
     "know no later service version; and their state machine "
     "has this name)",
     parse_program},
    {"priority", "priority A,B 2   (from their next start on)", parse_priority},
    {"timing",
     "timing A,B [timeout=2-4s] [heartbeat=200ms] [quick]   (likewise; their other options stay)",
     parse_timing},
    {"timeouts", "timeouts A 202ms,250ms   (the next election timeouts of A)", parse_timeouts},
    {"hard_state", "hard_state A term=3 vote=B   (on A's disk before the first start)",
     parse_hard_state},
    {"log",
     "log A,B 1,1,2   (the terms of the entries in their logs, before the start) | log A none",
     parse_log},
    {"start", "start [A,B]   (if not running; without names, all servers that have never run)",
     parse_start},
    {"run", "run 1s | run until CONDITION within 5s", parse_run},
    {"elect", "elect A", parse_elect},
    {"mark", "mark   (events and messages count from here)", parse_mark},
    {"expect", "expect CONDITION", parse_expect},
}};

constexpr std::string_view kClusterUsage =
    "cluster N [new] [seed=S] [plain] [names=A,B,C] [timeout=150-300ms] [heartbeat=50ms] "
    "[members=A,B] (the others wait to be added) [learners=C] [pre_vote=off] [check_quorum=off] "
    "[quick] [adaptive=off] (all timeouts are random) [apply_timeout=1s] [command_wait=500ms] "
    "[sticky_leader=off] [release=1] (of the data; the servers pin it at first) "
    "[service] (the program's own server runs instead of the store; `clients` implies it) "
    "[unchecked] (no invariants) [dns] (the servers have host names) "
    "[snapshot_bytes=4096] [batch_bytes=500]   (of log entries between two snapshots, and of a "
    "message with entries or a piece of a snapshot)";

}  // namespace

std::span<const Statement> play_statements() { return kBasicStatements; }

std::array<std::span<const Statement>, 5> all_statements() {
  return {play_statements(), fault_statements(), message_statements(), client_statements(),
          service_statements()};
}

Action parse_cluster(Words& words, Cast& cast) {
  constexpr std::size_t kServersMax = 15;
  words.set_usage(kClusterUsage);
  ClusterSetup setup;
  setup.servers = words.count();
  if (setup.servers < 1 || setup.servers > kServersMax)
    words.fail("a cluster must have 1 to 15 servers");
  for (ServerId id = 1; id <= setup.servers; ++id) setup.names.push_back(std::to_string(id));
  std::string learners;
  std::string members;
  while (!words.done()) {
    if (words.take("service")) {
      cast.uses_service = true;
      continue;
    }
    if (words.take("unchecked")) {
      setup.check_invariants = false;
      continue;
    }
    if (words.take("new")) {
      setup.is_new = true;
      continue;
    }
    if (words.take("dns")) {
      setup.uses_dns = true;
      continue;
    }
    const std::string_view word = words.peek();
    const bool is_own = word.starts_with("seed=") || word.starts_with("names=") ||
                        word.starts_with("learners=") || word.starts_with("members=") ||
                        word.starts_with("release=");
    if (!is_own) {
      if (!read_option(words, setup.options)) words.fail("unknown option");
      continue;
    }
    const std::optional<Comparison> given = words.comparison();
    if (given->name == "seed") {
      setup.seed = words.number_of(given->value);
    } else if (given->name == "names") {
      setup.names = words.list_of(given->value);
    } else if (given->name == "release") {
      setup.release = release_of(words, given->value);
    } else {
      (given->name == "members" ? members : learners) = given->value;
    }
  }
  check_options(words, setup.options);
  if (setup.names.size() != setup.servers) words.fail("each server must have a name");
  for (ServerId id = 1; id <= setup.servers; ++id) {
    if (cast.find(setup.names[id - 1])) words.fail("each server must have its own name");
    cast.add(setup.names[id - 1], id);
  }
  if (!members.empty()) setup.members = words.servers_of(members);
  if (!learners.empty()) setup.learners = words.servers_of(learners);
  return [setup](ScenarioRun& run) { run.begin(setup); };
}

std::string statement_usage() {
  std::string text = "  " + std::string(kClusterUsage) +
                     "\n  at 12s STATEMENT   (lets time pass until then)"
                     "\n  try STATEMENT   (does nothing if it is not possible)";
  for (const auto statements : all_statements()) {
    for (const Statement& statement : statements) {
      text += "\n  ";
      text += statement.usage;
    }
  }
  return text;
}

}  // namespace coracle::raft::sim
