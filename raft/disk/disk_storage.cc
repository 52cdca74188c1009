#include <coracle/raft/disk_storage.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <utility>
#include <variant>

#include <coracle/raft/disk/database_reserve.h>
#include <coracle/raft/disk/disk_log.h>
#include <coracle/raft/disk/hard_state_file.h>
#include <coracle/raft/disk/release_0_0.h>
#include <coracle/raft/disk/snapshot_folder.h>
#include <coracle/raft/log/version_rules.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/file.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/quote.h>

namespace coracle::raft {
namespace {

constexpr std::uint64_t kWarnFromPercent = 80;
constexpr Duration kDiskUseInterval = std::chrono::minutes(1);
constexpr std::uint64_t kDiskUseBytes = std::uint64_t{1} << 20;  // or after so many were appended
constexpr Duration kWarnAgainAfter = std::chrono::hours(1);

// What one write stores.
enum class Kind { hard_state, known_starts, log };

Kind kind_of(const Change& change) {
  if (std::holds_alternative<HardState>(change.what)) return Kind::hard_state;
  return std::holds_alternative<KnownStart>(change.what) ? Kind::known_starts : Kind::log;
}

// Returns the first changes, as long as they are of one kind.
std::span<const Change> first_run(std::span<const Change> changes) {
  const Kind kind = kind_of(changes.front());
  const auto end = std::ranges::find_if(
      changes, [kind](const Change& change) { return kind_of(change) != kind; });
  return changes.first(static_cast<std::size_t>(end - changes.begin()));
}

}  // namespace

struct DiskStorage::Files {
  HardStateFile hard_state;
  DiskLog log;
  SnapshotFolder snapshots;
};

DiskStorage::DiskStorage(Files files)
    : files_(std::make_unique<Files>(std::move(files))),
      recovered_{.hard_state = files_->hard_state.hard_state(),
                 .change = std::max(files_->hard_state.change(), files_->log.change()),
                 .log = Log(files_->log.terms(), files_->log.found_log_time()),
                 .configurations = files_->log.configurations(),
                 .starts = files_->hard_state.record().starts,
                 .snapshot = files_->snapshots.kept().empty()
                                 ? LogPosition()
                                 : files_->snapshots.kept().back().header.position,
                 .committed = files_->log.found_committed(),
                 .first_release_cluster = release_0_0::cluster_to_convert(
                     files_->hard_state.record(), files_->log.configurations())},
      repairs_(files_->hard_state.repairs()),
      looked_(now()) {
  repairs_.insert(repairs_.end(), files_->log.repairs().begin(), files_->log.repairs().end());
  repairs_.insert(repairs_.end(), files_->snapshots.repairs().begin(),
                  files_->snapshots.repairs().end());
}

DiskStorage::DiskStorage(DiskStorage&& other) noexcept
    : files_(std::move(other.files_)),
      recovered_(std::move(other.recovered_)),
      repairs_(std::move(other.repairs_)),
      failure_(std::move(other.failure_)),
      looked_(other.looked_) {}

DiskStorage::~DiskStorage() = default;

Task<DiskStorage> DiskStorage::open(std::string_view directory, ServerId self,
                                    DiskLogOptions options) {
  return open_path(std::string(directory), self, {}, options);
}

Task<DiskStorage> DiskStorage::open_founded(std::string_view directory, ServerId self,
                                            Membership members, DiskLogOptions options) {
  return open_path(std::string(directory), self, std::move(members), options);
}

Task<DiskStorage> DiskStorage::open_to_copy(std::string path, ServerId self, LostEnd lost_end) {
  HardStateFile hard_state = co_await HardStateFile::open_to_copy(path, self);
  DiskLog log = co_await DiskLog::open_to_copy(path, hard_state.record(), lost_end);
  SnapshotFolder snapshots =
      co_await SnapshotFolder::open_to_copy(path, log.members().cluster, log.terms());
  co_return DiskStorage(Files{std::move(hard_state), std::move(log), std::move(snapshots)});
}

std::string DiskStorage::name() const { return files_->hard_state.directory(); }

SnapshotFolder* DiskStorage::snapshots() { return &files_->snapshots; }

Identity DiskStorage::identity() const {
  const HardStateRecord& server = files_->hard_state.record();
  return {.cluster = recovered_.configurations.latest().cluster,
          .self = server.server,
          .incarnation = server.incarnation};
}

// If a crash interrupts this, the next start continues from there. These become durable in order:
//   1. the directory and its name;
//   2. hard_state and its name, before there is a log;
//   3. the log folder and its first segment, with their names, before hard_state mentions them;
//   4. the note in hard_state that there is a log, before the first entry is written.
// So if hard_state mentions a log that is missing, or if there is a log without hard_state, the
// cause was not a crash.
Task<DiskStorage> DiskStorage::open_path(std::string directory, ServerId self, Membership members,
                                         DiskLogOptions options) {
  const auto own = std::ranges::find(members.members, self, &Member::id);
  CORACLE_CHECK(members.empty() || own != members.members.end(), "a member must be named");
  HardStateFile hard_state =
      co_await HardStateFile::open(directory, self, members.empty() ? 0 : own->directory);
  DiskLog log = co_await DiskLog::open(directory, hard_state.record(), options);
  if (const std::string& obstacle = log.obstacle_to_ring(); obstacle.empty()) {
    log_info("node={} event=writes_log through=io_uring", self);
  } else {
    log_info("node={} event=writes_log through=threads reason={}", self, quote(obstacle));
  }
  // The restore may have been killed after it had renamed its draft, and before it synced that.
  if (log.configurations().is_restored()) co_await hard_state.sync_name();
  co_await hard_state.start({.made = true, .change = log.change()});
  if (!members.empty() && log.members().empty()) {
    const std::vector<Change> first{{.number = std::max(hard_state.change(), log.change()) + 1,
                                     .what = Beginning{.configuration = encode(members)}}};
    co_await log.append(first, hard_state.record());
  }
  SnapshotFolder snapshots = co_await SnapshotFolder::open(directory, log.members().cluster,
                                                           log.terms(), !options.quick_start);
  co_return DiskStorage(Files{std::move(hard_state), std::move(log), std::move(snapshots)});
}

// Catches only to remember the first failure, which later calls report.
Task<> DiskStorage::write(std::span<const Change> changes) {
  CORACLE_CHECK(!changes.empty(), "a write must contain a change");
  if (!failure_.empty()) throw Error(EIO, "write", files_->hard_state.directory() + failure_);
  failure_ = " (an earlier write was canceled, so the state of the disk is unknown)";
  try {
    co_await write_runs(changes);
  } catch (const Error& error) {
    failure_ = " (an earlier write failed, so the state of the disk is unknown: " +
               std::string(error.what()) + ")";
    throw;
  }
  failure_.clear();
}

Task<> DiskStorage::write_runs(std::span<const Change> changes) {
  for (const Change& change : changes) {
    if (const auto* appended = std::get_if<AppendedEntry>(&change.what))
      appended_bytes_ += record_bytes(appended->entry.data.size());
  }
  while (!changes.empty()) {
    const std::span<const Change> run = first_run(changes);
    const Change& last = run.back();
    if (protects_checkpoints(release_of_log_format(files_->log.format())))
      files_->hard_state.need_release_3();
    switch (kind_of(last)) {
      case Kind::hard_state:
        co_await files_->hard_state.save(std::get<HardState>(last.what), last.number,
                                         files_->log.change());
        break;
      case Kind::known_starts: {
        std::vector<KnownStart> starts;
        for (const Change& change : run) starts.push_back(std::get<KnownStart>(change.what));
        co_await files_->hard_state.save(starts, last.number, files_->log.change());
        break;
      }
      case Kind::log: co_await files_->log.append(run, files_->hard_state.record()); break;
    }
    changes = changes.subspan(run.size());
  }
}

Task<> DiskStorage::record_clean_stop() { return files_->hard_state.stop(files_->log.change()); }

Task<std::vector<Entry>> DiskStorage::read(LogIndex first, LogIndex last, std::size_t bytes_max) {
  return files_->log.read(first, last, bytes_max);
}

// ---- Space ----

Space DiskStorage::space() const {
  return is_gone_ ? Space::exhausted : std::max(files_->log.space(), beside_database_);
}

Task<> DiskStorage::reserve() {
  if (!is_gone_ && (files_->log.needs_reserve() || is_time_to_look())) co_await watch_directory();
  if (is_gone_) co_return;  // another server's files may have its name now
  co_await files_->log.reserve();
  if (is_time_to_look() || database_reserve_ > 0) co_await watch_disk_use();
}

void DiskStorage::set_database_reserve(std::uint64_t bytes) {
  database_reserve_ = bytes;
  files_->log.set_database_reserve(bytes);
  files_->snapshots.set_database_reserve(bytes);
}

bool DiskStorage::needs_reserve() const {
  return files_->log.needs_reserve() || has_appended_much();
}

bool DiskStorage::has_appended_much() const {
  return appended_bytes_ >= std::min<std::uint64_t>(kDiskUseBytes, files_->log.segment_bytes());
}

bool DiskStorage::is_time_to_look() const {
  return now() - looked_ >= kDiskUseInterval || has_appended_much();
}

// The log may need two segments before it has deleted one.
std::uint64_t DiskStorage::spare_bytes() const {
  if (is_gone_) return UINT64_MAX;  // to delete old files would not help
  if (space() != Space::enough) return 0;
  return free_bytes_ - std::min(free_bytes_, 2 * files_->log.segment_bytes() + database_reserve_);
}

// Writes to open files still succeed. To stop would be simpler, but this process may have the last
// copy of the data.
Task<> DiskStorage::watch_directory() {
  is_gone_ = co_await files_->hard_state.is_gone();
  if (!is_gone_) co_return;
  log_error(
      "node={} event=directory_is_gone directory={} advice=\"it was deleted, moved or replaced, so "
      "this server counts its disk as full: make a backup before you stop the server\"",
      identity().self, quote(name()));
}

Task<> DiskStorage::watch_disk_use() {
  looked_ = now();
  appended_bytes_ = 0;
  DiskSpace disk;
  try {
    disk = co_await disk_space(files_->hard_state.directory());
  } catch (const Error&) {
    co_return;  // it is not permitted, and the server can do without
  }
  beside_database_ = space_beside_database(disk, database_reserve_);
  if (disk.used_bytes > 0) free_bytes_ = disk.free_bytes;  // else the file system does not say
  const std::uint64_t percent = used_percent_ = disk.used_percent;
  const bool is_news = percent > told_percent_ || now() - warned_ >= kWarnAgainAfter;
  if (percent < kWarnFromPercent) told_percent_ = 0;
  if (percent < kWarnFromPercent || !is_news) co_return;
  told_percent_ = percent;
  warned_ = now();
  log_warn(
      "node={} event=disk_fills_up used={}% directory=\"{}\" "
      "advice=\"free space or enlarge the file system: a leader with a full disk refuses writes\"",
      identity().self, percent, files_->hard_state.directory());
}

}  // namespace coracle::raft
