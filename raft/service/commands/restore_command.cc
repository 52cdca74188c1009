// `coracle restore`: makes the data directory with which a new cluster begins.
#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <coracle/raft/advice/program_name.h>
#include <coracle/raft/disk/snapshot_file.h>
#include <coracle/raft/durable_state_machine.h>
#include <coracle/raft/identity/cluster_version.h>
#include <coracle/raft/machine/applier.h>
#include <coracle/raft/restore.h>
#include <coracle/raft/service/commands/commands.h>
#include <coracle/raft/service/flags/members_flag.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/file.h>
#include <coracle/runtime/files/named_stream.h>
#include <coracle/runtime/wall_time.h>

namespace coracle::raft::service_detail {
namespace {

constexpr Duration kClockSkewMax = std::chrono::minutes(1);

struct RestoreFlags {
  std::string directory;
  std::string from;
  std::uint64_t id = 0;
  std::string members;
  std::uint64_t token_margin = 0;
  std::vector<std::uint64_t> skipped;
  std::optional<std::uint64_t> until;
};

// Returns    "2026-12-22T03:12:45Z".
std::string print_seconds(std::int64_t log_time) {
  const auto time =
      std::chrono::duration_cast<WallTime::duration>(std::chrono::nanoseconds(log_time));
  return print_wall_time(WallTime(time)).substr(0, 19) + "Z";
}

void print_what_is_lost(const RestoreFlags& flags, const Restored& made) {
  fmt::print("The source reaches from entry {} to {}.\n", made.source_first, made.source_last);
  for (const LogIndex entry : flags.skipped)
    fmt::print("The command of entry {} is lost: it is skipped, and counts as refused.\n", entry);
  for (const LogIndex entry : made.skipped) {
    if (std::ranges::count(flags.skipped, entry) == 0)
      fmt::print("Entry {} is another attempt of a skipped command, so it is skipped, too.\n",
                 entry);
  }
  if (!made.skipped.empty()) {
    fmt::print(
        "If no server had got past entry {}, skipping loses no acknowledged write. Otherwise, "
        "later commands may now have other results than their clients were told.\n",
        made.skipped.front());
  }
  if (made.last.index + 1 == made.source_last) {
    fmt::print("Entry {} is lost, even if it was acknowledged.\n", made.source_last);
  } else if (made.last.index < made.source_last) {
    fmt::print("Entries {} to {} are lost, even if they were acknowledged.\n", made.last.index + 1,
               made.source_last);
  }
}

void print_old_learners(const Restored& made) {
  for (const auto& [id, address] : made.old_learners) {
    if (made.members.contains(id)) {
      fmt::print("Server {} was a learner, and is a voter of the new cluster.\n", id);
    } else {
      fmt::print(
          "Server {0} was a learner, and is left out. Once the cluster works, start it with --join "
          "and an empty directory, and run `{1} add {0} {2} --learner`.\n",
          id, program_name(), address);
    }
  }
}

void print_what_was_made(const RestoreFlags& flags, const Restored& made) {
  std::vector<std::uint64_t> all;
  std::vector<std::uint64_t> others;
  for (const auto& [id, address] : made.members) {
    all.push_back(id);
    if (id != made.self) others.push_back(id);
  }
  fmt::print("{}: server {} of {}, with all entries up to {}\n", flags.directory, made.self,
             print_ids(all), made.last.index);
  if (made.log_time > 0) fmt::print("The last entry is from {}.\n", print_seconds(made.log_time));
  if (std::chrono::nanoseconds(made.log_time) >
      wall_time_now().time_since_epoch() + kClockSkewMax) {
    fmt::print(
        "That is ahead of this machine's clock. If the clock is wrong, fencing tokens may repeat: "
        "set it, delete the new directory, and restore again.\n");
  }
  if (flags.until || !flags.skipped.empty()) print_what_is_lost(flags, made);
  if (made.last.index == made.committed + 1) {
    fmt::print(
        "Entry {} comes from the log of one server: it may never have been acknowledged to a "
        "client.\n",
        made.last.index);
  } else if (made.last.index > made.committed) {
    fmt::print(
        "Entries {} to {} come from the log of one server: the last of them may never have "
        "been acknowledged to a client.\n",
        made.committed + 1, made.last.index);
  }
  if (made.was_upgraded)
    fmt::print("The data has cluster version {} now.\n", made.configuration.release.number);
  print_old_learners(made);
  if (others.empty()) {
    return fmt::print(
        "Next: start server {}. It is the only member, so clients can write at once.\n", made.self);
  }
  fmt::print(
      "Next: start server {}, and look at its data. Then start {} {} with {} director{}. Clients "
      "can "
      "write once all are there.\n",
      made.self, others.size() == 1 ? "server" : "servers", print_ids(others),
      others.size() == 1 ? "an empty" : "empty", others.size() == 1 ? "y" : "ies");
}

// A backup is a file.
Task<bool> is_servers_directory(std::string from) {
  const bool is_one = co_await file_exists(from + "/hard_state");
  if (is_one) co_return true;
  std::vector<std::string> names;
  try {
    names = co_await list_directory(from);
  } catch (const Error&) {  // it is a file, or missing: opening it will tell
    co_return false;
  }
  std::string advice;
  for (const std::string& name : names) {
    const std::string below = from + "/" + name;
    const bool is_found = co_await file_exists(below + "/hard_state");
    if (is_found) advice += (advice.empty() ? "; there is " : " and ") + below;
  }
  throw FlagError("--from", from + " is not the data directory of a server" + advice);
}

Task<Restored> restore_from(std::string source, NewServer server) {
  if (names_stream(source)) {
    PipeReader pipe = co_await open_input_stream(source);
    const ReadBackup read = [&](std::span<std::byte> buffer) -> Task<std::size_t> {
      co_return co_await pipe.read(buffer);
    };
    if (source == "-") source = "standard input";
    co_return co_await restore_stream(source, read, std::move(server));
  }
  const bool is_directory = co_await is_servers_directory(source);
  if (is_directory) co_return co_await restore_directory(source, std::move(server));
  co_return co_await restore_backup(source, std::move(server));
}

// Only the state knows whether it has finished the migrations that this binary has retired.
Task<> load_state(const Definition& service, std::string snapshot) {
  const std::unique_ptr<StateMachine> machine = service.make_machine("");
  if (auto* const durable = machine->as_durable())
    static_cast<void>(co_await durable->load_progress());
  SnapshotFileReader file = co_await SnapshotFileReader::open(snapshot);
  SnapshotReader in(file, file.header().release.behaviour);
  Applier applier(*machine);
  co_await applier.restore(in);
}

NewServer::Checks checks_of(const Definition& service) {
  NewServer::Checks checks;
  checks.objection = [binary = binary_of(service)](const Membership& old) {
    const std::optional<Objection> objection = binary.objection_to(old);
    return objection ? "this program cannot serve it: " + objection->advice : "";
  };
  if (service.retired > 1) checks.check_snapshot = std::bind_front(load_state, std::cref(service));
  return checks;
}

Task<> restore(const Definition& service, const RestoreFlags& flags) {
  Addresses members;
  if (!flags.members.empty()) {
    for (const auto& [id, address] : members_with(flags.id, flags.members)) {
      members[id] = address.to_string();
    }
  }
  NewServer server(flags.directory, flags.id, std::move(members));
  server.set_token_margin(flags.token_margin);
  for (const LogIndex entry : flags.skipped) server.skip(entry);
  if (flags.until) server.stop_at(*flags.until);
  if (!service.handles_any_data) server.set_checks(checks_of(service));
  const Restored made = co_await restore_from(flags.from, std::move(server));
  print_what_was_made(flags, made);
}

}  // namespace

void add_restore(Flags& program, const Definition& service) {
  Flags command = program.add_command(
      "restore", "Bootstraps a new cluster from a backup, or from the directory of an old server");
  const auto flags = std::make_shared<RestoreFlags>();
  command
      .add("directory", flags->directory, "Data directory to make; it must not exist, or be empty")
      .required()
      .path();
  command
      .add("--from", flags->from,
           named("What `coracle backup` wrote (a file, a pipe, or - for standard input), or the "
                 "data directory of a stopped server, which is only read"))
      .required();
  command.add("--id", flags->id,
              "Which server this is to be. Only needed for a backup: else it stays the same");
  command.add(
      "--members", flags->members,
      named("All servers of the new cluster, as for `coracle serve`, if they are not those of the "
            "old one"));
  command.add("--token-margin", flags->token_margin,
              "Raises the fencing tokens by at least this much. They always rise to the "
              "microseconds since 1970");
  command
      .add("--skip", flags->skipped,
           "Leaves out the commands of these entries and their retries, such as one that crashes "
           "every server (docs/operate/bugs.md)")
      .one_word();
  command
      .add("--until", flags->until,
           "Leaves out all entries after this one. Like --skip, it reaches back to the oldest "
           "snapshot in the directory. It also accepts a log whose end is damaged")
      .at_least(1);
  command.explain(
      "Run it on one machine, and start the other servers with empty directories: they get the\n"
      "data from this one. docs/operate/restore.md shows each step.\n"
      "Exit codes: 0 done; 1 not done, and there is no new directory; 78 the same, because the\n"
      "old directory is damaged.");
  command.on_chosen([flags, &service] {
    run_command(restore(service, *flags));
    return 0;
  });
}

}  // namespace coracle::raft::service_detail
