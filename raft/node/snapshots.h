// The snapshots of a node: the latest is restored at the start, new ones are taken while commands
// are applied, and those of the leader are received. (Raft §7; S1 to S9) Internal to node.h.
#pragma once

#include <cstdint>
#include <exception>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <coracle/raft/disk/snapshot_folder.h>
#include <coracle/raft/node/core.h>
#include <coracle/runtime/completion.h>
#include <coracle/runtime/condition.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/mutex.h>
#include <coracle/runtime/task.h>

namespace coracle::raft {

class Snapshots {
 public:
  explicit Snapshots(NodeCore& node) : node_(node), state_(node.state) {}

  // See Node::take_snapshot().
  [[nodiscard]] Task<Snapshot> take();
  // Takes an image of the state, and awaits `use` with it instead of writing it to the disk. There
  // is one image at a time, so no snapshot is taken meanwhile: once one is overdue, this fails.
  //   Throws     as take(), and what `use` throws.
  using Borrower = std::function<Task<>(const SnapshotHeader& header, StateImage& image)>;
  [[nodiscard]] Task<> lend(const Borrower& use);
  // Awaits `work` while there is no image, so that it can take one of its own.
  [[nodiscard]] Task<> hold_back(const std::function<Task<>()>& work);
  // Reads a snapshot's file. If it is damaged, takes a new snapshot in its place. (S8)
  //   Returns    whether it was damaged.
  //   Throws     Error when that fails.
  [[nodiscard]] Task<bool> replace_if_damaged(Snapshot snapshot);

  // ---- For the task that applies entries ----
  // Replaces the state of the state machine with that of the newest snapshot, if there is one.
  // `can_abandon`: see StateMachine::can_abandon_restore().
  //   Returns    that snapshot.
  [[nodiscard]] Task<std::optional<Snapshot>> restore(bool can_abandon);
  // Decides how much of the log there will be before the next snapshot.
  void schedule();
  // Counts the bytes of entries that were applied.
  void applied(std::uint64_t bytes);
  [[nodiscard]] std::uint64_t applied_bytes() const { return applied_bytes_; }
  // Returns whether take_image() should be called, between two batches of entries.
  [[nodiscard]] bool is_due() const;
  [[nodiscard]] Task<> take_image();

  // A task of the node, which writes images to the disk until it is canceled.
  [[nodiscard]] Task<> write_all();

  // Another one, which frees space without a new snapshot, for which there may be none. It deletes
  // what was kept for followers once the disk cannot spare that (S6), and all before the newest
  // snapshot if the next one would not fit (S4).
  [[nodiscard]] Task<> free_space();
  // To be called when the storage has looked at its space.
  void check_space() { space_checked_.set(); }
  // Counts the bytes of entries that are handed to the storage.
  void stores(std::span<const Change> changes);
  // Returns    whether this follower's log is about to take the space of its next snapshot, which
  //            needs no further entries. (S6)
  [[nodiscard]] bool is_outrun_by_log() const;
  // Makes the next snapshot due.
  void hurry();

  // Receives a piece of a snapshot from the leader.
  [[nodiscard]] Task<std::optional<AnyReply>> answer(const InstallSnapshot& request);
  // The node has ended: fails all calls of take().
  void end();

 private:
  using Wanted = std::shared_ptr<Completion<>>;
  [[nodiscard]] Wanted want_next();
  struct Taken {  // an image that is being written
    SnapshotHeader header{};
    std::unique_ptr<StateImage> image;
    std::vector<Wanted> wanted;
    std::uint64_t applied_total = 0;
  };

  class Abandonable;

  struct Loan {
    Taken taken{};
    Completion<> ready{};
  };

  [[nodiscard]] Task<> await_next();
  [[nodiscard]] Task<> use_loan(const Borrower& use);
  [[nodiscard]] Task<> await_overdue();
  // Returns    no image if the state machine has none.
  [[nodiscard]] Task<Taken> image_now();
  [[nodiscard]] Task<> take_image_for(std::shared_ptr<Loan> loan);
  // Logs the exception that is being handled, and returns it as an Error.
  [[nodiscard]] std::exception_ptr report(const std::exception& failure) const;
  void finish(const std::vector<Wanted>& wanted, const std::exception_ptr& failure);
  [[nodiscard]] LogPosition position_before_newest() const;
  void note_damage(const Snapshot& snapshot, const std::string& damage);
  void note_failure(const std::exception& failure);
  [[nodiscard]] Task<LogPosition> earliest_needed();
  [[nodiscard]] bool can_spare_space() const;
  [[nodiscard]] std::uint64_t interval() const;
  [[nodiscard]] Task<> delete_old();
  [[nodiscard]] Task<State::Piece> receive(const InstallSnapshot& piece, std::uint64_t& next);

  NodeCore& node_;
  State& state_;
  std::optional<Taken> taken_;
  std::vector<Wanted> wanted_;
  Condition image_taken_;
  std::shared_ptr<Loan> loan_;
  Mutex lending_;
  bool is_held_back_ = false;
  bool takes_image_ = false;
  Condition image_ended_;
  coracle::Event space_checked_;
  bool has_lacked_space_ = false;         // for a snapshot, since free_space() has looked
  std::optional<std::uint64_t> damaged_;  // the id of a snapshot that is still kept
  Mutex receiving_;                       // one piece at a time
  std::uint64_t applied_bytes_ = 0;       // of log entries, since the last snapshot
  std::uint64_t due_ = 0;                 // the next one is taken after this many
  // Roughly how many bytes of entries were stored, applied, and covered by a snapshot, since the
  // start.
  std::uint64_t stored_total_ = 0;
  std::uint64_t applied_total_ = 0;
  std::uint64_t covered_total_ = 0;
  std::optional<TimePoint> fails_since_;
  bool takes_snapshots_ = true;  // until the state machine turns out to have no images
};

}  // namespace coracle::raft
