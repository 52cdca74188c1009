#include <coracle/raft/sim/disk_inspector.h>

#include <xxhash.h>

#include <algorithm>
#include <array>
#include <optional>
#include <span>
#include <string_view>
#include <utility>

#include <coracle/raft/disk/hard_state.h>
#include <coracle/raft/disk/log_record.h>
#include <coracle/raft/disk/log_segment.h>
#include <coracle/raft/disk/snapshot_folder.h>
#include <coracle/raft/log/little_endian.h>
#include <coracle/raft/log/version_rules.h>

namespace coracle::raft::sim {
namespace {

using coracle::sim::DiskView;

std::string file_in(const std::string& directory) { return directory + "/hard_state"; }
std::string segment_in(const std::string& directory, std::uint64_t number) {
  return directory + "/log/" + segment_name(number);
}

std::span<const std::byte> bytes_of(const std::string& file) {
  return std::as_bytes(std::span(file.data(), file.size()));
}
std::string_view text_of(const std::vector<std::byte>& bytes) {
  return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}

}  // namespace

DiskInspector::DiskInspector(const coracle::sim::Disk& disk, std::string directory, ServerId self)
    : disk_(disk), directory_(std::move(directory)), self_(self) {}

void DiskInspector::move_to(std::string directory) {
  directory_ = std::move(directory);
  was_lost_ = true;
  read_again();
}

std::optional<HardStateRecord> DiskInspector::read_record() const {
  const std::optional<std::string> file = disk_.read_file(file_in(directory_), DiskView::durable);
  if (!file) return std::nullopt;
  ReadHardState found = read_hard_state(bytes_of(*file), self_);
  if (!found.refusal.empty()) return std::nullopt;
  return std::move(found.record);
}

HardState DiskInspector::read() const {
  return read_record().value_or(HardStateRecord()).hard_state;
}

std::vector<KnownStart> DiskInspector::known_starts() const {
  return read_record().value_or(HardStateRecord()).starts.known;
}

const TermRuns& DiskInspector::log() const {
  if (version_ == disk_.version()) return terms_;
  version_ = disk_.version();
  while (const std::optional<std::uint64_t> next = read_segment()) {
    segment_ = *next;
    offset_ = 0;
  }
  return terms_;
}

bool DiskInspector::has_held(LogPosition position) const {
  if (holds(log(), position)) return true;
  return std::ranges::any_of(deleted_, [&](const Deleted& piece) {
    return piece.term == position.term && piece.first <= position.index &&
           position.index <= piece.last;
  });
}

bool holds(const TermRuns& log, LogPosition position) {
  if (position.index < log.beginning().index) return true;
  return position.index <= log.last_index() && log.at(position.index) == position.term;
}

bool DiskInspector::has_snapshot(LogIndex first, LogIndex last) const {
  for (LogIndex index = first; index <= last; ++index) {
    const std::string file = directory_ + "/snapshots/" + snapshot_name(index);
    if (disk_.read_file(file, DiskView::durable)) return true;
  }
  return false;
}

// Deleted files count as gone, although a loss of power may bring them back.
bool DiskInspector::can_restore() const {
  const LogIndex begin = log().beginning().index;
  if (begin == 0) return true;
  const std::string first = snapshot_name(begin);
  const std::string last = snapshot_name(log().last_index());
  return std::ranges::any_of(disk_.list(directory_ + "/snapshots"), [&](const std::string& name) {
    return name.size() == first.size() && name >= first && name <= last;
  });
}

// Term by term, from the end.
void DiskInspector::delete_after(LogIndex last) const {
  for (LogIndex end = terms_.last_index(); end > last;) {
    const Term term = terms_.at(end);
    const LogIndex first = std::max(last + 1, terms_.first_of_term(term));
    deleted_.push_back({.first = first, .last = end, .term = term});
    end = first - 1;
  }
  terms_.truncate_after(last);
}

// The first segments may be gone. Then the log is known from the first entry that was found on.
void DiskInspector::take(const LogRecord& record) const {
  const LogPosition position = record.position;
  const bool is_known =
      position.index >= terms_.beginning().index && position.index <= terms_.last_index();
  switch (record.kind) {
    case RecordKind::entry:
      if (position.index != terms_.last_index() + 1) {
        terms_ = TermRuns({.term = 0, .index = position.index - 1});
      }
      terms_.append(position.term);
      break;
    case RecordKind::truncation:
      is_known ? delete_after(position.index) : void(terms_ = TermRuns(position));
      break;
    case RecordKind::beginning:
      if (is_known) terms_.begin_at(position);
      if (position.index > terms_.last_index()) terms_ = TermRuns(position);
      break;
    case RecordKind::installation:
      if (is_known) delete_after(position.index);
      terms_ = TermRuns(position);
      break;
  }
}

void DiskInspector::read_again() const {
  version_.reset();
  terms_ = {};
  deleted_.clear();
  segment_ = 0;
  offset_ = 0;
}

namespace {

// Returns    the seed of the records of a segment that has been begun.
std::optional<std::uint64_t> seed_of(const coracle::sim::Disk& disk, const std::string& path) {
  const std::optional<std::string> file = disk.read_file(path, DiskView::durable);
  std::string why;
  const auto header = file ? read_segment_header(bytes_of(*file), why) : std::nullopt;
  return header ? std::optional(header->seed()) : std::nullopt;
}

// Returns    the rest of a segment, but not much of the zeros after its records.
std::optional<std::string> rest_of(const coracle::sim::Disk& disk, const std::string& path,
                                   std::size_t offset, std::uint64_t seed) {
  for (std::size_t bytes = 1024;; bytes *= 4) {
    std::optional<std::string> rest = disk.read_file(path, DiskView::durable, offset, bytes);
    if (!rest || rest->size() < bytes) return rest;
    std::size_t end = 0;
    while (const auto record = read_record(bytes_of(*rest).subspan(end), seed))
      end += record_bytes(record->data.size());
    if (rest->find_first_not_of('\0', end) >= end + kRecordHeaderBytes &&
        end + kRecordHeaderBytes <= bytes)
      return rest;
  }
}

}  // namespace

// Returns    the next segment after those that were deleted.
std::optional<std::uint64_t> DiskInspector::first_segment_after(std::uint64_t number) const {
  for (const std::string& name : disk_.list(directory_ + "/log")) {  // by name, so by number
    const std::optional<std::uint64_t> found = segment_number(name);
    if (found && *found > number) return found;
  }
  return std::nullopt;
}

// Returns    the segment in which the log continues. A segment without a record may be left from an
//            earlier incarnation, or too small for the next batch; then the log continues in the
//            current segment, or in a later one.
std::optional<std::uint64_t> DiskInspector::read_segment() const {
  const std::string path = segment_in(directory_, segment_);
  if (offset_ <= kSegmentHeaderBytes) {  // a segment without a record may be replaced
    const std::optional<std::uint64_t> seed = seed_of(disk_, path);
    if (!seed) return first_segment_after(segment_);
    seed_ = *seed;
    offset_ = kSegmentHeaderBytes;
  }
  const std::optional<std::string> rest = rest_of(disk_, path, offset_, seed_);
  if (!rest) return first_segment_after(segment_);
  const std::size_t begin = offset_;
  while (const auto record = raft::read_record(bytes_of(*rest).subspan(offset_ - begin), seed_)) {
    take(*record);
    offset_ += record_bytes(record->data.size());
  }
  for (std::uint64_t number = segment_ + 1;; ++number) {
    const std::string next = segment_in(directory_, number);
    const std::optional<std::string> head =
        disk_.read_file(next, DiskView::durable, kSegmentHeaderBytes, kRecordHeaderBytes);
    if (!head) return std::nullopt;
    if (head->find_first_not_of('\0') == std::string::npos) continue;
    std::optional<std::uint64_t> seed;
    for (std::uint64_t each = segment_ + 1; each <= number; ++each) {  // a start needs all headers
      seed = seed_of(disk_, segment_in(directory_, each));
      if (!seed) return std::nullopt;
    }
    if (raft::read_record(bytes_of(*rest_of(disk_, next, kSegmentHeaderBytes, *seed)), *seed))
      return number;
  }
}

namespace {

// Returns    hard_state as the first release wrote it (disk/hard_state.h).
std::vector<std::byte> first_release_file(const HardStateRecord& record, ClusterId cluster) {
  constexpr std::uint64_t kMagic = 0x56454C4341524F43U;  // "CORACLEV"
  constexpr std::uint64_t kFormat = 2;
  constexpr std::size_t kChecksum = kSlotBytes - 8;
  const std::array<std::uint64_t, 12> words{kMagic,
                                            kFormat,
                                            cluster,
                                            record.server,
                                            record.incarnation.directory,
                                            record.incarnation.start,
                                            record.change,
                                            record.saved,
                                            record.hard_state.term,
                                            record.hard_state.vote,
                                            record.log.made ? 1U : 0U,
                                            record.log.change};
  std::vector<std::byte> file(kHardStateFileBytes);
  for (std::size_t slot = 0; slot < kSlots; ++slot) {
    const std::span<std::byte> bytes = std::span(file).subspan(slot * kSlotBytes, kSlotBytes);
    for (std::size_t i = 0; i < words.size(); ++i) put_little_endian(bytes, 8 * i, words[i]);
    put_little_endian(bytes, kChecksum, std::uint64_t{XXH3_64bits(bytes.data(), kChecksum)});
  }
  return file;
}

}  // namespace

void write_directory(coracle::sim::Disk& disk, const std::string& directory,
                     const Membership& members, ServerId self, const HardState& hard_state,
                     const std::vector<Term>& log) {
  HardStateRecord server{.server = self, .hard_state = hard_state, .change = 1};
  for (const Member& member : members.members) {
    if (member.id == self) {
      server.incarnation = {.directory = member.directory, .start = 1};
      server.starts.draws = {member.directory};
    } else {
      server.starts.known.push_back({.server = member.id, .start = 1, .drawn = member.directory});
    }
  }
  const bool is_first_release = members.release.number == 0;
  const SegmentHeader header{
      .server = self,
      .directory = server.incarnation.directory,
      .number = 1,
      .size = kSegmentBytes,
      .format = is_first_release ? kFirstLogFormat : log_format_for(members.release),
      .cluster = is_first_release ? members.cluster : 0};
  std::vector<std::byte> records;
  ChangeNumber change = server.change;
  const SharedBytes configuration = encode(members);
  if (!is_first_release) {  // that one stored no configuration
    append_record(records,
                  {.kind = RecordKind::beginning,
                   .change = ++change,
                   .batch_offset = kSegmentHeaderBytes,
                   .hard_state = server.change,
                   .data = configuration},
                  header.seed());
  }
  for (std::size_t i = 0; i < log.size(); ++i) {
    append_record(records,
                  {.change = ++change,
                   .batch_offset = kSegmentHeaderBytes,
                   .position = {.term = log[i], .index = i + 1},
                   .hard_state = server.change},
                  header.seed());
  }
  std::vector<std::byte> segment = segment_header_block(header);
  segment.insert(segment.end(), records.begin(), records.end());
  segment.resize(kSegmentBytes);
  disk.write_file(segment_in(directory, 1), text_of(segment));

  server.log = {.made = true, .change = log.empty() && is_first_release ? 0 : change};
  const std::vector<std::byte> hard_state_file =
      is_first_release ? first_release_file(server, members.cluster) : first_write(server).bytes;
  disk.write_file(file_in(directory), text_of(hard_state_file));
}

void copy_directory(const coracle::sim::Disk& disk, const std::string& from,
                    coracle::sim::Disk& other, const std::string& to) {
  for (const std::string folder : {"/log/", "/snapshots/"}) {
    for (const std::string& name : disk.list(from + folder)) {
      const std::optional<std::string> file = disk.read_file(from + folder + name);
      other.write_file(to + folder + name, file.value_or(""));
    }
  }
  const std::optional<std::string> hard_state = disk.read_file(file_in(from));
  other.write_file(file_in(to), hard_state.value_or(""));
}

}  // namespace coracle::raft::sim
