// Restores a cluster: from a backup, or from the directory of a server whose cluster has lost its
// majority. docs/operate/restore.md shows how operators use this.
//
// One server is enough. It bootstraps a new cluster together with the other members, which start
// with empty directories and get the data from it. Several servers may be restored, too, but all of
// them from copies of the same backup or directory: otherwise they refuse to bootstrap a cluster
// together. All members must be there for that. The new cluster gets a cluster id of its own, so
// its servers never talk to those of the old one, and never repeat the numbers of old sessions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coracle/raft/membership.h>
#include <coracle/raft/types.h>
#include <coracle/runtime/task.h>

namespace coracle::raft {

// A restore raises the fencing tokens (Command::fencing_token) to the microseconds since 1970,
// which no earlier cluster has reached. If the clock is behind the tokens, it raises them by this
// much: as many entries as a cluster appends in 115 days at 100,000 a second.
inline constexpr std::uint64_t kTokenMargin = 1'000'000'000'000;

// A server that gets the data, and the members of the new cluster.
class NewServer {
 public:
  // All members will vote. Without `members`, they are `self` and those of the old cluster, except
  // for learners that were not to become voters. Without `self`, it is the server whose old
  // directory is restored.
  explicit NewServer(const std::string& directory) : NewServer(directory, kNobody) {}
  NewServer(const std::string& directory, ServerId self, Addresses members = {})
      : directory_(directory.substr(0, directory.find_last_not_of('/') + 1)),
        self_(self),
        members_(std::move(members)) {}

  // Raises the tokens by at least this much, as for a cluster whose clock was ahead at a restore.
  // All restored servers need the same margin.
  void set_token_margin(std::uint64_t margin) { token_margin_ = margin; }
  [[nodiscard]] std::uint64_t token_margin() const { return token_margin_; }

  // Leaves out the command of an entry, and its other attempts with the same session or key. Each
  // keeps its index, and counts as refused: a timer is used up, and a retry gets CommandSkipped.
  // Data of cluster version 3 gets version 4 after its last entry.
  void skip(LogIndex entry) { skipped_.push_back(entry); }
  [[nodiscard]] const std::vector<LogIndex>& skipped() const { return skipped_; }
  // Leaves out all entries after this one. Both reach back to the oldest snapshot of a directory,
  // and all restored servers need the same entries. It also accepts a log whose end is damaged.
  void stop_at(LogIndex entry) { until_ = entry; }
  [[nodiscard]] std::optional<LogIndex> until() const { return until_; }

  // Mechanism: these refuse data that a program cannot serve, before the directory gets its name.
  struct Checks {
    // Returns    why data of this configuration is refused; an empty text if it is not.
    std::function<std::string(const Membership& configuration)> objection{};
    // Gets the path of the new snapshot, and throws to refuse it.
    std::function<Task<>(std::string path)> check_snapshot{};
  };
  void set_checks(Checks checks) { checks_ = std::move(checks); }
  [[nodiscard]] const Checks& checks() const { return checks_; }

  [[nodiscard]] const std::string& directory() const { return directory_; }
  [[nodiscard]] ServerId self() const { return self_; }
  [[nodiscard]] const Addresses& members() const { return members_; }
  // Returns    what is recorded about the members until they bootstrap the cluster: see Membership.
  //            The new cluster keeps the cluster version of the old cluster.
  [[nodiscard]] Membership membership(const Release& release = {}) const;

 private:
  std::string directory_;
  ServerId self_;
  Addresses members_;
  std::uint64_t token_margin_ = 0;
  Checks checks_;
  std::vector<LogIndex> skipped_;
  std::optional<LogIndex> until_;
};

// What the new server has: a snapshot, and entries after it. The first of them are known to have
// been committed, the others may have been.
struct Restored {
  LogPosition snapshot{};
  LogPosition last{};
  LogIndex committed = 0;
  std::int64_t log_time = 0;  // of the last entry: nanoseconds since 1970, by the leader's clock
  ServerId self = kNobody;
  Addresses members{};
  std::uint64_t fencing_token = 0;  // all new tokens are higher
  // The earliest and the last entry at which the source could have been stopped.
  LogIndex source_first = 0;
  LogIndex source_last = 0;
  bool was_upgraded = false;  // to cluster version 3 for the tokens, or to 4 for a skipped entry
  std::vector<LogIndex>
      skipped{};  // those that were named, and the other attempts of their commands
  // The old cluster's learners that were not to become voters. Those among `members` will vote.
  Addresses old_learners{};
  // The latest one. Its versions and its state machine say which programs can serve the data.
  Membership configuration{};
};

// Restores a snapshot file: a backup, or a file from the folder `snapshots` of a server.
//   Returns    when the directory would survive any crash.
//   Throws     Error when the file is damaged, the new directory exists, `self` is not among the
//              members, the margin would raise the tokens above 8 * 10^15, an entry cannot be left
//              out, or the disk fails. Then there is no new directory.
//   Canceled   throws, like that.
[[nodiscard]] Task<Restored> restore_backup(std::string file, NewServer server);

// Reads the next bytes of a backup into this buffer.
//   Returns    how many; 0 only at the end.
using ReadBackup = std::function<Task<std::size_t>(std::span<std::byte>)>;

// The same for a backup that can be read only once, as from a pipe. Errors call it `name`.
//   Throws     also what `read` throws, and Error if other data follows the backup.
//   Borrows    `read` until it returns.
[[nodiscard]] Task<Restored> restore_stream(std::string name, const ReadBackup& read,
                                            NewServer server);

// Continues with everything that the directory of a stopped server has: its last snapshot, and all
// entries after it, committed or not. The directory may come from any earlier release. Nothing is
// written to it, so it may be read-only.
//   Throws     also MustNotRun when the old directory is damaged, and Error when its server still
//              runs, or when it is from the first release, and `members` are missing.
[[nodiscard]] Task<Restored> restore_directory(std::string old_directory, NewServer server);

}  // namespace coracle::raft
