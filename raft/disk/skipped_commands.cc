#include <coracle/raft/disk/skipped_commands.h>

#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <cerrno>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>

#include <coracle/raft/disk/release_0_0.h>
#include <coracle/raft/log/skipped_entry.h>
#include <coracle/raft/machine/applier.h>
#include <coracle/runtime/core/leaf.h>
#include <coracle/runtime/error.h>

namespace coracle::raft {
namespace {

// What all attempts of a command share: session and sequence number, or fingerprint and key.
using CommandName = std::tuple<EntryKind, std::uint64_t, std::uint64_t, std::string>;

std::optional<CommandName> name_of_command(const Entry& entry) {
  if (entry.kind == EntryKind::session_command) {
    const std::optional<SessionCommand> once = decode_command(entry.data);
    if (once) return CommandName(entry.kind, once->session, once->sequence, "");
  } else if (entry.kind == EntryKind::keyed_command) {
    const std::optional<KeyedCommand> keyed = decode_keyed(entry.data);
    if (keyed) return CommandName(entry.kind, keyed->fingerprint, 0, keyed->key);
  }
  return std::nullopt;
}

struct AttemptsOfCommand {
  std::vector<LogIndex> entries;
  bool is_applied = false;  // by one of them
  bool is_known = false;    // to its key: by one of them, or before the snapshot
};
using CommandsByName = std::map<CommandName, std::vector<AttemptsOfCommand>>;

// Which attempt is applied depends on sessions and keys, but not on the service, whose commands may
// crash.
class IdleMachine final : public StateMachine {
 public:
  Task<std::vector<SharedBytes>> apply(std::span<const Command> commands) override {
    co_return std::vector<SharedBytes>(commands.size());
  }
};

bool is_answered_from_key(const Applied& applied) {
  if (applied.has_run || applied.result.empty()) return false;
  const auto verdict = static_cast<KeyVerdict>(applied.result.view().front());
  return verdict == KeyVerdict::applied || verdict == KeyVerdict::dropped;
}

// A key that was known, and gives no answer any more, has expired.
void add_attempt(std::vector<AttemptsOfCommand>& commands, LogIndex index, EntryKind kind,
                 const Applied& applied) {
  const bool is_keyed = kind == EntryKind::keyed_command;
  const bool is_answered = is_keyed && is_answered_from_key(applied);
  if (commands.empty() || (commands.back().is_known && !is_answered)) commands.emplace_back();
  AttemptsOfCommand& command = commands.back();
  command.entries.push_back(index);
  command.is_applied = command.is_applied || applied.has_run;
  command.is_known = is_answered || (is_keyed && applied.has_run);
}

Task<Entry> read_as_proposed(StoredLog& log, LogIndex index) {
  const Entry entry = co_await log.read(index);
  co_return original_of(entry).value_or(entry);
}

Task<> find_attempts(StoredLog& log, const SnapshotFolder& snapshots, LogIndex earliest,
                     LogIndex until, CommandsByName& commands) {
  IdleMachine machine;
  Applier applier(machine);
  if (const std::optional<Snapshot> oldest = snapshots.latest_up_to(earliest)) {
    SnapshotFileReader file = co_await snapshots.read(*oldest);
    SnapshotReader in(file, oldest->header.release.behaviour);
    co_await applier.restore_own(in);
  }
  const Configurations versions = log.scan().configurations();
  const bool has_versions = !versions.empty() || versions.is_restored();
  for (LogIndex index = earliest + 1; index <= until; ++index) {
    co_await runtime_detail::YieldPoint();
    const Entry entry = co_await read_as_proposed(log, index);
    const Release release = has_versions ? versions.at(index - 1).release : release_0_0::kRelease;
    const std::vector<Applied> applied =
        co_await applier.apply(index, std::span(&entry, 1), release);
    const std::optional<CommandName> name = name_of_command(entry);
    const auto wanted = name ? commands.find(*name) : commands.end();
    if (wanted != commands.end()) add_attempt(wanted->second, index, entry.kind, applied.front());
  }
}

[[noreturn]] void refuse_idle_entry(LogIndex index, LogIndex earliest) {
  const std::string before =
      earliest == 0 ? "" : fmt::format(", or before the snapshot at entry {}", earliest);
  throw Error(
      EINVAL, "skip",
      fmt::format("entry {} (it has changed nothing: its command was never applied{}; `replay "
                  "--replies` shows the entries that are applied)",
                  index, before));
}

}  // namespace

Task<std::vector<LogIndex>> entries_to_skip(StoredLog& log, const SnapshotFolder& snapshots,
                                            std::span<const LogIndex> named, LogIndex until) {
  const TermRuns& terms = log.scan().terms();
  const LogIndex earliest = snapshots.earliest_state(terms.beginning());
  static_cast<void>(check_cut(earliest, terms.last_index(), until, named));
  CommandsByName commands;
  for (const LogIndex index : named) {
    const Entry entry = co_await read_as_proposed(log, index);
    static_cast<void>(as_skipped(index, entry));
    if (const std::optional<CommandName> name = name_of_command(entry)) commands[*name] = {};
  }
  if (!commands.empty()) co_await find_attempts(log, snapshots, earliest, until, commands);
  std::set<LogIndex> all(named.begin(), named.end());
  for (const auto& [name, with_name] : commands) {
    for (const AttemptsOfCommand& command : with_name) {
      const auto chosen = std::ranges::find_first_of(command.entries, named);
      if (chosen == command.entries.end()) continue;
      if (!command.is_applied) refuse_idle_entry(*chosen, earliest);
      all.insert(command.entries.begin(), command.entries.end());
    }
  }
  co_return std::vector<LogIndex>(all.begin(), all.end());
}

}  // namespace coracle::raft
