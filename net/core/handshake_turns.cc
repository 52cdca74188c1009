#include <coracle/net/core/handshake_turns.h>

#include <algorithm>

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
};

Task<HandshakeTurns::Turn> HandshakeTurns::take(Step step) {
  if (free_ > 0) {
    --free_;
  } else {
    Place place(queues_[static_cast<std::size_t>(step)]);
    try {
      co_await place.called.wait();
    } catch (...) {  // canceled, perhaps just before it was called
      if (place.called.is_set()) pass_on();
      throw;
    }
  }
  Turn turn(*this);
  while (Loop::current().pass() == last_pass_) co_await yield();
  co_return turn;
}

void HandshakeTurns::pass_on() {
  last_pass_ = Loop::current().pass();
  Loop::current().spend_pass();
  const auto queue = std::ranges::find_if(queues_, [](const auto& each) { return !each.empty(); });
  if (queue == queues_.end()) {
    ++free_;
    return;
  }
  Place& place = *queue->back();
  queue->pop_back();
  place.called.set();
}

}  // namespace coracle::net
