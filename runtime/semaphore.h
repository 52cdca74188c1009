// Semaphore: at most n at a time.
//
//   Semaphore slots(3);
//   for (;;) {
//     Request request = co_await next_request();
//     Semaphore::Permit slot = co_await slots.acquire();  // before spawn(): so the clients wait
//     group.spawn("handle", handle, std::move(request), std::move(slot));
//   }
#pragma once

#include <cstddef>
#include <optional>
#include <utility>

#include <coracle/runtime/core/permits.h>

namespace coracle {

// Fibers get permits first come, first served: a released permit goes to the fiber that has waited
// longest. Belongs to one loop, and must outlive its permits and waiters.
class Semaphore {
  struct Kind {
    static constexpr const char* kObject = "a Semaphore";
    static constexpr const char* kWaitsFor = "a permit";
  };

 public:
  class Permit;
  using Acquire = runtime_detail::Permits<Kind, Permit>::Acquire;

  explicit Semaphore(std::size_t permits) : permits_(permits) {}

  // Waits for a permit.
  //   Returns    a Permit, which is released when it is destroyed.
  //   Canceled   throws, without a permit; if it already has a permit, returns it.
  //   Borrows    this semaphore, until the permit is destroyed.
  [[nodiscard]] Acquire acquire() { return Acquire(permits_); }

  // Takes a permit if one is free.
  //   Returns    a Permit, or nothing.
  [[nodiscard]] std::optional<Permit> try_acquire();

  // Adds permits: ones that were detached by Permit::keep(), or new ones. Waiters are served first.
  void release(std::size_t permits = 1) { permits_.release(permits); }

  // How many permits are free.
  [[nodiscard]] std::size_t available() const { return permits_.available(); }

 private:
  runtime_detail::Permits<Kind, Permit> permits_;
};

// Holds one permit. Movable.
class [[nodiscard]] Semaphore::Permit {
 public:
  Permit(Permit&& other) noexcept : permits_(std::exchange(other.permits_, nullptr)) {}
  Permit& operator=(Permit&& other) noexcept {
    if (this != &other) {
      release();
      permits_ = std::exchange(other.permits_, nullptr);
    }
    return *this;
  }
  Permit(const Permit&) = delete;
  Permit& operator=(const Permit&) = delete;
  ~Permit() { release(); }

  // Releases early; has no effect if it holds no permit.
  void release() {
    if (permits_ != nullptr) std::exchange(permits_, nullptr)->release();
  }
  // Detaches the permit from this object: it stays taken until Semaphore::release() is called.
  void keep() { permits_ = nullptr; }
  [[nodiscard]] bool holds() const { return permits_ != nullptr; }

 private:
  friend class runtime_detail::Permits<Kind, Permit>;
  explicit Permit(runtime_detail::Permits<Kind, Permit>& permits) : permits_(&permits) {}

  runtime_detail::Permits<Kind, Permit>* permits_;
};

inline std::optional<Semaphore::Permit> Semaphore::try_acquire() { return permits_.try_acquire(); }

}  // namespace coracle
