#include <coracle/raft/machine/event_history.h>

#include <algorithm>
#include <iterator>
#include <utility>

namespace coracle::raft {
namespace {

std::size_t memory_of(const WatchEvent& event) {
  constexpr std::size_t kOverhead = 128;
  return kOverhead + event.key.size() + event.data.size();
}

}  // namespace

EventHistory::EventHistory(Excerpt excerpt) : begin_(excerpt.begin), end_(excerpt.end) {
  for (WatchEvent& event : excerpt.events) {
    bytes_ += memory_of(events_.emplace_back(std::move(event)));
  }
}

void EventHistory::append(std::vector<CommandEffects::Published> events) {
  WatchPosition position = end();
  for (auto& [key, data] : events) {
    ++position.offset;
    events_.push_back({.key = std::move(key), .data = std::move(data), .position = position});
    bytes_ += memory_of(events_.back());
  }
  ++end_;
  if (!events.empty()) events_.back().position = end();
}

void EventHistory::trim(std::size_t bytes_max, WatchPosition needed) {
  for (; bytes_ > bytes_max && events_.front().position <= needed; events_.pop_front()) {
    if (events_.front().position > WatchPosition{.index = events_.back().position.index - 1}) break;
    bytes_ -= memory_of(events_.front());
    begin_ = events_.front().position;
  }
}

WatchBatch EventHistory::read(WatchPosition after, std::string_view prefix,
                              std::size_t bytes_max) const {
  WatchBatch batch{.position = std::max(after, end())};
  if (after >= end()) return batch;
  std::size_t bytes = 0;
  auto event = std::ranges::upper_bound(events_, after, {}, &WatchEvent::position);
  for (std::size_t whole = 0; event != events_.end(); ++event) {
    if (event->key.starts_with(prefix)) bytes += memory_of(batch.events.emplace_back(*event));
    if (bytes > bytes_max && batch.events.size() > 1) {
      batch.events.resize(whole > 0 ? whole : batch.events.size() - 1);
      batch.position = batch.events.back().position;
      break;
    }
    if (event->position.offset == 0) whole = batch.events.size();
  }
  return batch;
}

EventHistory::Excerpt EventHistory::latest(std::size_t bytes_max) const {
  auto first = events_.end();
  for (std::size_t bytes = 0; first != events_.begin() && bytes <= bytes_max;) {
    bytes += memory_of(*--first);
  }
  return {.begin = first == events_.begin() ? begin_ : std::prev(first)->position,
          .events = {first, events_.end()},
          .end = end_};
}

}  // namespace coracle::raft
