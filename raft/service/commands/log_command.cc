#include <spdlog/fmt/fmt.h>

#include <cerrno>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include <coracle/raft/disk/hard_state.h>
#include <coracle/raft/disk/log_scan.h>
#include <coracle/raft/disk/segment_files.h>
#include <coracle/raft/disk/snapshot_file.h>
#include <coracle/raft/membership.h>
#include <coracle/raft/service/commands/commands.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/file.h>

namespace coracle::service_detail {
namespace {

using raft::LogRecord;
using raft::RecordKind;

struct LogFlags {
  std::string directory;
  bool records = false;
};

std::string describe(const LogRecord& record) {
  const auto& [term, index] = record.position;
  if (record.kind == RecordKind::truncation) {
    return fmt::format("truncation keeps=..{} term={}", index, term);
  }
  if (record.kind != RecordKind::entry) {
    const raft::Membership members =
        raft::decode_membership(record.data).value_or(raft::Membership());
    std::string text = fmt::format(
        "{} cluster={}", record.kind == RecordKind::beginning ? "beginning" : "installation",
        members.cluster);
    if (index > 0) text += fmt::format(" after={} term={}", index, term);
    for (const raft::Member& member : members.members) {
      text += fmt::format(" member={} directory={} address={}", member.id, member.directory,
                          member.address);
    }
    return text;
  }
  return fmt::format("entry index={} term={} kind={} bytes={}", index, term,
                     raft::to_string(record.entry_kind), record.data.size());
}

// Shows one segment by itself.
void show_segment(const std::string& name, std::span<const std::byte> file, bool records) {
  std::string why;
  const auto header = raft::read_segment_header(file, why);
  if (!header) return;  // the scan of all segments reports what is wrong
  std::size_t entries = 0;
  std::size_t truncations = 0;
  const auto tail = raft::scan_segment(file, *header, [&](const LogRecord& record, std::size_t at) {
    if (record.kind == RecordKind::entry) ++entries;
    if (record.kind == RecordKind::truncation) ++truncations;
    if (records) fmt::print("  byte={} change={} {}\n", at, record.change, describe(record));
  });
  fmt::print("{} bytes={} used={} entries={} truncations={}\n", name, header->size, tail.end,
             entries, truncations);
}

// Reads a segment that its server may be writing to. Such a read can mix old and new data, and look
// torn or damaged. So this reads again until the segment is whole, or has stopped changing.
Task<std::string> read_segment(std::string path) {
  std::string before;
  for (int again = 0; again < 100; ++again) {
    std::string content = co_await read_file(path, kAnySize);
    const auto file = std::as_bytes(std::span(content));
    std::string why;
    const auto header = raft::read_segment_header(file, why);
    const bool is_whole = header && !raft::scan_segment(file, *header, {}).torn();
    if (is_whole || content == before) co_return content;
    before = std::move(content);
  }
  co_return before;
}

[[noreturn]] void refuse(const std::string& path, const std::string& why) {
  throw Error(EBADMSG, "read", path + " (" + why + ")");
}

Task<raft::ReadHardState> read_hard_state_in(std::string directory, raft::ServerId owner) {
  const std::string content = co_await read_file(directory + "/hard_state");
  const auto file = std::as_bytes(std::span(content));
  raft::ReadHardState found = raft::read_hard_state(file, owner);
  if (!found.refusal.empty()) refuse(directory, found.refusal);
  co_return found;
}

void show_end(const raft::HardStateRecord& server, const raft::LogScan& scan) {
  fmt::print("hard_state term={} vote={} start={} change={}\n", server.hard_state.term,
             server.hard_state.vote, server.incarnation.start, server.change);
  const raft::Membership& members = scan.members();
  const raft::TermRuns& log = scan.terms();
  fmt::print("cluster={} server={} entries={}..{} last_term={} change={}\n",
             members.empty() ? "none" : std::to_string(members.cluster), server.server,
             log.beginning().index + 1, log.last_index(), log.last().term, scan.change());
}

Task<> show_snapshots(std::string folder) {
  const bool exists = co_await file_exists(folder);
  if (!exists) co_return;
  const std::vector<std::string> names = co_await list_directory(folder);
  for (const std::string& name : names) {
    const std::string damage = co_await raft::find_damage(folder + "/" + name);
    if (damage.empty()) fmt::print("{} is complete\n", name);
    if (!damage.empty()) fmt::print("{} is damaged, or being written: {}\n", name, damage);
  }
}

// The server may be running. So hard_state is read twice: the log must contain what hard_state knew
// about it before, and what the log knows about hard_state must be in hard_state afterwards.
Task<> show_log(const LogFlags& flags) {
  const raft::SegmentFiles files(flags.directory + "/log");
  const std::string& directory = files.directory();
  const raft::ServerId owner = co_await files.owner();
  const raft::SegmentNames names = co_await files.list();
  const raft::ReadHardState before = co_await read_hard_state_in(flags.directory, owner);
  raft::LogScan scan(before.record);
  for (const std::string& name : names.segments) {
    const std::string content = co_await read_segment(directory + "/" + name);
    const auto file = std::as_bytes(std::span(content));
    show_segment(name, file, flags.records);
    if (!scan.add(name, file)) refuse(directory, scan.refusal());
  }
  raft::ReadHardState after = co_await read_hard_state_in(flags.directory, owner);
  after.record.log = before.record.log;
  if (!scan.finish(after.record)) refuse(directory, scan.refusal());
  for (const std::string& damage : scan.repairs()) fmt::print("torn: {}\n", damage);
  show_end(after.record, scan);
  co_await show_snapshots(flags.directory + "/snapshots");
}

}  // namespace

void add_log(Flags& program) {
  Flags command = program.add_command("log", "Prints and checks a server's log (read-only)");
  const auto flags = std::make_shared<LogFlags>();
  command.add("directory", flags->directory, "The server's data directory").required();
  command.add("--records", flags->records, "Prints each record");
  run_when_chosen(command, flags, show_log);
}

}  // namespace coracle::service_detail
