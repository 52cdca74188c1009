// The disk of a simulated host, with fault injection.
//
//   sim::Disk& disk = host.disk();
//   disk.fail({.action = FileAction::datasync});       // the next datasync: EIO
//   disk.fail({.error = ENOSPC, .nth = 7});            // the seventh operation from now
//   disk.observe([&](std::uint64_t nth, const FileCall&) { if (nth == 12) host.crash_machine(); });
//   disk.flip_bit("/data/hard_state", 40, 3);
//
// Programs use it through runtime/file.h, with the results and errno values of Linux on ext4.
// Relative paths start at the root. / and /tmp exist; temporary directories are created in /tmp.
//
// Durability:
// - Until a power failure, programs read the data that was written last, whether or not it was
//   synced.
// - A successful datasync makes the bytes and the size of a file durable, as they are when it ends,
//   but not the file's name.
// - Syncing a directory makes the names in it durable: all files and directories created, renamed
//   and removed in it so far. It does not cover the directories below it.
// - A rename within one directory is a single change. If a file is renamed from one directory to
//   another, the old name stays until the new one is durable, but both may exist; so sync both
//   directories. If a directory is moved to another directory, the move is durable immediately,
//   together with all names that were changed before it, because journals keep such moves atomic.
//
// After a power failure:
// - Each directory has its durable names, plus the first few of the later changes, in order. The
//   seed determines how many, for each directory. Files and directories without a name are gone.
// - For each file, the seed chooses which unsynced changes survive:
//   - none of them;
//   - all of them;
//   - the first few writes and size changes, with the next write cut at a sector; or
//   - in each sector of 512 bytes, what one of the writes had left there. So writes may be torn and
//     out of order.
//   A file may be longer, with zeros where a write is missing, or shorter although data after its
//   end had been written. Truncations stay in order: data removed by one that survived does not
//   come back.
// - Caches are empty: programs read the durable data.
//
// A failed datasync leaves in each sector what one of the writes had left there, chosen at random,
// and one of the sizes since the last truncation. The other data stays readable, but no later
// datasync makes it durable unless its sector is written again: Linux forgets data that it could
// not write (found with PostgreSQL in 2018). If the sector has never reached the disk, not even
// that helps: writing and syncing it succeeds, and it still has zeros after a power failure, as on
// ext4 under Linux 6.12. Failing to sync a directory changes nothing.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <coracle/runtime/core/file_request.h>
#include <coracle/runtime/random.h>
#include <coracle/runtime/sim/disk_faults.h>
#include <coracle/runtime/time.h>

namespace coracle::sim {

class DiskFiles;

// The two states of a disk.
enum class DiskView : std::uint8_t {
  cached,   // the state that programs see
  durable,  // the state that is certain to survive a power failure
};

// Where a bit was flipped.
struct FlippedBit {
  std::string path;
  std::uint64_t byte;
  unsigned bit;
};

// A fault or a loss that the disk caused, for the trace. `path` is valid only during the call.
struct DiskDecision {
  std::string_view what;  // "fail", "interrupt", "lose_power", "flip_bit"
  std::string_view how;   // the action that failed or was interrupted; what was kept
  std::string_view path;
  std::int64_t value = 0;  // the errno value; of a flipped bit, its number in the file
};

// The disk of one simulated host: its files, its faults, and what survives a power failure.
class Disk {
 public:
  // `random` is the source of everything random here, and must outlive the disk.
  explicit Disk(Random& random);
  Disk(const Disk&) = delete;
  Disk& operator=(const Disk&) = delete;
  ~Disk();

  // ---- Errors ----

  // Makes one operation fail. Operations are counted when they take effect, which is when they end.
  // A failed write may have written some of its first sectors; for a failed datasync, see the top
  // of this header; any other failed operation has no effect. You can plan several faults.
  //   Requires   nth > 0; an errno value.
  void fail(const DiskFault& fault) { faults_.fail(fault); }

  // Makes each operation (of that kind) fail with this probability, which replaces any earlier one;
  // 0 turns it off.
  void fail_by_chance(double probability, int error = EIO);
  void fail_by_chance(FileAction action, double probability, int error = EIO);

  // Limits the total size of the files to `bytes` bytes, in sectors of 512; holes take no space.
  // Operations that exceed the limit fail with ENOSPC; a write may have written the sectors that
  // did fit.
  void set_capacity(std::optional<std::uint64_t> bytes);

  // Flips a bit of a file, in the cache and, if that byte is on the disk, there too.
  //   Requires   a file that is longer than `byte`; bit < 8.
  void flip_bit(std::string_view path, std::uint64_t byte, unsigned bit);

