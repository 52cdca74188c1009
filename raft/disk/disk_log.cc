#include <coracle/raft/disk/disk_log.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <functional>
#include <limits>
#include <optional>
#include <utility>
#include <variant>

#include <coracle/raft/disk/database_reserve.h>
#include <coracle/raft/disk/leftover_segments.h>
#include <coracle/raft/disk/log_record.h>
#include <coracle/raft/disk/segment_slice.h>
#include <coracle/raft/log/version_rules.h>
#include <coracle/raft/must_not_run.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/files/log_writer.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/sleep.h>

namespace coracle::raft {
namespace {

// Buffers are used again, because the first access to new memory is slow. One that grew larger than
// this is freed.
constexpr std::size_t kBufferBytesKept = std::size_t{1} << 20;

constexpr std::size_t kFirstSegmentBytes = std::size_t{64} << 10;

// Zeros save each batch a write of metadata, but double the bytes. Larger batches lose by that.
constexpr std::size_t kBatchBytesForZeros = std::size_t{64} << 10;

// The segment that was read last. All of them use the same memory, because the first access to new
// memory takes longer than to read and check what goes there.
class LoadedSegment {
 public:
  explicit LoadedSegment(const SegmentFiles& files) : directory_(files.directory() + "/") {}

  Task<> load(std::string name) {
    if (name == name_) co_return;
    if (name == cured_name_) {
      bytes_ = cured_;
    } else {
      File file = co_await File::open(directory_ + name, OpenMode::read);
      const std::uint64_t size = co_await file.size();
      bytes_.resize(size);
      const std::size_t read = co_await file.read_at(bytes_, 0);
      bytes_.resize(read);
    }
    name_ = name;
  }

  // From now on, load() returns the segment as it is now, although the disk has other bytes.
  void keep_cure() {
    cured_name_ = name_;
    cured_ = bytes_;
  }

  [[nodiscard]] std::vector<std::byte>& bytes() { return bytes_; }

