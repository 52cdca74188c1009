#include <coracle/raft/disk/hard_state_file.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

#include <coracle/raft/disk/log_segment.h>
#include <coracle/raft/must_not_run.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/files/page_cache.h>
#include <coracle/runtime/random.h>

namespace coracle::raft {
namespace {

std::string file_in(const std::string& directory) { return directory + "/hard_state"; }

// A new server's directory must survive a crash, or its votes and entries would be lost. So the
// names of all directories above it are made durable, even those that an earlier start made before
// it crashed. (D1)
Task<> sync_names_above(std::string path) {
  for (std::string above = parent_directory(path);; above = parent_directory(above)) {
    try {
      co_await sync_directory(above);
    } catch (const Error& error) {
      // If this server may not read a directory, it has not made it either.
      if (error.code() != std::errc::permission_denied) throw;
    }
    if (above == "/" || above == ".") co_return;
  }
}

// The log is made after hard_state. So wherever a start crashed, there is no log without
// hard_state. (D8)
Task<bool> has_segments(std::string directory) {
  const bool exists = co_await file_exists(directory);
  if (!exists) co_return false;
  const std::vector<std::string> names = co_await list_directory(directory);
  co_return std::ranges::any_of(
      names, [](const std::string& name) { return segment_number(name).has_value(); });
}

Task<ReadHardState> read_or_refuse(File& file, std::string directory, ServerId self) {
  std::vector<std::byte> bytes(kHardStateFileBytes + 1);  // one more, to notice a longer file
  const std::size_t size = co_await file.read_at(bytes, 0);
  bytes.resize(size);
  ReadHardState found = read_hard_state(bytes, self);
  if (!found.refusal.empty()) throw MustNotRun(directory, found.refusal);
  co_return found;
}

}  // namespace

Task<HardStateFile> HardStateFile::open(std::string_view directory, ServerId self,
                                        std::uint64_t new_directory) {
  CORACLE_CHECK(self != kNobody, "a server's id must not be 0");
  return open_path(std::string(directory), self, new_directory);
}

Task<HardStateFile> HardStateFile::open_path(std::string path, ServerId self,
                                             std::uint64_t new_directory) {
  co_await make_directory(path);
  DirectoryLock lock = co_await DirectoryLock::acquire(path);
  const bool exists = co_await file_exists(file_in(path));
  if (exists) co_return co_await recover(std::move(lock), path, self);
  const bool has_log = co_await has_segments(path + "/log");
  if (has_log) {
    throw MustNotRun(
        path,
        "hard_state is missing, but there is a log. Without it this server could vote twice in a "
        "term: leave this server off (see \"Lost disk\" in docs/operate/cluster.md)");
  }
  co_await sync_names_above(path);
  while (new_directory == 0) new_directory = rng().next();
  const HardStateRecord first{.server = self, .incarnation = {.directory = new_directory}};
  co_return co_await make(std::move(lock), path, first);
}

Task<HardStateFile> HardStateFile::open_to_copy(std::string path, ServerId self) {
  DirectoryLock lock = co_await DirectoryLock::acquire_to_read(path);
  const bool exists = co_await file_exists(file_in(path));
  if (!exists) throw MustNotRun(path, "hard_state is missing");
  File file = co_await File::open(file_in(path), OpenMode::read);
  const ReadHardState found = co_await read_or_refuse(file, path, self);
  HardStateFile storage(path, std::move(lock), std::move(file), found.record);
  storage.repairs_ = found.repairs;
  co_return storage;
}

// Uses another name until the file is complete and synced, so that hard_state is never incomplete.
Task<HardStateFile> HardStateFile::make(DirectoryLock lock, std::string path,
                                        HardStateRecord first) {
  File file = co_await write_file(path, first);
  co_return HardStateFile(path, std::move(lock), std::move(file), first);
}

Task<File> HardStateFile::write_file(std::string directory, HardStateRecord record) {
  const std::string unfinished = file_in(directory) + ".new";
  const SlotWrite all = first_write(record);
  {
    File file = co_await File::open(unfinished, OpenMode::replace);
    co_await file.write_durably_at(all.bytes, all.offset);
  }
  co_await rename_file(unfinished, file_in(directory));
  co_await sync_directory(directory);
  co_return co_await File::open(file_in(directory), OpenMode::update);
}

// The record may be only in a cache, or in only one of its two copies. It is made durable in both
// before the previous record is overwritten, and before any message depends on it.
Task<HardStateFile> HardStateFile::recover(DirectoryLock lock, std::string path, ServerId self) {
  File file = co_await File::open(file_in(path), OpenMode::update);
  co_await drop_from_cache(file);
  const ReadHardState found = co_await read_or_refuse(file, path, self);

  HardStateFile storage(path, std::move(lock), std::move(file), found.record);
  storage.repairs_ = found.repairs;
  storage.must_be_replaced_ = found.must_be_replaced;
  if (found.must_be_replaced) co_return storage;
  const std::array<SlotWrite, 2> both = rewrites(found);
  co_await storage.write_and_sync(both[0]);
  co_await storage.write_and_sync(both[1]);

  co_await sync_directory(path);  // the file's name may not be durable yet either
  co_return storage;
}

Task<> HardStateFile::sync_name() const { return sync_names_above(directory_); }

// A save in progress may tear slots, so a damaged file proves nothing.
Task<bool> HardStateFile::is_gone() const {
  try {
    const std::string file = co_await read_file(file_in(directory_));
    const ReadHardState found = read_hard_state(std::as_bytes(std::span(file)), newest_.server);
    const bool is_readable = found.record.server != kNobody;
    if (!is_readable) co_return false;
    co_return found.record.incarnation.directory != newest_.incarnation.directory;
  } catch (const Error& error) {
    co_return error.code() == std::errc::no_such_file_or_directory;
  }
}

Task<> HardStateFile::start(LogMark log) {
  HardStateRecord record = newest_;
  ++record.incarnation.start;
  std::vector<std::uint64_t>& draws = record.starts.draws;
  std::vector<std::uint32_t>& checkpoints = record.starts.checkpoints;
  checkpoints.resize(draws.size());
  if (draws.size() == kDrawsKept) {
    draws.erase(draws.begin());
    checkpoints.erase(checkpoints.begin());
  }
  draws.push_back(rng().next());
  checkpoints.push_back(1);
  record.log = log;
  return replace_by(record);
}

// Nothing depends on a save that was canceled, and the first of these replaces it.
Task<> HardStateFile::stop(ChangeNumber log_change) {
  failed_ = false;
  HardStateRecord record = newest_;
  record.log.change = log_change;
  co_await replace_by(std::move(record));
  co_await replace_by(newest_);
}

Task<> HardStateFile::save(HardState hard_state, ChangeNumber change, ChangeNumber log_change) {
  HardStateRecord record = next(change, log_change);
  record.hard_state = hard_state;
  return replace_by(std::move(record));
}

Task<> HardStateFile::save(const std::vector<KnownStart>& starts, ChangeNumber change,
                           ChangeNumber log_change) {
  HardStateRecord record = next(change, log_change);
  for (const KnownStart& start : starts) record.starts.note(start, record.server);
  return replace_by(std::move(record));
}

HardStateRecord HardStateFile::next(ChangeNumber change, ChangeNumber log_change) const {
  CORACLE_CHECK(change > newest_.change, "changes must be saved in order");
  CORACLE_CHECK(log_change >= newest_.log.change, "the durable part of the log must not shrink");
  HardStateRecord record = newest_;
  record.change = change;
  record.log.change = log_change;
  return record;
}

Task<> HardStateFile::replace_by(HardStateRecord record) {
  if (failed_) throw Error(EIO, "write", file_.path() + " (an earlier write was not completed)");
  ++record.saved;
  if (must_be_replaced_) {
    failed_ = true;
    file_ = co_await write_file(directory_, record);
    must_be_replaced_ = failed_ = false;
  } else {
    co_await write_and_sync(save_write(record));
  }
  newest_ = record;
}

// After a failure the state of the disk is unknown.
Task<> HardStateFile::write_and_sync(SlotWrite slots) {
  failed_ = true;
  co_await file_.write_durably_at(slots.bytes, slots.offset);
  failed_ = false;
}

}  // namespace coracle::raft
