// The snapshots of a server: the folder `snapshots` of its directory, with one file for each.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coracle/raft/disk/snapshot_file.h>
#include <coracle/raft/log/messages.h>
#include <coracle/raft/log/term_runs.h>
#include <coracle/raft/snapshot.h>
#include <coracle/raft/snapshot_info.h>
#include <coracle/raft/types.h>
#include <coracle/runtime/task.h>

namespace coracle::raft {

struct ReceivedSnapshot {
  SnapshotHeader header{};
  SharedBytes configuration{};
};

// Keeps those that the log continues: usually two, so that there is another if the newest one is
// damaged. Belongs to one loop, and to the process that holds the lock of the server's directory.
class SnapshotFolder {
 public:
  // Opens the folder, and makes it if there is none. Deletes files that a crash left incomplete,
  // and snapshots that do not belong to this log: a snapshot is valid only if the log holds the
  // last entry that it includes, or begins right after it (S4). Files with other names, and
  // snapshots of other clusters, were put there by somebody else, and stay. Without `checks`, it
  // reads only their headers, until check() is called.
  //   Throws     MustNotRun when no snapshot is valid although the log does not begin with its
  //              first entry: `start on data/snapshots (the log begins after entry 42, ...)`. Error
  //              when the disk fails, or a file has an unknown format.
  //   Canceled   throws. It may be opened again.
  [[nodiscard]] static Task<SnapshotFolder> open(std::string_view server_directory,
                                                 ClusterId cluster, const TermRuns& log,
                                                 bool checks = true);
  // The same, but changes nothing: for a directory that is only copied.
  [[nodiscard]] static Task<SnapshotFolder> open_to_copy(std::string_view server_directory,
                                                         ClusterId cluster, const TermRuns& log);

  // Makes up for the check that open() has left out, if it has: deletes damaged snapshots.
  //   Throws     as open().
  [[nodiscard]] Task<> check(LogPosition beginning);

  // Returns    the valid snapshots, the newest last. That one was read whole, and is undamaged.
  [[nodiscard]] const std::vector<Snapshot>& kept() const { return kept_; }
  // Returns    the earliest entry whose state can be had from these and their log; 0 for the empty
  // one.
  [[nodiscard]] LogIndex earliest_state(LogPosition log_beginning) const {
    return log_beginning.index == 0 ? 0 : kept_.front().header.position.index;
  }
  // Returns    the newest one that includes no later entry.
  [[nodiscard]] std::optional<Snapshot> latest_up_to(LogIndex index) const;
  // Returns    the damage that was found, one sentence each.
  [[nodiscard]] const std::vector<std::string>& repairs() const { return repairs_; }

  // As in Storage. A snapshot that would take the last half of it fails as on a full disk.
  void set_database_reserve(std::uint64_t bytes) { database_reserve_ = bytes; }

  // Writes a snapshot.
  //   Returns    true when it would survive any crash; false if a newer one was received meanwhile:
  //              then it is deleted.
  //   Throws     Error when the disk fails or is full: then nothing is left of it, and the others
  //              stay.
  //   Canceled   throws; the next start deletes what is left of it.
  //   Borrows    `image` until it returns.
  //   Requires   no other save in progress.
  [[nodiscard]] Task<bool> save(SnapshotHeader header, StateImage& image);

  // ---- A snapshot that the leader sends ----
  // Stores a piece of its file, if it is the next one. The first piece of another snapshot starts
  // over; so does a restart.
  //   Returns    the offset of the piece that is needed next: the size of the file once it is
  //              complete and synced.
  //   Requires   that only one of these functions is called at a time.
  [[nodiscard]] Task<std::uint64_t> receive(const InstallSnapshot& piece);
  // Checks the complete file, and adds it to kept().
  //   Returns    what it contains; nothing if it is damaged, or differs from what `piece`, the last
  //              one, says.
  [[nodiscard]] Task<std::optional<ReceivedSnapshot>> accept_received(const InstallSnapshot& piece);
  // Returns    whether there are pieces of a snapshot that includes no later entry.
  [[nodiscard]] bool receives_at_most(LogIndex index) const {
    return incoming_ && incoming_->last <= index;
  }
  // Deletes the pieces so far, to free their space.
  [[nodiscard]] Task<> drop_received();

  // Deletes the snapshots that end before this entry.
  //   Requires   a later snapshot at which the durable log begins, or whose last entry it holds: a
  //              snapshot may include entries that this server's own log does not have yet.
  [[nodiscard]] Task<> delete_before(LogIndex index);

  // Deletes the snapshot with this id, if it is still kept.
  //   Requires   a newer one that is valid after any crash.
  [[nodiscard]] Task<> delete_damaged(std::uint64_t id);

  //   Requires   one of kept().
  [[nodiscard]] Task<SnapshotFileReader> read(const Snapshot& snapshot) const;
  // Reads a piece of a snapshot's file.
  //   Returns    up to `bytes_max` bytes from `offset` on; none at the end of the file.
  //   Throws     Error when there is no snapshot with this id (any more), or the disk fails.
  [[nodiscard]] Task<std::vector<std::byte>> read_piece(std::uint64_t id, std::uint64_t offset,
                                                        std::size_t bytes_max) const;
  [[nodiscard]] std::string path_of(const Snapshot& snapshot) const {
    return path_of(snapshot.header.position.index);
  }

 private:
  explicit SnapshotFolder(std::string directory) : directory_(std::move(directory)) {}

  static Task<SnapshotFolder> open_path(std::string above, ClusterId cluster, TermRuns log,
                                        bool cleans_up, bool checks);
  // Drops the newest snapshots from kept() while they are damaged, and adds their names.
  [[nodiscard]] Task<> drop_damaged(std::vector<std::string>& names);
  // Returns    whether the file may be deleted.
  [[nodiscard]] Task<bool> look_at(std::string name, ClusterId cluster, const TermRuns& log);
  [[noreturn]] void refuse(LogPosition beginning, const std::vector<std::string>& found) const;
  // Returns    the size of the file.
  [[nodiscard]] Task<std::uint64_t> write(std::string path, SnapshotHeader header,
                                          StateImage& image);
  [[nodiscard]] Task<> publish(std::string unfinished, LogIndex index);
  [[nodiscard]] std::string path_of(LogIndex index) const;

  std::string directory_;
  struct Incoming {
    std::uint64_t id = 0;
    LogIndex last = 0;
    std::uint64_t next = 0;
    File file;
  };

  std::vector<Snapshot> kept_;
  std::optional<Incoming> incoming_;
  std::vector<std::string> repairs_;
  bool is_checked_ = false;
  std::uint64_t database_reserve_ = 0;
};

// Returns    the name of a snapshot's file: `000000000000042.snapshot`.
[[nodiscard]] std::string snapshot_name(LogIndex index);

}  // namespace coracle::raft
