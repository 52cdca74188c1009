// What a server's disk would still hold of its term, vote and log if the machine lost power now.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <coracle/raft/disk/hard_state.h>
#include <coracle/raft/disk/log_record.h>
#include <coracle/raft/log/term_runs.h>
#include <coracle/raft/membership.h>
#include <coracle/raft/types.h>
#include <coracle/runtime/sim/disk.h>

namespace coracle::raft::sim {

// Small segments, so that short runs go through many of them.
inline constexpr std::size_t kSegmentBytes = std::size_t{16} << 10;

class DiskInspector {
 public:
  // For the server `self` with its data in `directory`. Borrows the disk.
  DiskInspector(const coracle::sim::Disk& disk, std::string directory, ServerId self);

  // From now on the server uses another directory, and has lost its old data.
  void move_to(std::string directory);
  // Returns    whether it has lost its data: such a server never votes again.
  [[nodiscard]] bool was_lost() const { return was_lost_; }
  void is_new_member() { was_lost_ = false; }

  // Returns    term and vote; 0 for both if there is no record that a start would accept.
  [[nodiscard]] HardState read() const;

  // Returns    the starts of its peers that it would remember.
  [[nodiscard]] std::vector<KnownStart> known_starts() const;

  // Returns    whether it has a snapshot that ends with one of these entries.
  [[nodiscard]] bool has_snapshot(LogIndex first, LogIndex last) const;
  // Returns    whether a start would find a snapshot that its log continues; also if it needs none.
  [[nodiscard]] bool can_restore() const;

  // Returns    the terms of the entries of its log. Only what was added since the last call is
  //            read, and nothing while the disk stays the same.
  [[nodiscard]] const TermRuns& log() const;
  // Returns    the same as the last call of log() did.
  [[nodiscard]] const TermRuns& log_as_read() const { return terms_; }
  // Returns    whether its log holds this entry, or held it before other entries replaced it, as
  //            far as the disk still shows that.
  [[nodiscard]] bool has_held(LogPosition position) const;
  // To be called when the server starts: it may find less than was written, and write it again.
  void read_again() const;

 private:
  // Entries of one term that were deleted.
  struct Deleted {
    LogIndex first = 0;
    LogIndex last = 0;
    Term term = 0;
  };

  [[nodiscard]] std::optional<HardStateRecord> read_record() const;
  [[nodiscard]] std::optional<std::uint64_t> read_segment() const;
  [[nodiscard]] std::optional<std::uint64_t> first_segment_after(std::uint64_t number) const;
  void delete_after(LogIndex last) const;
  void take(const LogRecord& record) const;

  const coracle::sim::Disk& disk_;
  std::string directory_;
  bool was_lost_ = false;
  const ServerId self_;

  // How far the log has been read, and of which version of the disk.
  mutable std::optional<std::uint64_t> version_;
  mutable TermRuns terms_;
  mutable std::vector<Deleted> deleted_;
  mutable std::uint64_t segment_ = 0;
  mutable std::size_t offset_ = 0;
  mutable std::uint64_t seed_ = 0;
};

// Returns    whether the log holds this entry, or begins after it: then a snapshot includes it.
[[nodiscard]] bool holds(const TermRuns& log, LogPosition position);

// Writes a member's directory to the disk, durably, as if the server had run once before: all
// members have met, and the log has entries of the given terms, without commands. With release 0 in
// `members`, it is as the first release left it.
//   Requires   that no process runs there; a term that is not lower than those of the log.
void write_directory(coracle::sim::Disk& disk, const std::string& directory,
                     const Membership& members, ServerId self, const HardState& hard_state,
                     const std::vector<Term>& log);

// Copies the directory of a server as it is now, perhaps to another disk.
//   Requires   that no process runs there.
void copy_directory(const coracle::sim::Disk& disk, const std::string& from,
                    coracle::sim::Disk& other, const std::string& to);

}  // namespace coracle::raft::sim
