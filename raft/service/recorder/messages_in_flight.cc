#include <coracle/raft/service/recorder/messages_in_flight.h>

#include <algorithm>
#include <chrono>

namespace coracle::raft::service_detail {
namespace {

// Copies of a message can arrive late: TCP repeats what is lost after longer and longer pauses.
constexpr Duration kRemembered = std::chrono::seconds(10);

}  // namespace

void MessagesInFlight::sends(const sim::Message& message, TimePoint now) {
  while (!oldest_.empty() && now - oldest_.front().first > kRemembered) {
    const auto found = flights_.find(oldest_.front().second);
    const bool is_latest =
        found != flights_.end() && found->second.flight.sent == oldest_.front().first;
    if (is_latest) flights_.erase(found);
    oldest_.pop_front();
  }
  const Key key = key_of(message);
  flights_.insert_or_assign(key, State{.flight = {.message = message, .sent = now}});
  oldest_.emplace_back(now, key);
}

TimePoint MessagesInFlight::arrives(const sim::Message& message, TimePoint now) {
  const auto found = flights_.find(key_of(message));
  const auto opened = opened_.find({message.from, message.to});
  const TimePoint since = opened == opened_.end() ? TimePoint() : opened->second;
  if (found == flights_.end()) return since == TimePoint() ? now : since;
  found->second.over = true;
  return std::max(found->second.flight.sent, since);
}

std::vector<MessagesInFlight::Flight> MessagesInFlight::interrupt(ServerId from, ServerId to) {
  std::vector<Flight> lost;
  for (auto& [key, state] : flights_) {
    const sim::Message& message = state.flight.message;
    if (state.over || message.from != from || message.to != to) continue;
    state.over = true;
    lost.push_back(state.flight);
  }
  return lost;
}

void MessagesInFlight::open(ServerId from, ServerId to, TimePoint now) {
  opened_[{from, to}] = now;
}

}  // namespace coracle::raft::service_detail
