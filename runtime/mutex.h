// Mutex: one fiber at a time, also across awaits.
#pragma once

#include <optional>
#include <utility>

#include <coracle/runtime/core/permits.h>

namespace coracle {

// The fibers of a loop take turns, so you need a mutex only for a critical section that contains an
// await. Fibers get the lock first come, first served: unlocking passes it to the fiber that has
// waited longest. Not recursive: a fiber that locks it twice deadlocks. Belongs to one loop, and
// must outlive its guards and waiters.
class Mutex {
  struct Kind {
    static constexpr const char* kObject = "a Mutex";
    static constexpr const char* kWaitsFor = "a mutex";
  };

 public:
  class Guard;
  using Lock = runtime_detail::Permits<Kind, Guard>::Acquire;

  // Waits until it is this fiber's turn.
  //   Returns    a Guard, which unlocks when it is destroyed.
  //   Canceled   throws, without the lock; if it already has the lock, returns the guard.
  //   Borrows    this mutex, until the guard is destroyed.
  [[nodiscard]] Lock lock() { return Lock(turn_); }

  // Locks it if it is free.
  //   Returns    a Guard, or nothing.
  [[nodiscard]] std::optional<Guard> try_lock();

  [[nodiscard]] bool locked() const { return turn_.available() == 0; }

 private:
  runtime_detail::Permits<Kind, Guard> turn_{1};
};

// Holds a mutex. Movable.
class [[nodiscard]] Mutex::Guard {
 public:
  Guard(Guard&& other) noexcept : turn_(std::exchange(other.turn_, nullptr)) {}
  Guard& operator=(Guard&& other) noexcept {
    if (this != &other) {
      unlock();
      turn_ = std::exchange(other.turn_, nullptr);
    }
    return *this;
  }
  Guard(const Guard&) = delete;
  Guard& operator=(const Guard&) = delete;
  ~Guard() { unlock(); }

  // Unlocks early; has no effect if it no longer holds the mutex.
  void unlock() {
    if (turn_ != nullptr) std::exchange(turn_, nullptr)->release();
  }
  [[nodiscard]] bool holds() const { return turn_ != nullptr; }

 private:
  friend class runtime_detail::Permits<Kind, Guard>;
  explicit Guard(runtime_detail::Permits<Kind, Guard>& turn) : turn_(&turn) {}

  runtime_detail::Permits<Kind, Guard>* turn_;
};

inline std::optional<Mutex::Guard> Mutex::try_lock() { return turn_.try_acquire(); }

}  // namespace coracle
