// `replay`: applies the snapshot and the log of a directory in this process.
#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <cstdio>
#include <map>
#include <utility>

#include <coracle/raft/disk/release_0_0.h>
#include <coracle/raft/disk/skipped_commands.h>
#include <coracle/raft/disk/snapshot_file.h>
#include <coracle/raft/disk/snapshot_folder.h>
#include <coracle/raft/disk/stored_log.h>
#include <coracle/raft/durable_state_machine.h>
#include <coracle/raft/identity/cluster_version.h>
#include <coracle/raft/log/skipped_entry.h>
#include <coracle/raft/machine/applier.h>
#include <coracle/raft/service/commands/commands.h>
#include <coracle/raft/service/commands/entry_json.h>
#include <coracle/raft/service/server/call_guard.h>
#include <coracle/raft/service/typed/migration_commands.h>
#include <coracle/raft/service/typed/struct_machine.h>
#include <coracle/runtime/core/leaf.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/duration_text.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/file.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/wall_time.h>

namespace coracle::raft::service_detail {

using runtime_detail::ScopeGuard;
using runtime_detail::YieldPoint;

namespace {

struct ReplayFlags {
  std::string directory;
  std::optional<std::uint64_t> from;
  std::optional<std::uint64_t> until;
  std::vector<std::uint64_t> skipped;
  bool replies = false;
  bool state = false;
  std::optional<std::string> query;
  std::string request = "{}";
  bool changes = false;
  bool migrates = false;
};

// Prints each record of an image as a line, or else the value whose pieces they are.
class PrintedRecords final : public SnapshotSink {
 public:
  explicit PrintedRecords(bool are_pieces) : are_pieces_(are_pieces) {}

  Task<> write_block(std::span<const std::byte> block, bool is_last) override {
    while (!block.empty()) {
      const std::span<const std::byte> record = take_record(block);
      if (are_pieces_) {
        whole_ += std::get<0>(unpacked<std::tuple<std::string>>(record));
      } else {
        print(record);
      }
    }
    if (is_last && are_pieces_) print(std::as_bytes(std::span(whole_)));
    co_await YieldPoint();
  }

 private:
  static void print(std::span<const std::byte> value) {
    fmt::print("{}\n", json_of(value, TypeOf<Encoded>::kType.shape()));
  }

  const bool are_pieces_;
  std::string whole_;
};

// They are open, so a server that compacts its log does not take them away.
struct ReplayedFiles {
  StoredLog log;
  SnapshotFolder snapshots;
  std::map<LogIndex, SnapshotFileReader> readers{};
};

Task<ReplayedFiles> open_files(std::string directory) {
  StoredLog log = co_await StoredLog::open(directory);
  SnapshotFolder snapshots = co_await SnapshotFolder::open_to_copy(
      directory, log.scan().members().cluster, log.scan().terms());
  ReplayedFiles files{std::move(log), std::move(snapshots)};
  for (const Snapshot& snapshot : files.snapshots.kept()) {
    SnapshotFileReader reader = co_await files.snapshots.read(snapshot);
    files.readers.emplace(snapshot.header.position.index, std::move(reader));
  }
  co_return files;
}

// It stands between the Applier and the state machine, to see the commands of timers.
class Replay final : private StateMachine {
 public:
  Replay(const Definition& service, const ReplayFlags& flags, std::optional<ParsedCall> query,
         ReplayedFiles& files)
      : service_(service), flags_(flags), files_(files), query_(std::move(query)) {
    if (service.state != nullptr) static_cast<StructMachine&>(*machine_).report_to(call_);
  }

  Task<> carry_out();

 private:
  Task<std::vector<SharedBytes>> apply(std::span<const raft::Command> commands) override {
    std::vector<SharedBytes> results = co_await machine_->apply(commands);
    if (!line_ || results.empty()) co_return results;
    const raft::Command& command = commands.front();
    if (command.timer) line_->add_timer(*command.timer, command.data);
    line_->add_outcome(results.front(), *command.effects);
    co_return results;
  }
  Task<> restore(SnapshotReader& in) override { return machine_->restore(in); }

  // Awaits a call of the state machine, which a crash or hang will name.
  template <class Result>
  Task<Result> as(const char* function, Task<Result> task) {
    std::fflush(stdout);
    call_.begin(function);
    call_.narrow(applied_, applied_);
    const ScopeGuard at_end([this] { call_.end(); });
    co_return co_await std::move(task);
  }

  [[nodiscard]] Membership members_at(LogIndex index) const;
  Task<> begin(LogIndex last);
  Task<> warn_of_uncommitted(LogIndex last);
  Task<> apply_next(Entry entry, Release release);
  Task<> migrate();
  Task<> commit(LogIndex index);
  Task<std::string> answer();
  Task<> print_state();

