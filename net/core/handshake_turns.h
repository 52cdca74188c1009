// Who may compute next while connections are being encrypted. A step of a handshake keeps the loop
// busy for about a millisecond, so a thousand clients that connect at once would keep everything
// else waiting: heartbeats, for example. Here they take turns, and the loop looks for other input
// in between.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include <coracle/runtime/event.h>
#include <coracle/runtime/task.h>

namespace coracle::net {

class HandshakeTurns {
 public:
  explicit HandshakeTurns(std::size_t at_once = 1) : free_(at_once) {}

  // The right to go on, until it is destroyed.
  class Turn {
   public:
    explicit Turn(HandshakeTurns& turns) : turns_(&turns) {}
    Turn(Turn&& other) noexcept : turns_(std::exchange(other.turns_, nullptr)) {}
    Turn& operator=(Turn&&) = delete;
    ~Turn() {
      if (turns_ != nullptr) turns_->pass_on();
    }

   private:
    HandshakeTurns* turns_;
  };

  // Who comes first.
  enum class Step : std::uint8_t {
    urgent,  // any step of a connection of Encryption::urgent()
    go_on,   // with a handshake that has begun: else all might begin, and none end
    call,    // another server
    answer,  // a new client
  };

  // Waits for a turn. Among equals, the one that has waited for the shortest time comes first: when
  // there are too many, the others have probably been given up, and work for them is lost.
  //   Canceled   throws.
  [[nodiscard]] Task<Turn> take(Step step);

 private:
  struct Place;

  void pass_on();

  std::size_t free_;
  std::uint32_t last_pass_ = 0;                // of the loop in which there was a step
  std::array<std::vector<Place*>, 4> queues_;  // for each Step
};

}  // namespace coracle::net
