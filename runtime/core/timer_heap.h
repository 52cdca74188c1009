// The deadlines of a loop: a 4-ary heap of nodes that live in the objects that wait for them.
// Arming a timer allocates no memory for it (the array of pointers grows by doubling) and makes no
// system call. Internal; users include sleep.h and timeout.h.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include <coracle/runtime/core/build_mode.h>
#include <coracle/runtime/time.h>

namespace coracle::runtime_detail {

// One deadline. Lives in the frame or object that waits for it.
class TimerNode {
 public:
  TimerNode() = default;
  TimerNode(const TimerNode&) = delete;
  TimerNode& operator=(const TimerNode&) = delete;

  [[nodiscard]] bool armed() const { return index_ != kUnarmed; }
  [[nodiscard]] TimePoint deadline() const { return deadline_; }

 protected:
  // For a node that stores the deadline before it is armed.
  explicit TimerNode(TimePoint deadline) : deadline_(deadline) {}
  ~TimerNode() = default;

 private:
  friend class TimerHeap;
  static constexpr std::size_t kUnarmed = static_cast<std::size_t>(-1);

  // Called once, after the node has left the heap.
  virtual void expired() = 0;

  TimePoint deadline_{};
  std::uint64_t sequence_ = 0;
  std::size_t index_ = kUnarmed;
};

class TimerHeap {
 public:
  // Adds a node. Equal deadlines expire in the order in which they were armed.
  //   Requires   a node that is not armed, and that is not moved until it has expired or was
  //              removed.
  void arm(TimerNode& node, TimePoint deadline);
  // The same, but among equal deadlines the one with the lower `order` expires first.
  void arm(TimerNode& node, TimePoint deadline, std::uint64_t order);

  // Removes a node. Has no effect if it is not armed.
  void disarm(TimerNode& node);

  // The earliest deadline; kNever if there is none.
  [[nodiscard]] TimePoint earliest() const {
    return entries_.empty() ? kNever : entries_.front().deadline;
  }

  // Removes each node whose deadline is not after `now`, earliest first, and calls expired(). Nodes
  // that expired() arms are left for the next call.
  //   Returns    how many expired.
  std::size_t expire(TimePoint now);

  // Removes the first node, whatever the time, and calls expired().
  //   Requires   that there is one.
  void expire_first();

  [[nodiscard]] std::size_t size() const { return entries_.size(); }

  // Removes all nodes without calling expired(). For tearing down the loop's fibers.
  void clear();

 private:
  struct Entry {
    TimePoint deadline;
    TimerNode* node;
  };

  [[nodiscard]] static bool before(const Entry& left, const Entry& right);
  void place(std::size_t index, Entry entry);
  void sift_up(std::size_t index, Entry entry);
  void sift_down(std::size_t index, Entry entry);

  std::vector<Entry> entries_;
  std::uint64_t sequence_ = 0;
};

}  // namespace coracle::runtime_detail