  // The same for a random bit of the files at or below `path`.
  //   Returns    which bit; nothing if the files are empty.
  std::optional<FlippedBit> flip_drawn_bit(std::string_view path = "/");

  // ---- Time ----
  // Sets how long operations take that begin from now on.
  void set_delays(const DiskDelays& delays) { faults_.delays = delays; }
  [[nodiscard]] const DiskDelays& delays() const { return faults_.delays; }

  // Makes each operation that begins from now on take `extra` longer. Replaces an earlier `extra`.
  void slow_down(Duration extra);

  // Makes the disk hang: no operation ends before release(), whether it has begun already or begins
  // later. After release(), all overdue operations end immediately. The hang counts as a fault that
  // was met (met_fault()) if an operation begins during it.
  void hold() { held_ = true; }
  void release();
  [[nodiscard]] bool held() const { return held_; }

  // Removes all faults: planned ones, random ones, delays beyond the default, a hang, and the limit
  // of the capacity. Data that is already lost or damaged stays so.
  void heal();

  // ---- Observing ----
  // Calls `observer` when an operation begins, with the number of operations that have begun since
  // this call, including this one. It may crash the host. An empty function turns it off.
  void observe(std::function<void(std::uint64_t nth, const FileCall& call)> observer);

  // Calls `observer` for each fault and each loss. An empty function turns it off.
  void observe_decisions(std::function<void(const DiskDecision&)> observer);

  // Returns    whether any planned fault has occurred: an error, a lack of space, a hang.
  [[nodiscard]] bool met_fault() const { return faults_.met(); }

  // Returns    how many operations have begun.
  [[nodiscard]] std::uint64_t operations() const { return begun_; }

  // Returns    a number that changes whenever the durable state changes. Compare it to find out
  //            whether you must read that state again.
  [[nodiscard]] std::uint64_t version() const { return version_; }

  // ---- From outside, without time and faults ----
  // Returns    the content of a file; nothing if there is no such file.
  [[nodiscard]] std::optional<std::string> read_file(std::string_view path,
                                                     DiskView view = DiskView::cached) const;
  // The same for at most so many bytes from an offset.
  [[nodiscard]] std::optional<std::string> read_file(std::string_view path, DiskView view,
                                                     std::uint64_t offset, std::size_t bytes) const;
  // Returns    whether there is such a file or directory.
  [[nodiscard]] bool exists(std::string_view path, DiskView view = DiskView::cached) const;
  // Returns    the names in a directory, sorted; none if there is no such directory.
  [[nodiscard]] std::vector<std::string> list(std::string_view path,
                                              DiskView view = DiskView::cached) const;
  // Creates a file with that content, or replaces its content. Also creates missing parents.
  // Durable immediately, together with all names in the parent directories.
  //   Requires   a path that is not a directory, and not below a file.
  void write_file(std::string_view path, std::string_view content);
  // Returns    how many descriptors programs have open.
  [[nodiscard]] std::size_t open_descriptors() const;

  // ---- For the host and its back end ----
  // What begin() returns while the disk hangs.
  static constexpr Duration kHeld = Duration::max();

  // Begins an operation: counts it, calls the observer, and decides how long it takes.
  //   Returns    that duration; kHeld if it ends some time after release().
  [[nodiscard]] Duration begin(const FileCall& call);

  // Ends an operation: it takes effect for the process `pid`, or fails.
  //   Requires   !held(): while the disk hangs, operations that are due wait for release().
  [[nodiscard]] runtime_detail::FileResult perform(const FileCall& call, int pid);

  // Called instead of perform() if the process dies during the operation. None, part (the first
  // sectors of a write) or all of it takes effect. Nothing stays open, and the caller's buffers are
  // not changed.
  void interrupt(const FileCall& call, int pid);

  // Closes a descriptor that perform() opened, and releases its lock.
  //   Requires   a descriptor that is open.
  void close(int descriptor);

  // Called when a process has ended: closes its descriptors.
  void end_process(int pid);

  // Called on a power failure (see above), when all processes have ended: closes their descriptors.
  void lose_power();

  // Makes each release() call `observer`: waiting operations may end then.
  void at_release(std::function<void()> observer) { at_release_ = std::move(observer); }

 private:
  void tell(const DiskDecision& decision) const;

  Random& random_;
  DiskFaultPlan faults_;
  std::unique_ptr<DiskFiles> files_;
  bool held_ = false;
  std::uint64_t begun_ = 0;
  std::uint64_t observed_ = 0;
  std::uint64_t version_ = 0;
  std::function<void(std::uint64_t, const FileCall&)> observer_;
  std::function<void(const DiskDecision&)> decisions_;
  std::function<void()> at_release_;
};

}  // namespace coracle::sim
