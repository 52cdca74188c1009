#include <coracle/net/core/handshake_turns.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include <coracle/runtime/core/loop.h>
#include <coracle/runtime/sleep.h>

namespace coracle::net {

struct HandshakeTurns::Place {
  explicit Place(std::vector<Place*>& among) : queue(among) { queue.push_back(this); }
  Place(const Place&) = delete;
  Place& operator=(const Place&) = delete;
  ~Place() { std::erase(queue, this); }

  std::vector<Place*>& queue;
  Event called{};
  TimePoint called_at{};
  Duration computed_before{};
};

Task<HandshakeTurns::Turn> HandshakeTurns::take(Step step) {
  constexpr Duration kOtherWorkPerStep = std::chrono::milliseconds(4);
  constexpr Duration::rep kMoreTurnsMax = 63;  // an urgent step may have to wait for all of them
  Place place(queues_[static_cast<std::size_t>(step)]);
  call_next();
  if (!place.called.is_set()) {
    try {
      co_await place.called.wait();
    } catch (...) {  // canceled, perhaps just before it was called
      if (place.called.is_set()) pass_on();
      throw;
    }
  }
  Turn turn(*this);
  while (Loop::current().pass() == last_pass_ && steps_in_pass_ >= at_once_) co_await yield();
  if (!adapts_) co_return turn;
  step_began_ = now();
  const Duration other_work = step_began_ - place.called_at - (computed_ - place.computed_before);
  const auto more = std::clamp<Duration::rep>(other_work / kOtherWorkPerStep, 0, kMoreTurnsMax);
  at_once_ = 1 + static_cast<std::size_t>(more);
  co_return turn;
}

void HandshakeTurns::pass_on() {
  Loop& loop = Loop::current();
  if (std::exchange(last_pass_, loop.pass()) != loop.pass()) steps_in_pass_ = 0;
  steps_in_pass_ += adapts_ ? 1 : at_once_;
  if (steps_in_pass_ >= at_once_) loop.spend_pass();
  if (step_began_ != kNever) computed_ += now() - std::exchange(step_began_, kNever);
  --taken_;
  call_next();
}

void HandshakeTurns::call_next() {
  for (std::vector<Place*>& queue : queues_) {
    for (; taken_ < at_once_ && !queue.empty(); queue.pop_back()) {
      ++taken_;
      Place& place = *queue.back();
      place.called_at = now();
      place.computed_before = computed_;
      place.called.set();
    }
  }
}

}  // namespace coracle::net
