#include <coracle/raft/peers/progress.h>

#include <algorithm>

#include <coracle/runtime/check.h>

namespace coracle::raft {

void Progress::begin(LogIndex next, RequestId last_sent) {
  *this = Progress();
  next_ = next;
  last_sent_ = last_sent;
  forget_in_flight();
}

void Progress::begin_again(LogIndex next) { begin(next, last_sent_); }

bool Progress::may_send(LogIndex last, const Replication& limits) const {
  if (next_ > last || waits_) return false;
  if (probes_) return messages_ == 0;
  return messages_ < limits.window_messages && bytes_ < limits.window_bytes;
}

void Progress::sent(RequestId request, LogIndex entries, std::size_t bytes) {
  CORACLE_CHECK(request > last_sent_, "request numbers must increase");
  last_sent_ = request;
  ++messages_;
  bytes_ += bytes;
  sent_up_to_ = next_ - 1 + entries;
  if (!probes_) next_ = sent_up_to_ + 1;  // the next batch need not wait for the reply
}

void Progress::ended(RequestId request, std::size_t bytes) {
  if (request < first_counted_) return;
  CORACLE_CHECK(messages_ > 0 && bytes_ >= bytes,
                "a request must be in flight before it ends (B35)");
  --messages_;
  bytes_ -= bytes;
}

void Progress::forget_in_flight() {
  first_counted_ = last_sent_ + 1;
  sent_up_to_ = 0;
  messages_ = 0;
  bytes_ = 0;
}

bool Progress::accept(LogIndex previous, LogIndex entries, LogIndex matched) {
  const LogIndex end = previous + entries;
  CORACLE_CHECK(matched <= end, "a follower must not match more than was compared (A3)");
  probes_ = false;
  waits_ = false;
  next_ = std::max({next_, end + 1, sent_up_to_ + 1});  // no need to wait for a probe in flight
  const bool is_news = matched > matched_;
  matched_ = std::max(matched_, matched);
  if (matched_ + 1 == next_) forget_in_flight();  // it has everything that was sent
  return is_news;
}

// The search only moves down. A refusal at or after the next entry to send is old news, and entries
// that are known to match are never checked again.
bool Progress::refuse(LogIndex previous, LogIndex next) {
  if (previous <= matched_ || previous >= next_) return false;
  probes_ = true;
  waits_ = false;
  next_ = std::clamp(next, matched_ + 1, previous);
  forget_in_flight();
  return true;
}

// If it was replicating, all messages in flight may be lost.
void Progress::lost(RequestId request) {
  if (request < first_counted_) return;
  if (!probes_) next_ = matched_ + 1;
  probes_ = true;
  waits_ = true;
  forget_in_flight();
}

}  // namespace coracle::raft
