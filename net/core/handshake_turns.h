// Who may compute next while connections are being encrypted. A step of a handshake keeps the loop
// busy for about a millisecond, so a thousand clients that connect at once would keep everything
// else waiting: heartbeats, for example. Here they take turns, and the loop looks for other input
// in between. If the loop is so busy that a turn takes long to come round, more turns circulate, so
// that handshakes get about a fifth of its time.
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
  // For steps that compute.
  HandshakeTurns() = default;
  // For a fixed number of turns, which may be kept while waiting.
  explicit HandshakeTurns(std::size_t at_once) : at_once_(at_once), adapts_(false) {}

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
  void call_next();

  std::size_t at_once_ = 1;
  std::size_t taken_ = 0;
  const bool adapts_ = true;
  TimePoint step_began_ = kNever;
  Duration computed_{};          // by all steps
  std::uint32_t last_pass_ = 0;  // of the loop in which there was a step
  std::size_t steps_in_pass_ = 0;
  std::array<std::vector<Place*>, 4> queues_;  // for each Step
};

}  // namespace coracle::net
