#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <cstdio>
#include <memory>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <type_traits>
#include <vector>

#include <coracle/raft/disk/snapshot_file.h>
#include <coracle/raft/disk/stored_log.h>
#include <coracle/raft/membership.h>
#include <coracle/raft/service/commands/commands.h>
#include <coracle/raft/service/commands/entry_json.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/file.h>

namespace coracle::raft::service_detail {

using runtime_detail::ScopeGuard;

namespace {

struct LogFlags {
  std::string directory;
  bool records = false;
  bool commands = false;
  std::optional<std::uint64_t> from;
  std::optional<std::uint64_t> until;
};

std::string describe(const LogRecord& record) {
  const auto& [term, index] = record.position;
  if (record.kind == RecordKind::truncation) {
    return fmt::format("truncation keeps=..{} term={}", index, term);
  }
  if (record.kind != RecordKind::entry) {
    const Membership members = decode_membership(record.data).value_or(Membership());
    std::string text = fmt::format(
        "{} cluster={}", record.kind == RecordKind::beginning ? "beginning" : "installation",
        members.cluster);
    if (index > 0) text += fmt::format(" after={} term={}", index, term);
    for (const Member& member : members.members) {
      text += fmt::format(" member={} directory={} address={}", member.id, member.directory,
                          member.address);
    }
    return text;
  }
  return fmt::format("entry index={} term={} kind={} bytes={}", index, term,
                     raft::to_string(record.entry_kind), record.data.size());
}

// Adds the lines about one segment to `text`.
void describe_segment(const std::string& name, std::span<const std::byte> file, bool records,
                      std::string& text) {
  std::string why;
  const auto header = read_segment_header(file, why);
  if (!header) return;  // the scan of all segments reports what is wrong
  std::size_t entries = 0;
  std::size_t truncations = 0;
  const auto tail = scan_segment(file, *header, [&](const LogRecord& record, std::size_t at) {
    if (record.kind == RecordKind::entry) ++entries;
    if (record.kind == RecordKind::truncation) ++truncations;
    if (records)
      text += fmt::format("  byte={} change={} {}\n", at, record.change, describe(record));
  });
  text += fmt::format("{} bytes={} used={} entries={} truncations={}\n", name, header->size,
                      tail.end, entries, truncations);
}

void show_end(const HardStateRecord& server, const LogScan& scan) {
  fmt::print("hard_state term={} vote={} start={} change={}\n", server.hard_state.term,
             server.hard_state.vote, server.incarnation.start, server.change);
  const Membership& members = scan.members();
  const TermRuns& log = scan.terms();
  fmt::print("cluster={} server={} entries={}..{} last_term={} change={}\n",
             members.empty() ? "none" : std::to_string(members.cluster), server.server,
             log.beginning().index + 1, log.last_index(), log.last().term, scan.change());
}

Task<> describe_snapshots(std::string folder, std::string& text) {
  const bool exists = co_await file_exists(folder);
  if (!exists) co_return;
  const std::vector<std::string> names = co_await list_directory(folder);
  for (const std::string& name : names) {
    const std::string damage = co_await find_damage(folder + "/" + name);
    if (damage.empty()) text += fmt::format("{} is complete\n", name);
    if (!damage.empty()) text += fmt::format("{} is damaged, or being written: {}\n", name, damage);
  }
}

// Prints the text of the last attempt to read the directory, even if that attempt has failed.
template <class Read>
std::invoke_result_t<Read, std::string&> show_last_attempt(std::string directory, Read read) {
  std::string text;
  const ScopeGuard at_end([&text] { std::fwrite(text.data(), 1, text.size(), stdout); });
  const auto attempt = [&] {
    text.clear();
    return read(text);
  };
  co_return co_await read_beside_server(directory, attempt);
}

Task<> show_log(const LogFlags& flags) {
  const auto segments = [&](std::string& text) -> Task<StoredLog> {
    const StoredLog::VisitSegment visit = [&](const std::string& name, auto file) {
      describe_segment(name, file, flags.records, text);
    };
    co_return co_await StoredLog::open(flags.directory, &visit);
  };
  const StoredLog log = co_await show_last_attempt(flags.directory, segments);
  const std::vector<std::string> torn = co_await log.torn_writes();
  for (const std::string& write : torn) fmt::print("torn: {}\n", write);
  if (!log.corrected().empty())
    fmt::print("flipped: a bit near the end of {}, which a start corrects\n", log.corrected());
  show_end(log.server(), log.scan());
  const auto snapshots = [&](std::string& text) {
    return describe_snapshots(flags.directory + "/snapshots", text);
  };
  co_await show_last_attempt(flags.directory, snapshots);
}

Task<> show_commands(const Definition& service, const LogFlags& flags) {
  const auto open = [&] { return StoredLog::open(flags.directory); };
  StoredLog log = co_await read_beside_server(flags.directory, open);
  const LogIndex first = log.scan().terms().beginning().index + 1;
  const LogIndex last = log.scan().terms().last_index();
  const LogIndex from = flags.from.value_or(first);
  const LogIndex until = flags.until.value_or(last);
  if (std::min(from, until) < first || std::max(from, until) > last)
    fmt::print(stderr, "The log has only the entries after {}, up to {}.\n", first - 1, last);
  for (LogIndex index = std::max(from, first); index <= std::min(until, last); ++index) {
    const Entry entry = co_await log.read(index);
    EntryJson line(service, index, entry);
    if (index > log.scan().committed()) line.add("may_be_uncommitted", "true");
    line.print();
  }
}

}  // namespace

Task<> demand_data_directory(std::string directory) {
  try {
    static_cast<void>(co_await list_directory(directory));
  } catch (const Error& error) {
    if (error.code() != std::errc::not_a_directory) throw;
    throw FlagError("directory", directory + " is a file. If it is a backup, restore it first");
  }
}

void add_log(Flags& program, const Definition& service) {
  Flags command = program.add_command("log", "Prints and checks a server's log (read-only)");
  const auto flags = std::make_shared<LogFlags>();
  command.add("directory", flags->directory, "The server's data directory").required();
  command.add("--records", flags->records, "Prints each record");
  command
      .add("--commands", flags->commands,
           "Prints only the entries, each as a line of JSON with its time and its command")
      .excludes("--records");
  command.add("--from", flags->from, "The same, from this entry on").excludes("--records");
  command.add("--until", flags->until, "The same, up to this entry").excludes("--records");
  command.on_chosen([flags, &service] {
    try {
      run_command(demand_data_directory(flags->directory));
    } catch (const FlagError& error) {
      throw std::runtime_error(error.what());  // scripts know the status 1 for that
    }
    const bool is_json = flags->commands || flags->from || flags->until;
    run_command(is_json ? show_commands(service, *flags) : show_log(*flags));
    return 0;
  });
}

}  // namespace coracle::raft::service_detail
