#include <coracle/raft/disk/stored_log.h>

#include <cerrno>
#include <chrono>
#include <limits>

#include <coracle/raft/disk/leftover_segments.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/file.h>
#include <coracle/runtime/sleep.h>

namespace coracle::raft {
namespace {

[[noreturn]] void refuse_to_read(const std::string& path, const std::string& why) {
  throw Error(EBADMSG, "read", path + " (" + why + ")");
}

Task<ReadHardState> read_hard_state_in(std::string directory, ServerId owner) {
  const std::string content = co_await read_file(directory + "/hard_state");
  const auto file = std::as_bytes(std::span(content));
  ReadHardState found = read_hard_state(file, owner);
  if (!found.refusal.empty()) refuse_to_read(directory, found.refusal);
  co_return found;
}

// The oldest segments, which a server deletes first: 4 GiB, and a quarter of the usual limit on
// descriptors.
constexpr std::size_t kOpenSegmentsMax = 256;

Task<> read_segment(File& file, const SegmentHeader& header, std::vector<std::byte>& bytes) {
  bytes.resize(header.size);
  const std::size_t count = co_await file.read_at(bytes, 0);
  bytes.resize(count);
}

// Reads a segment that a scan has seen.
//   Returns    false if its server has deleted it since.
Task<bool> read_again(std::string path, const SegmentHeader& header,
                      std::vector<std::byte>& bytes) {
  try {
    File file = co_await File::open(path, OpenMode::read);
    co_await read_segment(file, header, bytes);
  } catch (const Error& error) {
    if (error.code() != std::errc::no_such_file_or_directory) throw;
    co_return false;
  }
  co_return true;
}

}  // namespace

// The server may be running. So hard_state is read twice: the log must contain what hard_state knew
// about it before, and what the log knows about hard_state must be in hard_state afterwards.
Task<StoredLog> StoredLog::open(std::string directory, const VisitSegment* visit) {
  SegmentFiles files(directory + "/log");
  const ServerId owner = co_await files.owner();
  const ReadHardState before = co_await read_hard_state_in(directory, owner);
  const SegmentNames names = co_await files.list();
  std::map<std::string, File> open_segments;
  for (const std::string& name : names.segments) {
    if (visit != nullptr || open_segments.size() == kOpenSegmentsMax) break;
    File file = co_await File::open(files.directory() + "/" + name, OpenMode::read);
    open_segments.emplace(name, std::move(file));
  }
  LogScan scan(before.record);
  std::vector<std::byte> cured;
  std::string cured_name;
  for (;;) {
    std::vector<std::byte> torn;
    for (const std::string& name : names.segments) {
      const std::string content = co_await read_file(files.directory() + "/" + name, kAnySize);
      std::span<const std::byte> file = std::as_bytes(std::span(content));
      if (name == cured_name) file = cured;
      if (visit != nullptr && cured.empty()) (*visit)(name, file);
      if (!scan.add(name, file)) {
        const std::string advice =
            co_await LeftoverSegments::advice(files, names, name, before.record);
        refuse_to_read(files.directory(), scan.refusal() + advice);
      }
      if (scan.tail().torn() && torn.empty()) torn.assign(file.begin(), file.end());
    }
    const bool is_cured =
        !torn.empty() &&
        cure_flipped_bit(std::span(torn).subspan(scan.tail().end), scan.current_header().seed());
    if (!is_cured) break;
    cured = std::move(torn);
    cured_name = segment_name(scan.current());
    scan = LogScan(before.record);
  }
  ReadHardState after = co_await read_hard_state_in(directory, owner);
  after.record.log = before.record.log;
  HardStateRecord fitting = after.record;
  if (visit == nullptr)
    fitting.change = fitting.hard_state.term = std::numeric_limits<std::uint64_t>::max();
  if (!scan.finish(fitting, visit == nullptr ? LostEnd::accept : LostEnd::refuse))
    refuse_to_read(files.directory(), scan.refusal());
  StoredLog log(std::move(files), std::move(after.record), std::move(scan));
  if (cured_name == segment_name(log.scan_.current())) log.cured_ = std::move(cured);
  log.corrected_ = cured_name;
  log.open_segments_ = std::move(open_segments);
  co_return log;
}

Task<std::vector<std::string>> StoredLog::torn_writes() const {
  if (!scan_.tail().torn()) co_return std::vector<std::string>();
  co_await sleep_for(std::chrono::seconds(1));
  const SegmentHeader& header = scan_.current_header();
  std::vector<std::byte> bytes;
  const bool exists = co_await read_again(files_.path_of(header.number), header, bytes);
  bytes.resize(header.size);
  if (exists && scan_segment(bytes, header, {}).end == scan_.tail().end) co_return scan_.repairs();
  co_return std::vector<std::string>();
}

Task<Entry> StoredLog::read(LogIndex index) {
  constexpr std::size_t kBytesAtOnce = std::size_t{1} << 20;
  if (index >= first_ && index - first_ < entries_.size()) co_return entries_[index - first_];
  const EntryIndex::Range range =
      scan_.entries().range(index, scan_.terms().last_index(), kBytesAtOnce);
  const std::uint64_t number = range.rows.front().place.segment;
  if (number != loaded_) {
    const SegmentHeader& header = scan_.headers()[number - scan_.headers().front().number];
    const std::string path = files_.path_of(number);
    if (const auto open = open_segments_.find(segment_name(number)); open != open_segments_.end()) {
      co_await read_segment(open->second, header, segment_.bytes);
    } else {
      const bool exists = co_await read_again(path, header, segment_.bytes);
      if (!exists)
        throw Error(ENOENT, "read", path + " (its server has compacted the log meanwhile)");
    }
    if (number == scan_.current() && !cured_.empty()) segment_.bytes = cured_;
    segment_.seed = header.seed();
    loaded_ = number;
  }
  first_ = index;
  entries_ = find_entries(segment_, range, index, kBytesAtOnce).entries;
  if (entries_.empty()) refuse_to_read(files_.path_of(number), "it has changed meanwhile");
  co_return entries_.front();
}

}  // namespace coracle::raft
