#include <coracle/raft/node/progress_journal.h>

#include <algorithm>
#include <cerrno>
#include <exception>
#include <memory>
#include <utility>
#include <vector>

#include <coracle/raft/log/bytes_codec.h>
#include <coracle/raft/machine/machine_call.h>
#include <coracle/raft/must_not_run.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/sleep.h>

namespace coracle::raft {
namespace {

// A start reads the log and the receipts since the checkpoint: this much, or as much as a larger
// checkpoint has.
constexpr std::uint64_t kBytesPerCheckpoint = std::uint64_t{1} << 20;
constexpr std::size_t kCheckpointEventBytes = std::size_t{256} << 10;

class RecordSink final : public SnapshotSink {
 public:
  explicit RecordSink(std::vector<SharedBytes>& records) : records_(records) {}

  Task<> write_block(std::span<const std::byte> block, bool is_last) override {
    if (!block.empty()) records_.emplace_back(block);
    if (!is_last) co_await yield();  // a checkpoint may be large
  }

 private:
  std::vector<SharedBytes>& records_;
};

class RecordSource final : public SnapshotSource {
 public:
  explicit RecordSource(std::span<const SharedBytes> records) : rest_(records) {}

  Task<bool> read_block(std::vector<std::byte>& out) override {
    if (rest_.empty()) co_return false;
    const std::span<const std::byte> record = rest_.front();
    out.insert(out.end(), record.begin(), record.end());
    rest_ = rest_.subspan(1);
    if (record.size() >= SnapshotWriter::kBlockBytes) co_await yield();
    co_return true;
  }

  [[nodiscard]] std::span<const SharedBytes> rest() const { return rest_; }

