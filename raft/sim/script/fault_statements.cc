// The statements for faults of hosts, links, clocks and disks.
#include <algorithm>
#include <array>
#include <cerrno>
#include <string>
#include <utility>

#include <coracle/raft/disk/log_segment.h>
#include <coracle/raft/sim/script/condition.h>
#include <coracle/raft/sim/script/statements.h>

namespace coracle::raft::sim {
namespace {

using coracle::sim::Disk;
using coracle::sim::DiskFault;

// ---- Links ----

Action parse_partition(Words& words) {
  std::vector<std::set<ServerId>> sides;
  do {
    const std::vector<ServerId> side = words.servers();
    sides.emplace_back(side.begin(), side.end());
  } while (words.take("|"));
  if (sides.size() < 2) words.fail("a partition must have at least two sides");
  std::set<ServerId> seen;
  for (const std::set<ServerId>& side : sides) {
    for (const ServerId id : side) {
      if (!seen.insert(id).second) words.fail("a server must not be on two sides");
    }
  }
  return [sides](ScenarioRun& run) { run.cluster().partition(sides); };
}

Action parse_isolate(Words& words) {
  const std::vector<ServerId> servers = words.servers();
  return [servers](ScenarioRun& run) {
    for (const ServerId id : servers) run.cluster().isolate(id);
  };
}

// Reads `A -> B` or `A <-> B`, and calls `act` for each pair, one way or both ways.
template <class Act>
Action on_links(Words& words, Act act) {
  const std::vector<ServerId> from = words.servers();
  const bool both_ways = words.take("<->");
  if (!both_ways && !words.take("->")) words.fail("write `A -> B` or `A <-> B`");
  const std::vector<ServerId> to = words.servers();
  return [from, to, both_ways, act](ScenarioRun& run) {
    for (const ServerId one : from) {
      for (const ServerId other : to) {
        if (one == other) continue;
        act(run.cluster(), one, other);
        if (both_ways) act(run.cluster(), other, one);
      }
    }
  };
}

Action parse_cut(Words& words) {
  return on_links(words,
                  [](RaftCluster& cluster, ServerId from, ServerId to) { cluster.cut(from, to); });
}

Action parse_mend(Words& words) {
  return on_links(words, [](RaftCluster& cluster, ServerId from, ServerId to) {
    cluster.mend(from, to);
    cluster.network().reject(cluster.host(from), cluster.host(to), false);
  });
}

Action parse_reject(Words& words) {
  return on_links(
      words, [](RaftCluster& cluster, ServerId from, ServerId to) { cluster.reject(from, to); });
}

Action parse_reset(Words& words) {
  return on_links(words, [](RaftCluster& cluster, ServerId from, ServerId to) {
    cluster.network().reset(cluster.host(from), cluster.host(to));
  });
}

Action parse_forget(Words& words) {
  return on_links(words, [](RaftCluster& cluster, ServerId from, ServerId to) {
    cluster.network().forget(cluster.host(from), cluster.host(to));
  });
}

Action parse_lookups(Words& words) {
  const std::vector<ServerId> servers = words.servers();
  net::sim::Lookups lookups = net::sim::Lookups::answered;
  if (words.take("fail")) {
    lookups = net::sim::Lookups::failing;
  } else if (words.take("hang")) {
    lookups = net::sim::Lookups::hanging;
  } else if (!words.take("heal")) {
    words.fail("missing: fail, hang or heal");
  }
  return [servers, lookups](ScenarioRun& run) {
    for (const ServerId id : servers)
      run.cluster().network().set_lookups(run.cluster().host(id), lookups);
  };
}

Action parse_renumber(Words& words) {
  const ServerId id = words.server();
  return [id](ScenarioRun& run) {
    demand(run.cluster().uses_dns(),
           "only a server with a name can get a new address: add `dns` to `cluster`");
    run.cluster().renumber(id);
  };
}

Action parse_heal(Words& /*words*/) {
  return [](ScenarioRun& run) { run.cluster().heal(); };
}

Action parse_repair(Words& /*words*/) {
  return [](ScenarioRun& run) {
    run.cluster().repair();
    run.set_strangers(false);
  };
}

Action parse_strangers(Words& words) {
  const bool on = words.switch_of(words.next("on or off"));
  return [on](ScenarioRun& run) { run.set_strangers(on); };
}

Action parse_link(Words& words) {
  net::sim::Link link;
  std::vector<ServerId> servers = words.servers();
  while (const std::optional<Comparison> given = words.comparison()) {
    if (given->name == "latency") {
      const DurationRange range = words.range_of(given->value);
      link.latency = {.min = range.shortest, .max = range.longest};
    } else if (given->name == "loss" || given->name == "duplication") {
      const auto share = static_cast<double>(words.millionths_of(given->value)) / 1e6;
      if (share > 1) words.fail("a share must be at most 1");
      (given->name == "loss" ? link.loss : link.duplication) = share;
    } else if (given->name == "mtu") {
      link.packet_bytes_max = words.number_of(given->value);
    } else if (given->name == "bytes_per_second") {
      link.bytes_per_second = static_cast<std::int64_t>(
          std::min<std::uint64_t>(words.number_of(given->value), 1'000'000'000'000));
    } else {
      words.fail("a link can have latency=, loss=, duplication=, mtu= and bytes_per_second=");
    }
  }
  return [servers, link](ScenarioRun& run) {
    for (const ServerId one : servers) {
      for (const ServerId other : servers) {
        if (one == other) continue;
        run.cluster().network().link_one_way(run.cluster().host(one), run.cluster().host(other),
                                             link);
      }
    }
  };
}

// ---- Processes and machines ----

Action parse_crash(Words& words) {
  const bool machine = words.take("machine");
  const std::vector<ServerId> servers = words.servers();
  if (!words.take("at")) {
    return [servers, machine](ScenarioRun& run) {
      for (const ServerId id : servers) {
        machine ? run.cluster().crash_machine(id) : run.cluster().crash_process(id);
      }
    };
  }
  if (servers.size() != 1)
    words.fail("only one server at a time can crash at an event or operation");
  const ServerId id = servers.front();
  if (words.take("event")) {
    const EventKind kind = read_event_kind(words);
    const std::uint64_t operations = words.take("operation") ? words.count() : 0;
    return [id, kind, machine, operations](ScenarioRun& run) {
      run.cluster().crash_at(id, kind, machine, operations);
    };
  }
  if (!words.take("operation")) words.fail("write `at event NAME` or `at operation N`");
  const std::uint64_t nth = words.count();
  return [id, nth, machine](ScenarioRun& run) {
    run.cluster().crash_at_disk_operation(id, nth, machine);
  };
}

// Calls one function of the cluster for each server.
template <void (RaftCluster::*act)(ServerId)>
Action parse_each(Words& words) {
  const std::vector<ServerId> servers = words.servers();
  return [servers](ScenarioRun& run) {
    for (const ServerId id : servers) (run.cluster().*act)(id);
  };
}

Action parse_join(Words& words) {
  const std::vector<ServerId> servers = words.servers();
  std::optional<JoinAs> role;
  if (words.take("as")) {
    role = words.take("learner") ? JoinAs::learner : JoinAs::voter;
    if (role == JoinAs::voter && !words.take("voter")) words.fail("write voter or learner");
    if (words.cast().all().size() == 1) words.fail("there is no other server to ask");
  }
  return [servers, role](ScenarioRun& run) {
    for (const ServerId id : servers)
      role ? run.cluster().let_auto_join(id, *role) : run.cluster().let_join(id);
  };
}

Action parse_restart(Words& words) {
  const std::vector<ServerId> servers = words.servers();
  return [servers](ScenarioRun& run) {
    for (const ServerId id : servers) {
      demand(!run.cluster().host(id).running(), run.cluster().name(id) + " still runs");
      run.cluster().restart(id);
    }
  };
}

Action parse_clone(Words& words) {
  const std::vector<ServerId> servers = words.servers();
  const CloneSetup setup{.have_own_addresses = words.take("apart"),
                         .are_hidden = words.take("hidden")};
  return [servers, setup](ScenarioRun& run) {
    const RaftCluster& cluster = run.cluster();
    for (const ServerId id : servers) {
      const bool is_member =
          cluster.is_up(id) && cluster.state(id).is_voter() &&
          cluster.state(id).changes().is_durable(cluster.state(id).known_change());
      demand(is_member, cluster.name(id) + " is not a running member");
    }
    run.clone(servers, setup);
  };
}

Action parse_clones(Words& words) {
  if (!words.take("restart")) words.fail("write `clones restart`");
  return [](ScenarioRun& run) { run.restart_clones(); };
}

Action parse_apply(Words& words) {
  const std::vector<ServerId> servers = words.servers();
  if (words.take("wrong")) {
    return [servers](ScenarioRun& run) {
      demand(run.cluster().service() == nullptr, "only the store can be made to apply wrongly");
      for (const ServerId id : servers) run.cluster().apply_wrongly(id);
    };
  }
  Duration delay{};
  if (words.take("slow")) {
    delay = words.duration();
  } else if (words.take("hold")) {
    delay = Duration::max();
  } else if (!words.take("heal")) {
    words.fail("missing: slow DURATION, hold or heal");
  }
  return [servers, delay](ScenarioRun& run) {
    for (const ServerId id : servers) run.cluster().slow_down_apply(id, delay);
  };
}

// Reads `+5s` or `-5s`.
Duration read_shift(const Words& words, std::string_view text) {
  const bool back = text.starts_with('-');
  if (!back && !text.starts_with('+'))
    words.fail("write +5s to set the clock forwards, or -5s to set it back");
  const Duration by = words.duration_of(text.substr(1));
  return back ? -by : by;
}

Action parse_clock(Words& words) {
  const ServerId id = words.server();
  const std::optional<Comparison> change = words.comparison();
  if (!change) words.fail("missing: rate=, jump= or time_of_day=");
  if (change->name == "rate") {
    const std::int64_t millionths = words.millionths_of(change->value);
    return
        [id, millionths](ScenarioRun& run) { run.cluster().host(id).set_clock_rate(millionths); };
  }
  if (change->name == "time_of_day") {
    const Duration by = read_shift(words, change->value);
    return [id, by](ScenarioRun& run) { run.cluster().host(id).set_wall_time(by); };
  }
  if (change->name != "jump") words.fail("a clock can have rate=, jump= or time_of_day=");
  const Duration ahead = words.duration_of(change->value);
  return [id, ahead](ScenarioRun& run) { run.cluster().host(id).jump_clock(ahead); };
}

// ---- Disks ----

std::optional<FileAction> read_action(Words& words) {
  const std::string_view name = words.next("what the disk does");
  if (name == "any") return std::nullopt;
  for (std::size_t action = 0; action <= static_cast<std::size_t>(FileAction::lock); ++action) {
    std::string known(to_string(static_cast<FileAction>(action)));
    std::ranges::replace(known, ' ', '_');
    if (known == name) return static_cast<FileAction>(action);
  }
  words.fail("a disk operation is any, open, read, write, datasync, rename, ..., not `" +
             std::string(name) + "`");
}

DiskFault read_disk_fault(Words& words) {
  DiskFault fault;
  fault.action = read_action(words);
  fault.only_new_sectors = fault.action == FileAction::datasync && words.take("new");
  while (const std::optional<Comparison> given = words.comparison()) {
    if (given->name == "nth") {
      fault.nth = words.number_of(given->value);
      if (fault.nth == 0) words.fail("nth= must be at least 1");
    } else if (given->name == "error" && (given->value == "EIO" || given->value == "ENOSPC")) {
      fault.error = given->value == "EIO" ? EIO : ENOSPC;
    } else {
      words.fail("a fault can have nth= and error=EIO or error=ENOSPC");
    }
  }
  return fault;
}

template <class Act>
Action on_disk(ServerId id, Act act) {
  return [id, act](ScenarioRun& run) { act(run.cluster().disk(id)); };
}

template <void (RaftCluster::*act)(ServerId)>
Action on_directory(ServerId id) {
  return [id](ScenarioRun& run) {
    demand(!run.cluster().host(id).running(), run.cluster().name(id) + " still runs");
    (run.cluster().*act)(id);
  };
}

// The peers must know the latest start, or none of them could tell that the copy is old.
Action restore_directory(ServerId id) {
  return [id](ScenarioRun& run) {
    RaftCluster& cluster = run.cluster();
    demand(!cluster.host(id).running(), cluster.name(id) + " still runs");
    demand(cluster.has_copy(id), "there is no copy of the directory of " + cluster.name(id));
    demand(cluster.is_known_by_all(id),
           "some of the others do not know the latest start of " + cluster.name(id));
    cluster.restore_directory(id);
  };
}

Action put_back_directory(ServerId id) {
  return [id](ScenarioRun& run) {
    RaftCluster& cluster = run.cluster();
    demand(!cluster.host(id).running(), cluster.name(id) + " still runs");
    demand(cluster.runs_on_copy(id), cluster.name(id) + " has its latest directory");
    cluster.put_back_directory(id);
  };
}

Action flip_bit(ServerId id, const std::string& file, std::uint64_t byte, unsigned bit) {
  return [id, file, byte, bit](ScenarioRun& run) {
    const std::optional<std::string> found = run.cluster().disk(id).read_file(file);
    demand(found && found->size() > byte, file + " has no such byte");
    run.cluster().disk(id).flip_bit(file, byte, bit);
  };
}

Action zero_log(ServerId id, std::uint64_t from) {
  return [id, from](ScenarioRun& run) {
    const std::string file = "/data/log/" + segment_name(1);
    std::optional<std::string> bytes = run.cluster().disk(id).read_file(file);
    demand(bytes && bytes->size() > from, file + " has no such byte");
    bytes->replace(from, bytes->npos, bytes->size() - from, '\0');
    run.cluster().disk(id).write_file(file, *bytes);
  };
}

Action parse_disk(Words& words) {
  const ServerId id = words.server();
  if (words.take("fail")) {
    const DiskFault fault = read_disk_fault(words);
    return on_disk(id, [fault](Disk& disk) { disk.fail(fault); });
  }
  if (words.take("slow")) {
    const Duration extra = words.duration();
    return on_disk(id, [extra](Disk& disk) { disk.slow_down(extra); });
  }
  if (words.take("flip")) {
    const bool is_snapshot = words.take("snapshot");
    const std::string file =
        !is_snapshot && words.take("log") ? "/data/log/" + segment_name(1) : "/data/hard_state";
    const std::uint64_t byte = words.count();
    std::uint64_t bit = 0;
    if (const std::optional<Comparison> given = words.comparison()) {
      bit = words.number_of(given->value);
      if (given->name != "bit" || bit > 7) words.fail("the bit must be bit=0 to bit=7");
    }
    if (!is_snapshot) return flip_bit(id, file, byte, static_cast<unsigned>(bit));
    return [id, byte, bit](ScenarioRun& run) {
      const std::string newest = run.cluster().newest_snapshot(id);
      demand(!newest.empty(), run.cluster().name(id) + " has no snapshot");
      flip_bit(id, newest, byte, static_cast<unsigned>(bit))(run);
    };
  }
  if (words.take("zero")) {
    if (!words.take("log")) words.fail("write `disk A zero log BYTE`");
    return zero_log(id, words.count());
  }
  if (words.take("lost")) return on_directory<&RaftCluster::lose_directory>(id);
  if (words.take("copied")) return [id](ScenarioRun& run) { run.cluster().copy_directory(id); };
  if (words.take("latest")) return put_back_directory(id);
  if (words.take("restored")) return restore_directory(id);
  if (words.take("hold")) return on_disk(id, [](Disk& disk) { disk.hold(); });
  if (words.take("release")) return on_disk(id, [](Disk& disk) { disk.release(); });
  if (words.take("full")) return on_disk(id, [](Disk& disk) { disk.set_capacity(0); });
  if (words.take("tight")) return [id](ScenarioRun& run) { run.cluster().tighten_disk(id); };
  if (words.take("heal")) return on_disk(id, [](Disk& disk) { disk.heal(); });
  words.fail("missing: what happens to the disk");
}

// Reads `A,B from C [snapshot] [moved]`.
Action parse_restore(Words& words) {
  const std::vector<ServerId> servers = words.servers();
  if (!words.take("from")) words.fail("write `restore A,B from C`");
  const ServerId from = words.server();
  const bool only_snapshot = words.take("snapshot");
  const bool has_moved = words.take("moved");
  return [=](ScenarioRun& run) {
    RaftCluster& cluster = run.cluster();
    for (const ServerId id : cluster.ids()) {
      const bool may_run = !has_moved && std::ranges::count(servers, id) == 0 &&
                           cluster.is_up(id) && !cluster.state(id).has_configuration();
      demand(may_run || !cluster.host(id).running(), cluster.name(id) + " still runs");
    }
    demand(cluster.has_copy(from), "there is no copy of the directory of " + cluster.name(from));
    if (has_moved) cluster.move_all();
    cluster.restore(servers, from, only_snapshot);
  };
}

constexpr std::array<Statement, 26> kFaultStatements = {{
    {"partition", "partition A | B,C", parse_partition},
    {"isolate", "isolate A,B", parse_isolate},
    {"cut", "cut A -> B,C   (one way) | cut A <-> B,C", parse_cut},
    {"mend", "mend A -> B   (undoes cut and reject)", parse_mend},
    {"reject", "reject A -> B   (B's firewall answers A with resets, until heal)", parse_reject},
    {"reset", "reset A -> B   (all connections between them, both ways)", parse_reset},
    {"forget",
     "forget A -> B   (a firewall drops the packets of their current connections, both ways)",
     parse_forget},
    {"lookups", "lookups A,B fail | hang | heal   (their name server)", parse_lookups},
    {"renumber", "renumber A   (its machine gets a new address, and its name follows)",
     parse_renumber},
    {"heal", "heal   (reconnects all links, and stops losing messages)", parse_heal},
    {"repair",
     "repair   (heals, repairs links, clocks, disks and apply, and resumes paused servers)",
     parse_repair},
    {"link",
     "link A,B,C [latency=1-5ms] [loss=0.1] [duplication=0.1] [mtu=1400] "
     "[bytes_per_second=2500000]",
     parse_link},
    {"strangers", "strangers on|off   (another cluster lists the address of our first server)",
     parse_strangers},
    {"crash",
     "crash [machine] A,B | crash [machine] A at operation N   (of its disk, from now on) | crash "
     "[machine] A at event NAME [operation N]   (or at the Nth operation after it)",
     parse_crash},
    {"spare", "spare A,B   (they no longer crash at an event or an operation)",
     parse_each<&RaftCluster::spare>},
    {"stop", "stop A,B   (SIGTERM: a leader hands over first)", parse_each<&RaftCluster::stop>},
    {"restart", "restart A,B", parse_restart},
    {"clone",
     "clone A,B [apart] [hidden]   (images of them are started on other machines; apart: with each "
     "other's addresses; hidden: none can reach its original)",
     parse_clone},
    {"clones", "clones restart   (those that have ended are started again)", parse_clones},
    {"join",
     "join A,B   (their next start on a new directory waits until they are added) | join A,B as "
     "voter|learner   (they ask for that by themselves)",
     parse_join},
    {"pause", "pause A,B", parse_each<&RaftCluster::pause>},
    {"resume", "resume A,B", parse_each<&RaftCluster::resume>},
    {"apply",
     "apply A,B slow 50ms | hold | heal   (each call of their state machine) | apply A wrong   "
     "(its store writes other values; needs `unchecked`)",
     parse_apply},
    {"clock", "clock A rate=1.5 | clock A jump=1s | clock A time_of_day=+5s|-5s", parse_clock},
    {"disk",
     "disk A fail datasync [new]|write|any|... [nth=N] [error=EIO|ENOSPC] | disk A slow 50ms | "
     "disk A hold | release | full | tight   (as small as the manual allows for the state) | "
     "heal | flip BYTE   (of hard_state) | flip log BYTE   (of its first segment) | "
     "flip snapshot BYTE   (of its newest one) | zero log BYTE   (and all after it) | "
     "disk A lost   (its next start finds an empty directory) | copied   (also while it runs) | "
     "restored   (from the copy) | latest   (undoes restored)",
     parse_disk},
    {"restore",
     "restore A,B from C [snapshot] [moved]   (all members are down; A and B begin a new cluster "
     "with the copy of C's directory, or only with its newest snapshot if it has one; moved: all "
     "servers get new addresses, but the restore is not told)",
     parse_restore},
}};

}  // namespace

std::span<const Statement> fault_statements() { return kFaultStatements; }

}  // namespace coracle::raft::sim