  const Definition& service_;
  const ReplayFlags& flags_;
  ReplayedFiles& files_;
  StoredLog& log_ = files_.log;
  const Configurations configurations_ = log_.scan().configurations();
  const std::unique_ptr<StateMachine> machine_ = service_.make_machine("");
  Applier applier_{*this};
  MachineCall& call_ = *applier_.call();
  const CallGuard guard_{log_.server().server, call_};
  LogIndex applied_ = 0;
  std::vector<LogIndex> skipped_;
  std::optional<ParsedCall> query_;
  std::optional<SharedBytes> answer_;  // the latest, packed: JSON can hide a change
  std::optional<EntryJson> line_;      // of the entry that is being applied, if it may be printed
};

Membership Replay::members_at(LogIndex index) const {
  if (!configurations_.empty() || configurations_.is_restored()) return configurations_.at(index);
  return {.release = release_0_0::kRelease};
}

Task<> Replay::carry_out() {
  const LogIndex last = flags_.until.value_or(log_.scan().terms().last_index());
  co_await begin(last);
  while (applied_ < last) {
    Entry entry = co_await log_.read(applied_ + 1);
    co_await apply_next(std::move(entry), members_at(applied_).release);
  }
  if (flags_.migrates) co_await migrate();
  if (flags_.state) co_await print_state();
  if (!query_ || flags_.changes) co_return;
  const std::string json = co_await answer();
  fmt::print("{}\n", json);
}

// The entries that a restore adds at the end change no state.
Task<> Replay::warn_of_uncommitted(LogIndex last) {
  const LogIndex sure = std::max(log_.scan().committed(), applied_);
  for (LogIndex index = sure + 1; index <= last; ++index) {
    const Entry entry = co_await log_.read(index);
    if (entry.kind != EntryKind::restore && entry.kind != EntryKind::configuration)
      co_return fmt::print(stderr, "Entries after {} may never have been committed.\n", sure);
  }
}

Task<> Replay::begin(LogIndex last) {
  const SnapshotFolder& folder = files_.snapshots;
  const TermRuns& terms = log_.scan().terms();
  for (const std::string& damage : folder.repairs()) fmt::print(stderr, "Not used: {}\n", damage);
  if (log_.scan().tail().is_garbled || log_.scan().change() < log_.server().log.change)
    fmt::print(stderr, "The log is damaged after entry {}.\n", terms.last_index());
  const LogIndex earliest = folder.earliest_state(terms.beginning());
  skipped_ = co_await entries_to_skip(log_, folder, flags_.skipped, last);
  LogIndex start = check_cut(earliest, terms.last_index(), last, skipped_);
  start = std::clamp<LogIndex>(flags_.from.value_or(0), earliest + 1, start + 1) - 1;
  if (const auto objection = binary_of(service_).objection_to(members_at(last)))
    throw Error(ENOTSUP, "replay", flags_.directory + " (" + objection->advice + ")");
  if (auto* const durable = machine_->as_durable()) {
    const auto records = co_await as("load_progress", durable->load_progress());
    if (!records.empty())
      throw std::logic_error("without a directory, the state machine must get an empty database");
  }
  const std::optional<Snapshot> snapshot = folder.latest_up_to(start);
  applied_ = snapshot ? snapshot->header.position.index : 0;
  fmt::print(stderr, "Replays from {} up to entry {}.\n",
             snapshot ? fmt::format("the snapshot at entry {}", applied_) : "the beginning", last);
  co_await warn_of_uncommitted(last);
  for (const LogIndex entry : skipped_) {
    if (std::ranges::count(flags_.skipped, entry) == 0)
      fmt::print(stderr, "Entry {} is another attempt of a skipped command.\n", entry);
  }
  if (flags_.from && (*flags_.from <= earliest || *flags_.from > last + 1))
    fmt::print(stderr, "Entry {} is not among them.\n", *flags_.from);
  auto file = std::exchange(files_.readers, {}).extract(applied_);
  if (!snapshot) co_return;
  SnapshotReader in(file.mapped(), snapshot->header.release.behaviour);
  co_await as("restore", applier_.restore(in));
  co_await commit(0);
}

// Goes on as a leader would, once the upgrade to this binary is finalized.
Task<> Replay::migrate() {
  constexpr std::uint64_t kCallsBeforeReport = 100'000;  // its cursor may never advance
  const TermRuns& terms = log_.scan().terms();
  const MigrationStatus& status = call_.migration.value();
  const Release release{.behaviour = service_.version};
  MigrationCommands commands(service_);
  if (status.next == 0) fmt::print(stderr, "No migration is left to run.\n");
  while (const std::uint64_t version = status.next) {
    const TimePoint began = now();
    for (std::uint64_t report_at = kCallsBeforeReport; status.next == version;) {
      if (status.calls >= report_at) {
        fmt::print(stderr, "The migration to version {} has not finished after {} calls.\n",
                   version, status.calls);
        report_at = 2 * status.calls;
      }
      Entry part{.term = terms.last().term + 1,
                 .kind = EntryKind::command,
                 .log_time = wall_time_now().time_since_epoch().count(),
                 .data = commands.next(status)};
      co_await apply_next(std::move(part), release);
      if (!status.has_failed) continue;
      throw Error(ENOTRECOVERABLE, "migrate",
                  fmt::format("to version {} (call {} has thrown {})", version, status.calls + 1,
                              quote(status.failure)));
    }
    fmt::print(stderr, "The migration to version {} has finished in {}.\n", version,
               print_duration(std::chrono::ceil<std::chrono::milliseconds>(now() - began)));
  }
}

Task<> Replay::apply_next(Entry entry, Release release) {
  co_await YieldPoint();
  const LogIndex index = applied_ + 1;
  const bool is_shown = index >= flags_.from.value_or(0);
  if (is_shown && flags_.changes && !answer_) {
    const std::string json = co_await answer();
    fmt::print("{{\"index\":{},\"answer\":{}}}\n", applied_, json);
  }
  const bool is_tick = entry.kind == EntryKind::tick;
  if (std::ranges::binary_search(skipped_, index)) entry = as_skipped(index, entry);
  if (is_shown && (flags_.replies || flags_.changes)) line_.emplace(service_, index, entry);
  applied_ = index;
  const auto applied = co_await as("apply", applier_.apply(index, std::span(&entry, 1), release));
  if (is_tick && applied.front().is_skipped && applied.front().result.empty())
    fmt::print(stderr, "Skipping entry {} changes nothing: it fires no timer.\n", index);
  if (!applied.front().has_run) co_return;
  co_await commit(index);
  if (!line_) co_return;
  bool has_changed = false;
  if (flags_.changes) {
    const std::optional<SharedBytes> before = answer_;
    const std::string json = co_await answer();
    has_changed = answer_ != before;
    if (has_changed) line_->add("answer", json);
  }
  if (flags_.replies || has_changed) line_->print();
}

Task<> Replay::commit(LogIndex index) {
  const ApplyProgress progress{.index = index};
  if (auto* const durable = machine_->as_durable())
    co_await as("commit", durable->commit(progress));
}

Task<std::string> Replay::answer() {
  const Method& method = *query_->method;
  const Object request = object_in(query_->request, method.request);
  try {
    const SharedBytes reply = co_await as(
        "query", service_.answer(method, *machine_, request.get(), Caller::service(), &call_));
    answer_ = reply;
    co_return json_of(reply, method.reply.shape());
  } catch (const Refused& refused) {
    answer_ = SharedBytes(json_of(refused));
    co_return json_of(refused);
  }
}

Task<> Replay::print_state() {
  if (service_.has_struct()) {
    const SharedBytes packed = Value(*service_.state, struct_in(*machine_)).packed();
    co_return fmt::print("{}\n", json_of(packed, service_.state->shape()));
  }
  const std::unique_ptr<StateImage> image = co_await as("image", machine_->image());
  if (image == nullptr) throw Error(ENOTSUP, "print", "the state (it has no image(): use --query)");
  PrintedRecords records(/*are_pieces=*/service_.state != nullptr);
  SnapshotWriter out(records, members_at(applied_).release.behaviour);
  co_await image->write(out);
  co_await out.finish();
}

Task<> replay_directory(const Definition& service, const ReplayFlags& flags) {
  if (flags.changes && !flags.query) throw FlagError("--changes", "it needs --query");
  if (flags.request != "{}" && !flags.query) throw FlagError("--request", "it needs --query");
  if (flags.migrates && service.migrations_in == nullptr)
    throw FlagError("--migrate", "this service has no migrations");
  co_await demand_data_directory(flags.directory);
  std::optional<ParsedCall> query;
  if (flags.query) query = parse_call(service, *flags.query, flags.request, "--query", "--request");
  if (query && query->method->kind != Method::Kind::query)
    throw FlagError("--query", *flags.query + " is a command");
  const auto open = [&] { return open_files(flags.directory); };
  ReplayedFiles files = co_await read_beside_server(flags.directory, open);
  Replay replay(service, flags, std::move(query), files);
  co_await replay.carry_out();
}

}  // namespace

void add_replay(Flags& program, const Definition& service) {
  Flags command =
      program.add_command("replay", "Applies a server's log in this process (read-only)");
  const auto flags = std::make_shared<ReplayFlags>();
  command
      .add("directory", flags->directory,
           "The server's data directory. A backup must be restored first")
      .required();
  command.add("--from", flags->from,
              "The first entry to print. It starts at the latest snapshot before that entry, "
              "instead of the oldest");
  command.add("--until", flags->until, "The last entry to apply");
  command
      .add("--skip", flags->skipped, "Leaves out the commands of these entries, as `restore` would")
      .one_word();
  command.add("--replies", flags->replies,
              "Prints each command that is applied, with its reply, events and timers");
  command.add("--migrate", flags->migrates,
              "Then runs the migrations that this binary has for the state, as a rehearsal");
  command.add("--state", flags->state, "Prints the state in the end");
  command.add("--query", flags->query, "Prints the answer to the query with this name in the end");
  command.add("--request", flags->request, "The fields of that query, as JSON");
  command.add("--changes", flags->changes,
              "Asks that query after each command, and prints the commands that change its answer");
  command.explain(
      "Each line of the output is JSON. It opens no socket, and a state machine with a database\n"
      "gets an empty one. docs/operate/bugs.md has examples.");
  command.on_chosen([flags, &service] {
    run_command(replay_directory(service, *flags));
    return 0;
  });
}

}  // namespace coracle::raft::service_detail