 private:
  std::string directory_;
  std::string name_;
  std::vector<std::byte> bytes_;
  std::string cured_name_;
  std::vector<std::byte> cured_;
};

// Returns    whether the files are those that a scan needs which began with a summary.
bool has_its_segments(LogScan& scan, const SegmentNames& names) {
  const std::uint64_t first = segment_number(names.segments.front()).value_or(0);
  return scan.forget_before(first) && scan.headers().front().number == first &&
         scan.headers().size() == names.segments.size();
}

Task<> fill(File& file, SegmentSlice& piece) {
  const std::size_t read = co_await file.read_at(piece.bytes, piece.offset);
  piece.bytes.resize(read);
}

// Reads one entry of any size: first its header, which has the length.
Task<std::optional<Entry>> read_one(File& file, SegmentHeader header, LogIndex index,
                                    std::size_t offset) {
  SegmentSlice piece{.offset = offset, .seed = header.seed()};
  if (header.size - offset < kRecordHeaderBytes) co_return std::nullopt;
  piece.bytes.resize(kRecordHeaderBytes);
  co_await fill(file, piece);
  if (piece.bytes.size() < kRecordHeaderBytes) co_return std::nullopt;
  const std::size_t bytes = claimed_bytes(piece.bytes);
  if (bytes > header.size - offset) co_return std::nullopt;
  piece.bytes.resize(bytes);
  co_await fill(file, piece);
  co_return entry_in(piece, index);
}

// While the next segment is not reserved, this much of the current one must be free: to accept new
// commands, and to store those that were accepted before the lack of space was known.
constexpr std::size_t kPercentForCommands = 75;
constexpr std::size_t kPercentForAccepted = 40;

// How long a batch waits before it checks for space again.
constexpr Duration kSpacePause = std::chrono::milliseconds(100);

static_assert(log_format_for(kUnnamedRelease) == kOldestWrittenLogFormat);
static_assert(log_format_for(Release()) == kLogFormat);

// A program that knows only an earlier release refuses the segment, instead of misreading what
// comes after a configuration with a later one.
std::uint64_t format_for(const Change& change) {
  const SharedBytes* configuration = nullptr;
  if (const auto* beginning = std::get_if<Beginning>(&change.what)) {
    configuration = &beginning->configuration;
  } else if (const auto* appended = std::get_if<AppendedEntry>(&change.what)) {
    const bool is_change = appended->entry.kind == EntryKind::configuration;
    if (is_change) configuration = &appended->entry.data;
  }
  return configuration == nullptr ? 0 : log_format_for(release_of_membership(*configuration));
}

std::size_t record_bytes_of(const Change& change) {
  if (const auto* appended = std::get_if<AppendedEntry>(&change.what)) {
    return record_bytes(appended->entry.data.size());
  }
  const auto* beginning = std::get_if<Beginning>(&change.what);
  return record_bytes(beginning == nullptr ? 0 : beginning->configuration.size());
}

}  // namespace

DiskLog::DiskLog(SegmentFiles files, const HardStateRecord& server, DiskLogOptions options)
    : files_(std::move(files)),
      server_(server),
      options_(options),
      writer_(std::make_shared<LogWriter>()) {}

const std::string& DiskLog::obstacle_to_ring() const { return writer_->obstacle(); }

Task<DiskLog> DiskLog::open(std::string_view server_directory, const HardStateRecord& server,
                            DiskLogOptions options) {
  CORACLE_CHECK(options.segment_bytes > kSegmentHeaderBytes,
                "a segment must have room for records");
  CORACLE_CHECK(options.segment_bytes <= std::size_t{1} << 30, "a segment must not exceed 1 GiB");
  return open_path(std::string(server_directory), server, options, Purpose::serve);
}

Task<DiskLog> DiskLog::open_to_copy(std::string_view server_directory,
                                    const HardStateRecord& server, LostEnd lost_end) {
  return open_path(std::string(server_directory), server, {},
                   lost_end == LostEnd::accept ? Purpose::copy_despite_lost_end : Purpose::copy);
}

Task<DiskLog> DiskLog::open_path(std::string above, HardStateRecord server, DiskLogOptions options,
                                 Purpose purpose) {
  SegmentFiles files(above + "/log");
  // If there was a log and it is missing, the scan must refuse before a new folder is made.
  const bool exists = co_await file_exists(files.directory());
  if (!exists && server.log.made) {
    LogScan nothing(server);
    if (!nothing.finish(server)) throw MustNotRun(files.directory(), nothing.refusal());
  }
  if (purpose == Purpose::serve) {
    co_await make_directory(files.directory());
    co_await sync_directory(above);
  }
  DiskLog log(std::move(files), server, options);
  if (options.quick_start) co_await log.summary_.emplace(log.files_.directory(), server).load();
  const bool is_recovered = co_await log.recover(purpose);
  if (!is_recovered) {
    co_await log.summary_.emplace(log.files_.directory(), server).discard();
    co_await log.recover(purpose);
  }
  co_return log;
}

Task<bool> DiskLog::recover(Purpose purpose) {
  const SegmentNames names = co_await files_.list();
  // Only the current segment and the reserved one are ever written.
  const std::size_t written =
      purpose == Purpose::serve ? std::min<std::size_t>(names.segments.size(), 2) : 0;
  for (const std::string& name : std::span(names.segments).last(written))
    co_await LogWriter::take_over(files_.directory() + "/" + name);
  const std::uint64_t summarized = summary_ ? summary_->last() : 0;
  LogScan scan(server_);
  LoadedSegment segment(files_);
  std::vector<std::string> cures;
  for (bool again = true; again;) {
    scan = summary_ ? summary_->scan() : LogScan(server_);
    for (const std::string& name : names.segments) {
      if (summarized > 0 && segment_number(name) <= summarized) continue;
      co_await segment.load(name);
      const bool is_valid = scan.add(name, segment.bytes());
      if (!is_valid && summarized > 0) co_return false;
      if (is_valid) continue;
      const std::string advice = co_await LeftoverSegments::advice(files_, names, name, server_);
      throw MustNotRun(files_.directory(), scan.refusal() + advice);
    }
    if (summarized > 0 && scan.change() == summary_->scan().change()) co_return false;
    if (names.segments.empty()) break;
    // What looks like a torn write may be an acknowledged record with a flipped bit. (D4)
    const std::string current = segment_name(scan.current());
    co_await segment.load(current);
    const std::size_t end = scan.tail().end;
    again = scan.tail().torn() &&
            cure_flipped_bit(std::span(segment.bytes()).subspan(end), scan.current_header().seed());
    if (!again) break;
    segment.keep_cure();
    cures.push_back("a bit of the record at byte " + std::to_string(end) + " of " + current +
                    " was wrong and has been corrected");
  }
  const bool is_whole = scan.finish(
      server_, purpose == Purpose::copy_despite_lost_end ? LostEnd::accept : LostEnd::refuse);
  if (summarized > 0 && !(is_whole && has_its_segments(scan, names))) co_return false;
  if (!is_whole) throw MustNotRun(files_.directory(), scan.refusal());
  if (!names.segments.empty()) adopt(scan);
  repairs_.insert(repairs_.end(), cures.begin(), cures.end());
  if (purpose != Purpose::serve) {
    if (names.segments.empty())
      throw Error(ENOENT, "read", files_.directory() + " (it has no segments)");
    current_ = scan.current();
    file_ = co_await files_.read(current_);
    if (!cures.empty()) cured_ = std::move(segment.bytes());
    failed_ = true;
    co_return true;
  }
  for (const std::string& name : names.unfinished)
    co_await remove_file(files_.directory() + "/" + name);
  if (names.segments.empty()) {
    // It has the oldest format, and is made again for the first configuration. So it is small.
    const std::shared_ptr<File> file =
        co_await make_segment(1, std::min(options_.segment_bytes, kFirstSegmentBytes));
    co_await append_to(1, file);
  } else {
    co_await recover_current(scan, segment.bytes());
  }
  co_return true;
}

void DiskLog::adopt(const LogScan& found) {
  headers_.assign(found.headers().begin(), found.headers().end());
  for (const SegmentHeader& header : headers_) format_ = std::max(format_, header.format);
  beginning_segment_ = found.beginning_segment();
  terms_ = found.terms();
  entries_ = found.entries();
  begin_index_ = terms_.beginning().index;
  members_ = found.members();
  configurations_ = found.configurations();
  found_log_time_ = found.last_log_time();
  found_committed_ = found.committed();
  change_ = found.change();
  repairs_ = found.repairs();
}

// All segments before the current one were synced before it was begun. Its own records are written
// again, because a file system may have kept them in a cache despite take_over(). Torn writes are
// erased, so that they cannot be mistaken for records later.
Task<> DiskLog::recover_current(const LogScan& found, std::span<std::byte> current) {
  const std::shared_ptr<File> file = co_await files_.update(found.current());
  co_await append_to(found.current(), file, current.first(found.tail().end));
  std::fill(current.begin() + static_cast<std::ptrdiff_t>(end_), current.end(), std::byte{0});
  co_await file_->write_durably_at(current.first(found.tail().used_end), 0);
  co_await sync_directory(files_.directory());  // file names may not be durable yet either
}

// ---- Writing ----

Task<> DiskLog::append(std::span<const Change> changes, const HardStateRecord& hard_state) {
  CORACLE_CHECK(!changes.empty(), "a batch must contain a change");
  if (failed_) throw Error(EIO, "write", file_->path() + " (an earlier write was not completed)");
  failed_ = true;
  std::size_t bytes = 0;
  for (const Change& change : changes) {
    bytes += record_bytes_of(change);
    format_ = std::max(format_, format_for(change));
  }
  co_await make_room(bytes);
  encode(changes, hard_state, writer_->prepare(bytes));
  co_await writer_->append();
  for (const Change& change : changes) {
    const std::size_t size = record_bytes_of(change);
    note(change, end_, size);
    end_ += size;
  }
  usual_batch_bytes_ = (15 * usual_batch_bytes_ + bytes) / 16;
  failed_ = false;
}

// None of the batch has been written yet, so it may wait as long as it takes. Everything before it
// is synced, because every batch is.
Task<> DiskLog::make_room(std::size_t bytes) {
  const SegmentHeader& current = header_of(current_);
  if (end_ + bytes <= current.size && format_ <= current.format) co_return;
  if (end_ > kSegmentHeaderBytes) files_.keep(current_, file_);  // for lagging followers
  for (bool has_waited = false;; has_waited = true) {
    try {
      co_await begin_segment(bytes);
      co_return;
    } catch (const Error& error) {
      if (!says_disk_is_full(error)) throw;
      if (!has_waited) log_error("event=waits_for_disk_space what=\"{}\"", error.what());
    }
    co_await sleep_for(kSpacePause);
  }
}

const SegmentHeader& DiskLog::header_of(std::uint64_t number) const {
  return headers_[number - headers_.front().number];
}

// reserve() may be making the next one at this moment. A segment without records is made again if
// it is too small, or its format too old.
Task<> DiskLog::begin_segment(std::size_t bytes) {
  waits_for_segment_ = true;
  const Mutex::Guard turn = co_await adding_->lock();
  waits_for_segment_ = false;
  const std::uint64_t next = end_ == kSegmentHeaderBytes && current_ > 0 ? current_ : current_ + 1;
  const bool is_reserved = !headers_.empty() && next <= headers_.back().number;
  const bool fits = is_reserved && kSegmentHeaderBytes + bytes <= header_of(next).size &&
                    format_ <= header_of(next).format;
  std::shared_ptr<File> file;
  if (fits) {
    file = co_await files_.update(next);
  } else {
    file =
        co_await make_segment(next, std::max(options_.segment_bytes, kSegmentHeaderBytes + bytes));
  }
  co_await append_to(next, file);
}

// Without `content`, the segment has only its header.
Task<> DiskLog::append_to(std::uint64_t segment, std::shared_ptr<File> file,
                          std::span<const std::byte> content) {
  const std::vector<std::byte> header = segment_header_block(header_of(segment));
  if (content.empty()) content = header;
  co_await writer_->begin(file, header_of(segment).size, content);
  file_ = std::move(file);
  current_ = segment;
  seed_ = header_of(segment).seed();
  end_ = content.size();
}

// Replaces the segment with this number, if there is one. If it was only reserved, its space is
// freed first, because a full disk may have no other.
Task<std::shared_ptr<File>> DiskLog::make_segment(std::uint64_t number, std::size_t size,
                                                  std::function<bool()> wants_zeros) {
  CORACLE_CHECK(size <= std::numeric_limits<std::uint32_t>::max(),
                "a batch must be smaller than 4 GiB");
  const SegmentHeader header{.server = server_.server,
                             .directory = server_.incarnation.directory,
                             .number = number,
                             .size = size,
                             .format = format_};
  const bool was_reserved =
      !headers_.empty() && number > current_ && number == headers_.back().number;
  if (was_reserved) {
    co_await remove_file(files_.path_of(number));
    co_await sync_directory(files_.directory());
    headers_.pop_back();
  }
  std::shared_ptr<File> file = co_await files_.make(header, wants_zeros);
  reserving_failed_ = false;
  if (headers_.empty() || headers_.back().number < number) {
    headers_.push_back(header);
  } else {
    headers_[number - headers_.front().number] = header;
  }
  co_return file;
}

// Writes go on while reserve() runs, so a missing segment alone does not mean that the disk is
// full.
Space DiskLog::space() const { return reserving_failed_ ? space_in_segments() : Space::enough; }

Space DiskLog::space_in_segments() const {
  const SegmentHeader& current = header_of(current_);
  const std::size_t percent_left =
      100 * (current.size - end_) / (current.size - kSegmentHeaderBytes);
  const bool has_next = current_ < headers_.back().number;
  if (has_next || percent_left >= kPercentForCommands) return Space::enough;
  return percent_left >= kPercentForAccepted ? Space::low : Space::exhausted;
}

bool DiskLog::needs_reserve() const {
  return space_in_segments() != Space::enough || has_old_segment() || can_summarize();
}

Task<> DiskLog::reserve() {
  for (;;) {
    co_await reserve_segment();
    if (has_old_segment()) {
      co_await delete_old_segment();
    } else if (can_summarize()) {
      co_await summary_->extend(headers_.front().number);
    } else {
      co_return;
    }
  }
}

// Until the next segment has a record, a start would append to this one again.
bool DiskLog::can_summarize() const {
  return summary_ && std::max(summary_->last() + 1, headers_.front().number) < current_ &&
         end_ > kSegmentHeaderBytes;
}

Task<> DiskLog::reserve_segment() {
  const Mutex::Guard turn = co_await adding_->lock();
  if (space_in_segments() == Space::enough) co_return;
  try {
    co_await spare_database(files_.directory(), database_reserve_, options_.segment_bytes);
    const std::function<bool()> gains = [this] {
      return !waits_for_segment_ && usual_batch_bytes_ < kBatchBytesForZeros;
    };
    co_await make_segment(headers_.back().number + 1, options_.segment_bytes, gains);
  } catch (const Error& error) {
    if (!says_disk_is_full(error)) throw;
    reserving_failed_ = true;
  }
}

void DiskLog::encode(std::span<const Change> changes, const HardStateRecord& hard_state,
                     std::span<std::byte> out) {
  ChangeNumber last = std::max(change_, hard_state.change);
  for (const Change& change : changes) {
    CORACLE_CHECK(change.number > last, "changes must be written in order");
    last = change.number;
    LogRecord record{.change = change.number,
                     .batch_offset = static_cast<std::uint32_t>(end_),
                     .hard_state = hard_state.change};
    if (const auto* appended = std::get_if<AppendedEntry>(&change.what)) {
      CORACLE_CHECK(appended->entry.term <= hard_state.hard_state.term,
                    "a term must be durable before its entries are written (T1)");
      take(*appended, record);
    } else if (const auto* beginning = std::get_if<Beginning>(&change.what)) {
      take(*beginning, record);
    } else {
      take(std::get<Truncation>(change.what), record);
    }
    write_record(out, record, seed_);
    out = out.subspan(record_bytes(record.data.size()));
  }
}

void DiskLog::take(const AppendedEntry& appended, LogRecord& record) {
  const auto& [index, entry, committed] = appended;
  CORACLE_CHECK(index == terms_.last_index() + 1, "entries must have consecutive indexes");
  terms_.append(entry.term);
  record.kind = RecordKind::entry;
  record.position = {.term = entry.term, .index = index};
  record.entry_kind = entry.kind;
  record.log_time = entry.log_time;
  if (header_of(current_).format >= kFormatWithCommits) record.committed = committed;
  record.data = entry.data;
}

void DiskLog::take(const Truncation& truncation, LogRecord& record) {
  terms_.truncate_after(truncation.last.index);
  CORACLE_CHECK(terms_.last() == truncation.last, "a truncation must name an entry of the log");
  record.kind = RecordKind::truncation;
  record.position = truncation.last;
}

void DiskLog::take(const Beginning& beginning, LogRecord& record) {
  if (beginning.emptied) {
    terms_ = TermRuns(beginning.position);
  } else {
    terms_.begin_at(beginning.position);
  }
  record.kind = beginning.emptied ? RecordKind::installation : RecordKind::beginning;
  record.position = beginning.position;
  record.log_time = beginning.log_time;
  record.data = beginning.configuration;
}

// Records a change that has become durable, and its place in the log.
void DiskLog::note(const Change& change, std::size_t offset, std::size_t bytes) {
  change_ = change.number;
  if (const auto* truncation = std::get_if<Truncation>(&change.what)) {
    entries_.truncate_after(truncation->last.index);
    return;
  }
  if (const auto* beginning = std::get_if<Beginning>(&change.what)) {
    members_ = decode_membership(beginning->configuration).value_or(Membership());
    if (configurations_.empty()) configurations_.restart_at(beginning->position.index, members_);
    beginning_segment_ = current_;
    const LogIndex index = beginning->position.index;
    beginning->emptied ? entries_.restart_at(index) : entries_.begin_at(index);
    begin_index_ = index;
    return;
  }
  entries_.append({.segment = static_cast<std::uint32_t>(current_),
                   .offset = static_cast<std::uint32_t>(offset)},
                  bytes);
}

// The others still have the last record of where the log begins, or entries after that place.
bool DiskLog::has_old_segment() const {
  std::uint64_t first = std::min(beginning_segment_, current_);
  if (begin_index_ < entries_.last_index()) {
    first = std::min<std::uint64_t>(first, entries_.first_segment());
  }
  if (summary_) first = std::min(first, summary_->last() + 1);
  return headers_.front().number < first;
}

// A crash may undo a deletion that is not synced; so each is synced before the next, or there could
// be a gap.
Task<> DiskLog::delete_old_segment() {
  files_.forget(headers_.front().number);
  co_await remove_file(files_.path_of(headers_.front().number));
  co_await sync_directory(files_.directory());
  headers_.pop_front();
}

// ---- Reading ----

Task<std::vector<Entry>> DiskLog::read(LogIndex first, LogIndex last, std::size_t bytes_max) {
  if (first <= begin_index_) co_return std::vector<Entry>();
  CORACLE_CHECK(first <= last && last <= last_index(), "the log must hold these entries");
  bytes_max = std::min(bytes_max, std::size_t{1} << 30);  // so that sums cannot overflow
  const EntryIndex::Range range = entries_.range(first, last, bytes_max);
  const EntryPlace begin = range.rows.front().place;
  const SegmentHeader segment = header_of(begin.segment);
  if (begin.segment == current_ && !cured_.empty()) {
    SegmentSlice whole{.offset = 0, .seed = segment.seed()};
    whole.bytes = cured_;
    co_return find_entries(whole, range, first, bytes_max).entries;
  }
  std::shared_ptr<File> file = begin.segment == current_ ? file_ : nullptr;
  try {
    if (file == nullptr) file = co_await files_.read(segment.number);
  } catch (const Error&) {
    if (first > begin_index_) throw;
    co_return std::vector<Entry>();  // its segment was deleted in the meantime
  }

  SegmentSlice piece{.offset = begin.offset, .seed = segment.seed()};
  const std::size_t rest = segment.size - begin.offset;
  piece.bytes = std::exchange(read_buffer_, {});
  piece.bytes.resize(std::min(entries_.row_bytes() + bytes_max, rest));
  co_await fill(*file, piece);
  FoundEntries found = find_entries(piece, range, first, bytes_max);
  if (piece.bytes.capacity() <= kBufferBytesKept) read_buffer_ = std::move(piece.bytes);
  if (!found.entries.empty()) co_return std::move(found.entries);
  std::optional<Entry> entry;
  if (found.next == first) entry = co_await read_one(*file, segment, first, found.offset);
  if (!entry) {
    if (summary_) co_await summary_->discard();
    throw Error(EIO, "read",
                files_.path_of(segment.number) + " (byte " + std::to_string(found.offset) +
                    " is not a valid record of entry " + std::to_string(found.next) + ")");
  }
  co_return std::vector<Entry>{std::move(*entry)};
}

}  // namespace coracle::raft
