#include <coracle/raft/node/watches.h>

#include <algorithm>
#include <utility>
#include <vector>

#include <coracle/raft/proposal_errors.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/event.h>

namespace coracle::raft {
namespace {

// A wait that ends without an event needs a read barrier: a round of heartbeats. So that idle
// readers share barriers, their waits end up to an eighth early, on a grid. With a step above
// 100 ms, so many readers would wake at once that they would hold up the loop.
TimePoint shared_deadline_after(Duration wait_max) {
  Duration step = std::chrono::milliseconds(100);
  while (step > wait_max / 8 && step > Duration(1)) step /= 2;
  const TimePoint latest = deadline_after(now(), wait_max);
  return latest == kNever ? kNever : latest - latest.time_since_epoch() % step;
}

[[noreturn]] void expire(const WatchPosition& position, const std::string& why) {
  throw WatchExpired("from " + position.to_string() + " (" + why +
                     ": read the current state, and watch from there)");
}

}  // namespace

// Waits for the next event with its prefix. It misses nothing meanwhile, so when it leaves, its
// position moves to the end of the history: other keys cannot make it fall behind.
class Watches::Reader {
 public:
  Reader(Watches& watches, std::string_view prefix, WatchPosition& position)
      : watches_(watches),
        position_(position),
        group_(watches.readers_.try_emplace(prefix.size()).first),
        place_(group_->second.emplace(prefix, this)) {
    ++watches_.waiting_;
  }
  Reader(const Reader&) = delete;
  Reader& operator=(const Reader&) = delete;
  ~Reader() {
    if (!woken.is_set()) {
      leave();
    } else if (const auto at = watches_.woken_.find(position_); --at->second == 0) {
      watches_.woken_.erase(at);
    }
  }

  void wake() {
    leave();
    ++watches_.woken_[position_];
    woken.set();
  }

  coracle::Event woken;

 private:
  void leave() {
    position_ = std::max(position_, watches_.history_.end());
    group_->second.erase(place_);
    if (group_->second.empty()) watches_.readers_.erase(group_);
    --watches_.waiting_;
  }

  Watches& watches_;
  WatchPosition& position_;
  const std::map<std::size_t, Readers>::iterator group_;
  const Readers::iterator place_;
};

Task<WatchBatch> Watches::watch(WatchPosition after, std::string prefix, Duration wait_max,
                                std::size_t bytes_max) {
  const State& state = node_.state;
  if (after == WatchPosition() || after.cluster != state.identity().cluster) {
    co_await reads_.confirm_read();  // this server may be new, or left over from an old cluster
    if (after == WatchPosition()) co_return WatchBatch{.position = position()};
  }
  if (after.cluster == 0 || after.cluster != state.identity().cluster) {
    expire(after, "the position is from another cluster, or from before a restore");
  }
  const TimePoint deadline = shared_deadline_after(wait_max);
  WatchPosition seen{.index = after.index, .offset = after.offset};
  const std::size_t reports = reports_;
  bool is_confirmed = false;  // by a read barrier: this server has all events up to now
  for (;;) {
    if (node_.ended || node_.stops) throw NotLeader("watch", state.leader());
    if (seen < history_.begin()) expire(after, "this server no longer has the next events");
    if (is_confirmed && seen > history_.end()) expire(after, "the log is not that long");
    WatchBatch batch = history_.read(seen, prefix, bytes_max);
    if (!batch.events.empty() || is_confirmed) co_return with_cluster(std::move(batch));
    Reader reader(*this, prefix, seen);
    const bool is_woken = co_await reader.woken.wait_until(reports == reports_ ? deadline : now());
    if (is_woken) continue;
    const auto first = co_await when_any(reads_.confirm_read(), reader.woken.wait());
    is_confirmed = std::get<0>(first.results).has_value();
  }
}

WatchPosition Watches::position() const {
  return {.cluster = node_.state.identity().cluster, .index = history_.end().index};
}

WatchBatch Watches::with_cluster(WatchBatch batch) const {
  batch.position.cluster = node_.state.identity().cluster;
  for (WatchEvent& event : batch.events) event.position.cluster = batch.position.cluster;
  return batch;
}

void Watches::publish(std::span<Applied> applied) {
  for (Applied& entry : applied) {
    for (const CommandEffects::Published& event : entry.effects.events) wake(event.key);
    history_.append(std::move(entry.effects.events));
  }
  history_.trim(node_.state.options().watch_history_bytes,
                woken_.empty() ? history_.end() : woken_.begin()->first);
}

void Watches::wake(std::string_view key) {
  std::vector<Reader*> matching;
  for (const auto& [length, readers] : readers_) {
    if (length > key.size()) break;
    const auto [first, end] = readers.equal_range(key.substr(0, length));
    for (auto reader = first; reader != end; ++reader) matching.push_back(reader->second);
  }
  for (Reader* reader : matching) reader->wake();
}

void Watches::restart(EventHistory::Excerpt known) {
  wake_all();
  history_ = EventHistory(std::move(known));
}

void Watches::report_progress() {
  ++reports_;
  wake_all();
}

void Watches::wake_all() {
  while (!readers_.empty()) readers_.begin()->second.begin()->second->wake();
}

}  // namespace coracle::raft
