// Durable storage of a server: the interface that a node uses. Coracle comes with DiskStorage
// (disk_storage.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include <coracle/raft/log/configurations.h>
#include <coracle/raft/log/entry.h>
#include <coracle/raft/log/log.h>
#include <coracle/raft/membership.h>
#include <coracle/raft/types.h>
#include <coracle/runtime/task.h>

namespace coracle::raft {

// An entry was appended after the last one.
struct AppendedEntry {
  LogIndex index = 0;
  Entry entry{};
  LogIndex committed = 0;  // the last entry that was known to be committed then

  friend bool operator==(const AppendedEntry&, const AppendedEntry&) = default;
};

// All entries after `last` were removed.
struct Truncation {
  LogPosition last{};

  friend bool operator==(const Truncation&, const Truncation&) = default;
};

// The log begins here from now on: entries up to this position are forgotten. The first one comes
// before all entries. The log records this, so that no loss of a file can change it.
struct Beginning {
  LogPosition position{};
  SharedBytes configuration{};  // as of this position, encoded by encode() of membership.h
  std::int64_t log_time = 0;    // the latest of any entry so far
  bool emptied = false;         // the entries after it are forgotten, too (installation)

  friend bool operator==(const Beginning&, const Beginning&) = default;
};

// One durable change of a server. All of them, of whatever kind, are numbered in one sequence, and
// none is durable before an earlier one. A number is never used twice, over all incarnations.
// Starts::note() says what a KnownStart changes.
struct Change {
  ChangeNumber number = 0;
  std::variant<HardState, AppendedEntry, Truncation, Beginning, KnownStart> what{};

  friend bool operator==(const Change&, const Change&) = default;
};

// What a server recovers at its start, already rewritten and synced.
struct Recovered {
  HardState hard_state{};
  ChangeNumber change = 0;          // the last change that is included
  Log log{};                        // without its entries: they are read when they are needed
  Configurations configurations{};  // empty before the cluster is bootstrapped
  Starts starts{};
  LogPosition snapshot{};  // the last entry of the newest snapshot; {0, 0} if there is none
  LogIndex committed = 0;  // the last entry that is known to be committed
  // The directory comes from the first release, which stored no configuration: the id that its
  // cluster had there. Nothing once there is a configuration.
  std::optional<ClusterId> first_release_cluster{};
};

class SnapshotFolder;  // disk/snapshot_folder.h

// What a storage has space for, even if others fill the disk.
enum class Space : std::uint8_t {
  enough,
  low,        // the disk is full: entries in progress fit, but no new commands
  exhausted,  // only the first entry of a new leader fits
};

// Belongs to one loop, and to one node. recovered() is valid until the first write.
class Storage {
 public:
  Storage() = default;
  Storage(const Storage&) = delete;
  Storage& operator=(const Storage&) = delete;
  virtual ~Storage() = default;

  // Returns    its name for error messages: the directory.
  [[nodiscard]] virtual std::string name() const = 0;
  // Returns    who this server is in this incarnation; cluster 0 before the cluster is
  //            bootstrapped.
  [[nodiscard]] virtual Identity identity() const = 0;
  // Returns    the state that was stored before this start.
  [[nodiscard]] virtual const Recovered& recovered() const = 0;
  // Returns    the damage that was found and repaired, one sentence each.
  [[nodiscard]] virtual const std::vector<std::string>& repairs() const = 0;

  // Stores changes, in order.
  //   Returns    when all of them would survive any crash.
  //   Throws     Error when it fails. Nobody knows then what is stored, and a second try might
  //              report success for changes that are lost: so every later call fails, too.
  //   Canceled   throws. All of the changes may be stored, or only the first few or none; every
  //              later call fails, as after a failure.
  //   Borrows    `changes` until it returns.
  //   Requires   no other write in progress; at least one change; numbers that increase, starting
  //              after that of recovered() or of the last write.
  [[nodiscard]] virtual Task<> write(std::span<const Change> changes) = 0;

  // The server stops in order: records that, so that the next start takes no damage for a write
  // that a crash has interrupted.
  //   Throws     Error when it fails.
  //   Requires   no call in progress; no write that has failed, although one may have been
  //              canceled; no write afterwards.
  [[nodiscard]] virtual Task<> record_clean_stop() { co_return; }

  // Reads entries back, even while a write is in progress.
  //   Returns    the entries from `first` to `last`, or only the first few of them: at least one,
  //              and as many as fit into about `bytes_max` bytes. Nothing if the log has begun
  //              after `first` in the meantime: look again at what is needed.
  //   Throws     Error when it fails, or when entries are lost: it never skips one.
  //   Canceled   throws.
  //   Requires   1 <= first <= last; that all of these entries have been written, once.
  [[nodiscard]] virtual Task<std::vector<Entry>> read(LogIndex first, LogIndex last,
                                                      std::size_t bytes_max) = 0;

  // Returns    where snapshots are kept; nothing if this storage has no place for them. The type is
  //            internal: a storage of your own can only pass on the result of a DiskStorage.
  [[nodiscard]] virtual SnapshotFolder* snapshots() { return nullptr; }

  [[nodiscard]] virtual Space space() const { return Space::enough; }
  // Returns    how full its file system was at a recent reserve(); 0 if that is unknown.
  [[nodiscard]] virtual std::uint64_t used_percent() const { return 0; }
  // Returns    how many bytes it could do without then; the maximum if that is unknown.
  [[nodiscard]] virtual std::uint64_t spare_bytes() const { return UINT64_MAX; }
  // Reserves space for the next writes, if it is time to, and frees what is no longer needed. Call
  // it after each write, once a minute, and more often while space is short: others may have freed
  // some. That can take long, so writes continue meanwhile.
  //   Throws     Error when it fails, but not for lack of space, which space() reports.
  //   Canceled   throws.
  //   Requires   no other call of this function in progress.
  [[nodiscard]] virtual Task<> reserve() { co_return; }
  // Returns    false if the call of reserve() after the latest write may be left out.
  [[nodiscard]] virtual bool needs_reserve() const { return true; }
  // From the next reserve() on, space() also reports a lack while its file system has less than
  // this free. A node calls it if its state machine has a database.
  virtual void set_database_reserve(std::uint64_t /*bytes*/) {}
};

}  // namespace coracle::raft
