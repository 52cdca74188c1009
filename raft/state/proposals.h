// Commands that this server appended as leader, and the callers that wait for their results.
#pragma once

#include <cstddef>
#include <deque>

#include <coracle/raft/log/messages.h>
#include <coracle/raft/types.h>
#include <coracle/runtime/completion.h>

namespace coracle::raft {

// Waits for the result of one command. Lives in the frame of the caller that proposed it, and may
// be destroyed at any time.
class Proposal {
 public:
  Proposal() = default;
  Proposal(const Proposal&) = delete;
  Proposal& operator=(const Proposal&) = delete;
  ~Proposal() {
    if (forget_ != nullptr) *forget_ = nullptr;
  }

  Completion<CommandResult> result;

 private:
  friend class Proposals;
  Proposal** forget_ = nullptr;  // the pointer to it in Proposals, while there is one
};

// Each proposal ends exactly once: with its result, or when the leadership ends in which it was
// made.
class Proposals {
 public:
  Proposals() = default;
  Proposals(const Proposals&) = delete;
  Proposals& operator=(const Proposals&) = delete;
  ~Proposals();

  // Return     whether all commands have their results; and how many bytes of commands have none.
  [[nodiscard]] bool empty() const { return slots_.empty(); }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

  // A command was appended at `index`.
  //   Requires   an index higher than all before.
  void add(LogIndex index, std::size_t bytes, Proposal& proposal);
  // The entry at `index` was applied. Does nothing if it was not proposed here.
  //   Requires   calls in the order of the indexes.
  void complete(LogIndex index, Outcome outcome, const SharedBytes& result);
  // The leadership ends: nobody knows what becomes of the others. (L4, R4)
  void end_all();

 private:
  struct Slot {
    LogIndex index;
    std::size_t bytes;
    Proposal* proposal;  // null when the caller no longer waits
  };

  [[nodiscard]] Proposal* take(LogIndex index);

  std::deque<Slot> slots_;  // a deque, because Proposal points into it: slots must not move
  std::size_t bytes_ = 0;
};

}  // namespace coracle::raft