 private:
  std::span<const SharedBytes> rest_;
};

std::uint64_t total_bytes(std::span<const SharedBytes> records) {
  std::uint64_t bytes = 0;
  for (const SharedBytes& record : records) bytes += record.size();
  return bytes;
}

[[noreturn]] void fail_in_database(std::string_view operation, const std::exception& why) {
  throw Error(EIO, operation,
              "the database (the state machine threw " + quote(why.what()) +
                  "; if its volume is full, free some space, and start the server again)");
}

}  // namespace

// ---- At the start ----

Task<std::optional<LogIndex>> ProgressJournal::load() {
  std::vector<SharedBytes> records;
  try {
    const Watchdog::Call call(node_.watchdog, "load_progress");
    records = co_await machine_.load_progress();
  } catch (const std::exception& failure) {
    fail_in_database("read", failure);
  }
  if (records.empty()) co_return std::nullopt;
  try {
    co_await read(records);
  } catch (const Error& error) {
    if (error.code() != std::errc::bad_message) throw;
    refuse("has progress records that are damaged, incomplete or out of order");
  }
  co_return checkpoint_;
}

Task<> ProgressJournal::read(std::span<const SharedBytes> records) {
  RecordSource source(records);
  SnapshotReader in(source);
  const std::optional<Header> header = co_await in.read<Header>();
  if (!header) throw Error(EBADMSG, "read", "the header");
  if (header->format != kFormat) refuse("was written by a later release of Coracle");
  if (header->directory != state_.identity().incarnation.directory) {
    refuse("belongs to another data directory, as after a restore or a replacement");
  }
  if (!header->position && header->snapshot > 0 && newest_snapshot() == 0) {
    refuse("was being restored from a snapshot that is gone");
  }
  if (!header->position || header->position->index < state_.log().beginning().index) co_return;
  co_await node_.applier.restore_own(in);
  std::optional<EventHistory::Excerpt> events = co_await in.read<EventHistory::Excerpt>();
  if (!events) throw Error(EBADMSG, "read", "the events");
  watches_.restart(*std::move(events));
  if (header->snapshot == newest_snapshot()) snapshots_.applied(header->log_bytes);
  bytes_since_ = total_bytes(source.rest());  // commit() counts the entries again
  checkpoint_bytes_ = total_bytes(records) - bytes_since_;

  stored_ = *header->position;
  Receipts receipts;
  while (auto transaction = co_await in.read<LogIndex, LogPosition, Receipts>()) {
    auto& [previous, last, own] = *transaction;
    if (previous != stored_.index) throw Error(EBADMSG, "read", "the receipts");
    stored_ = last;
    receipts.merge(own);
  }
  node_.applier.use_receipts(std::move(receipts), stored_.index);
  checkpoint_ = header->position->index;
  log_info("node={} event=continues_with_database index={}", state_.identity().self, stored_.index);
}

// A follower applies committed entries before its own disk has them, so a crash can leave the
// database ahead of the log. But any later leader has these entries from before its term.
void ProgressJournal::check_log() const {
  if (!is_ahead() || stored_.index < state_.log().beginning().index) return;
  const bool is_missing =
      state_.role() == Role::leader && state_.leading().first_index <= stored_.index;
  const bool differs = state_.commit_index() >= stored_.index && !state_.log().holds(stored_);
  if (!is_missing && !differs) return;
  refuse("includes entry " + std::to_string(stored_.index) +
         ", which the cluster's log lacks: the data directory may be an old copy");
}

void ProgressJournal::refuse(const std::string& why) const {
  throw MustNotRun(node_.storage.name(),
                   "the state machine's database " + why +
                       ". Check both paths, or move the database away: an empty one is filled from "
                       "the snapshot and the log");
}

// ---- While entries are applied ----

Task<> ProgressJournal::commit(LogIndex first, std::span<const Entry> entries,
                               std::span<const Applied> applied) {
  bytes_since_ += bytes_of(entries);
  Receipts receipts;
  bool has_changed = false;
  for (std::size_t i = 0; i < entries.size(); ++i) {
    if (!applied[i].has_run) continue;
    has_changed = true;
    Receipt receipt{.effects = applied[i].effects};
    if (keeps_result(entries[i].kind)) receipt.result = applied[i].result;
    const bool is_empty =
        receipt.result.empty() && receipt.effects.timers.empty() && receipt.effects.events.empty();
    if (!is_empty) receipts.emplace(first + i, std::move(receipt));
  }
  if (!has_changed) co_return;
  const LogPosition last{.term = entries.back().term, .index = first + entries.size() - 1};
  ApplyProgress progress{.index = last.index};
  RecordSink sink(progress.records);
  SnapshotWriter out(sink);
  co_await out.write(stored_.index, last, receipts);
  co_await out.finish();
  co_await store(progress);
  stored_ = last;
  bytes_since_ += total_bytes(progress.records);
}

// The log will begin at the newest snapshot one day, so the checkpoint must not stay before it.
bool ProgressJournal::needs_checkpoint() const {
  if (!checkpoint_) return state_.commit_index() > 0;
  if (is_ahead()) return false;
  const LogIndex snapshot = newest_snapshot();
  return (*checkpoint_ < snapshot && snapshot <= state_.applied_index()) ||
         bytes_since_ >= std::max(kBytesPerCheckpoint, checkpoint_bytes_);
}

Task<> ProgressJournal::checkpoint() {
  const Header header{.directory = state_.identity().incarnation.directory,
                      .position = state_.log().at(state_.applied_index()),
                      .snapshot = newest_snapshot(),
                      .log_bytes = snapshots_.applied_bytes()};
  const std::unique_ptr<StateImage> own = node_.applier.own_image();
  const EventHistory::Excerpt events = watches_.history().latest(kCheckpointEventBytes);
  ApplyProgress progress{.replaces = true, .index = header.position->index};
  RecordSink sink(progress.records);
  SnapshotWriter out(sink);
  co_await out.write(header);
  co_await own->write(out);
  co_await out.write(events);
  co_await out.finish();
  co_await store(progress);
  stored_ = *header.position;
  checkpoint_ = stored_.index;
  checkpoint_bytes_ = total_bytes(progress.records);
  bytes_since_ = 0;
}

Task<> ProgressJournal::clear() {
  const Header header{.directory = state_.identity().incarnation.directory,
                      .snapshot = newest_snapshot()};
  ApplyProgress progress{.replaces = true};
  RecordSink sink(progress.records);
  SnapshotWriter out(sink);
  co_await out.write(header);
  co_await out.finish();
  co_await store(progress);
  stored_ = {};
  checkpoint_.reset();
}

Task<> ProgressJournal::store(const ApplyProgress& progress) {
  const Watchdog::Call call(node_.watchdog, "commit");
  node_.applier.call()->narrow(std::min(stored_.index + 1, progress.index), progress.index);
  try {
    co_await machine_.commit(progress);
  } catch (const std::exception& failure) {
    fail_in_database("commit to", failure);
  }
}

LogIndex ProgressJournal::newest_snapshot() const {
  const SnapshotFolder* const folder = node_.storage.snapshots();
  if (folder == nullptr || folder->kept().empty()) return 0;
  return folder->kept().back().header.position.index;
}

}  // namespace coracle::raft
