#include <coracle/raft/service/observer/server_history.h>

#include <algorithm>
#include <iterator>
#include <utility>

namespace coracle::raft::service_detail {

bool ObservedEvent::finds_leader() const {
  using enum EventKind;
  return is(became_leader) || is(heard_leader) || is(found_leader);
}

bool ObservedEvent::gives_up_leader() const {
  using enum EventKind;
  return is(lost_leader) || is(lost_machine) || is(began_pre_vote) || is(became_candidate) ||
         is(accepted_transfer) || is(adopted_term) || is(stepped_down);
}

void ServerHistory::add(ObservedEvent event) {
  const auto is_equal = [&event](const ObservedEvent& other) {
    return std::tie(other.kind, other.role, other.peer, other.refusal, other.reason, other.cause) ==
           std::tie(event.kind, event.role, event.peer, event.refusal, event.reason, event.cause);
  };
  Episode& episode = episodes_.back();
  std::vector<ObservedEvent>& events = episode.events;
  const auto latest = std::find_if(events.rbegin(), events.rend(), is_equal);
  if (latest != events.rend()) event.times = latest->times + 1;
  if (event.times > 2) {
    events.erase(std::prev(latest.base()));
  } else {
    ++events_;
  }
  events.push_back(std::move(event));

  const ObservedEvent& added = events.back();
  episode.has_given_up = episode.has_given_up || added.gives_up_leader();
  if (added.finds_leader() && (episode.has_given_up || added.term != led_term_))
    end_episode(added.term);
  while (events_ > kEventsKept && episodes_.size() > 1) {
    events_ -= episodes_.front().events.size();
    episodes_.pop_front();
  }
  if (events_ <= kEventsKept) return;
  episodes_.front().events.erase(episodes_.front().events.begin());  // of thousands of peers
  --events_;
}

void ServerHistory::end_episode(Term term) {
  const bool is_attempt = std::exchange(led_term_, term) == term;
  episodes_.back().is_attempt = is_attempt;
  const auto count = std::ranges::count(episodes_, is_attempt, &Episode::is_attempt);
  if (std::cmp_greater(count, is_attempt ? kAttemptsKept : kElectionsKept)) {
    const auto oldest = std::ranges::find(episodes_, is_attempt, &Episode::is_attempt);
    events_ -= oldest->events.size();
    episodes_.erase(oldest);
  }
  episodes_.emplace_back();
}

std::vector<ObservedEvent> ServerHistory::after(std::uint64_t number) const {
  std::vector<ObservedEvent> found;
  for (const Episode& episode : episodes_) {
    const auto first = std::ranges::upper_bound(episode.events, number, {}, &ObservedEvent::number);
    found.insert(found.end(), first, episode.events.end());
  }
  return found;
}

}  // namespace coracle::raft::service_detail
