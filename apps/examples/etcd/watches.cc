#include "apps/examples/etcd/watches.h"

#include <algorithm>
#include <deque>

#include <coracle/runtime/combinators.h>
#include <coracle/runtime/condition.h>
#include <coracle/runtime/run_blocking.h>
#include <coracle/runtime/sleep.h>

namespace etcd {
namespace {

constexpr std::int64_t kNoWatcher = -1;
// A response ends after the revision that reaches one of these limits.
constexpr std::size_t kRevisionsMax = 1000;
constexpr std::size_t kBacklogBytesMax = 16 << 20;  // of revisions before the watcher's creation
constexpr std::size_t kLiveBytesMax = 512 << 10;    // many clients accept only 4 MiB
constexpr Revision kScannedMax = 10'000;            // then other tasks get a turn

Place end_of(Revision revision) { return {revision, UINT64_MAX}; }

std::string_view common_prefix(std::string_view one, std::string_view other) {
  return {one.begin(), std::ranges::mismatch(one, other).in1};
}

// Clients ask for the prefix `ab` as the range from `ab` to `ac`.
std::string_view prefix_of(KeyRange range) {
  if (range.end.empty()) return range.key;
  if (range.is_endless()) return {};
  std::string highest(range.end);
  if (highest.back() != '\0') --highest.back();
  return common_prefix(range.key, highest);
}

// Events, as pointers into a History.
struct Batch {
  struct Change {
    const std::string* key;
    Revision revision;
    const Record* record;  // nullptr: deleted
    const Record* before;

    [[nodiscard]] std::size_t bytes() const {
      constexpr std::size_t kNumbersBytes = 96;
      return kNumbersBytes + key->size() + (record != nullptr ? record->value.size() : 0) +
             (before != nullptr ? key->size() + before->value.size() : 0);
    }
    void copy_to(mvccpb::Event& event) const {
      const Record deleted{.modified = revision};
      event.set_type(record != nullptr ? mvccpb::Event::PUT : mvccpb::Event::DELETE);
      (record != nullptr ? *record : deleted).copy_to(*event.mutable_kv(), *key);
      if (before != nullptr) before->copy_to(*event.mutable_prev_kv(), *key);
    }
  };

  // Takes the changes from `first` to `last`, or stops earlier between two revisions.
  Batch(const pb::WatchCreateRequest& wish, const History& history, Place first, Place last,
        std::size_t bytes_max) {
    auto each = history.changes.lower_bound(first);
    Revision scanned = 0;
    std::size_t revisions = 0;
    for (next = first.first; next <= last.first && scanned < kScannedMax &&
                             revisions < kRevisionsMax && bytes < bytes_max;
         ++next) {
      for (; each != history.changes.end() && each->first.first == next && each->first <= last;
           ++each, ++scanned) {
        const std::string& key = each->second;
        if (!KeyRange(wish).contains(key)) continue;
        const Record* const record = history.find(key, next);
        if (std::ranges::count(wish.filters(), record != nullptr ? wish.NOPUT : wish.NODELETE) > 0)
          continue;
        changes.push_back(
            {&key, next, record, wish.prev_kv() ? history.find(key, next - 1) : nullptr});
        bytes += changes.back().bytes();
      }
      if (!changes.empty() && changes.back().revision == next) ++revisions;
    }
  }

  std::vector<Change> changes;
  std::size_t bytes = 0;
  Revision next = 0;  // the first revision that it has not looked at
};

}  // namespace

struct Watches::Watcher {
  Call& call;
  std::int64_t id;
  pb::WatchCreateRequest wish;
  // Only the changes from `next` to `last` can have events that are not sent yet.
  Place next{}, last{};
  Revision created = 0;
  bool is_quiet = true;  // in this progress interval
  Index::iterator place{};

  [[nodiscard]] bool is_behind() const { return next <= last; }
};

// One task sends all responses of a call, which keeps them in order.
class Watches::Call {
 public:
  Call(Watches& all, net::HttpRequest& client, const WatchStreams& streams)
      : all_(all), client_(client), streams_(streams) {}
  Call(const Call&) = delete;
  ~Call() {
    for (const auto& [id, watcher] : watchers_) all_.watchers_.erase(watcher.place);
  }

  // These changes may have events for the watcher.
  void wake(Watcher& watcher, Place first, Place last) {
    if (last < watcher.next) return;
    if (!watcher.is_behind()) {
      watcher.next = std::max(watcher.next, first);
      behind_.push_back(&watcher);
      changed_.notify_all();
    }
    watcher.last = last;
  }

  Task<> receive() {
    for (;;) {
      std::optional<pb::WatchRequest> request = co_await streams_.receive();
      if (!request) co_return;
      request_ = std::move(request);
      changed_.notify_all();
      while (request_) co_await changed_.wait();
    }
  }

  Task<> respond() {
    const Duration interval = all_.member_.settings.progress_interval;
    for (coracle::TimePoint report_at = coracle::deadline_after(coracle::now(), interval);;) {
      if (!request_ && behind_.empty()) co_await changed_.wait_until(report_at);
      if (request_) co_await answer_request();
      if (!behind_.empty()) co_await send_events();
      if (behind_.empty() && std::exchange(wants_progress_, false)) co_await report_progress();
      if (coracle::now() >= report_at) {
        co_await report_to_quiet_watchers();
        report_at = coracle::deadline_after(coracle::now(), interval);
      }
    }
  }

 private:
  [[nodiscard]] pb::WatchResponse response_for(std::int64_t id) const {
    pb::WatchResponse response;
    *response.mutable_header() = all_.header_;
    response.set_watch_id(id);
    return response;
  }

  Task<> answer_request() {
    co_await all_.member_.node.local_read_barrier();
    const History& history = all_.advance();
    const pb::WatchRequest request = *std::exchange(request_, std::nullopt);
    changed_.notify_all();
    if (request.has_progress_request()) wants_progress_ = true;
    if (request.has_create_request()) co_await create(request.create_request(), history.compacted);
    if (request.has_cancel_request()) co_await cancel(request.cancel_request().watch_id());
  }

  Task<> create(pb::WatchCreateRequest wish, Revision compacted) {
    if (wish.key().empty()) wish.set_key(std::string(1, '\0'));
    pb::WatchResponse response = response_for(kNoWatcher);
    response.set_created(true);
    if (wish.watch_id() != 0 && watchers_.contains(wish.watch_id()))
      response.set_cancel_reason("mvcc: duplicate watch ID provided on the WatchStream");
    if (!KeyRange(wish).contains(wish.key()))
      response.set_cancel_reason("mvcc: watcher range is empty");
    response.set_canceled(!response.cancel_reason().empty());
    if (response.canceled()) co_return co_await streams_.send(response);

    while (watchers_.contains(next_id_)) ++next_id_;
    const std::int64_t id = wish.watch_id() != 0 ? wish.watch_id() : next_id_++;
    const Revision current = all_.header_.revision();
    const Revision start = wish.start_revision() == 0 ? current + 1 : wish.start_revision();
    Watcher& watcher = watchers_.emplace(id, Watcher{*this, id, std::move(wish)}).first->second;
    watcher.place = all_.watchers_.emplace(prefix_of(KeyRange(watcher.wish)), &watcher);
    watcher.created = current;
    watcher.next = {std::max<Revision>(start, 1), 0};
    wake(watcher, watcher.next, end_of(current));
    response.set_watch_id(id);
    co_await streams_.send(response);
    if (start < compacted) co_await cancel(id, compacted);
  }

  Task<> cancel(std::int64_t id, Revision compacted = 0) {
    const auto found = watchers_.find(id);
    if (found == watchers_.end()) co_return;
    std::erase(behind_, &found->second);
    all_.watchers_.erase(found->second.place);
    watchers_.erase(found);
    pb::WatchResponse response = response_for(id);
    response.set_canceled(true);
    response.set_compact_revision(compacted);
    co_await streams_.send(response);
  }

  // Gives the watcher that has waited longest its next batch.
  Task<> send_events() {
    co_await all_.member_.node.local_read_barrier();
    const History& history = all_.advance();
    Watcher& watcher = *behind_.front();
    if (watcher.next.first < history.swept)
      co_return co_await cancel(watcher.id, history.compacted);
    const Batch batch(watcher.wish, history, watcher.next, watcher.last,
                      watcher.next.first <= watcher.created ? kBacklogBytesMax : kLiveBytesMax);
    watcher.next = {batch.next, 0};
    behind_.pop_front();
    if (watcher.is_behind()) behind_.push_back(&watcher);
    if (batch.changes.empty()) co_return co_await coracle::yield();
    watcher.is_quiet = false;
    pb::WatchResponse response = response_for(watcher.id);
    // Some clients resume after the revision of the header.
    if (watcher.is_behind()) response.mutable_header()->set_revision(batch.next - 1);
    if (batch.bytes > kSmallBytesMax)
      co_return co_await send_large(watcher, response, batch.changes, history);
    for (const Batch::Change& change : batch.changes) change.copy_to(*response.add_events());
    co_await streams_.send(response);
  }

  // The copy of the history keeps alive what the changes point to.
  Task<> send_large(const Watcher& watcher, const pb::WatchResponse& blank,
                    std::span<const Batch::Change> rest, std::optional<History> kept) {
    const std::size_t bytes_max =
        watcher.wish.fragment() ? all_.member_.settings.request_bytes_max.bytes : SIZE_MAX;
    while (!rest.empty()) {
      std::size_t count = 1;
      std::size_t bytes = rest.front().bytes();
      while (count < rest.size() && bytes + rest[count].bytes() <= bytes_max)
        bytes += rest[count++].bytes();
      pb::WatchResponse response = blank;
      response.set_fragment(count < rest.size());
      co_await client_.reserve_response(bytes);
      co_await coracle::run_blocking([&] {
        for (const Batch::Change& change : rest.first(count))
          change.copy_to(*response.add_events());
        if (!response.fragment()) kept.reset();
      });
      rest = rest.subspan(count);
      co_await streams_.send(response);
    }
  }

  // A client resumes after the revision of a report, so that must not be before its start.
  [[nodiscard]] bool has_caught_up(const Watcher& watcher) const {
    return !watcher.is_behind() && watcher.wish.start_revision() <= all_.header_.revision();
  }

  Task<> report_progress() {
    const pb::WatchResponse response = response_for(kNoWatcher);
    for (const auto& [id, watcher] : watchers_) {
      if (!has_caught_up(watcher)) co_return;
    }
    co_await streams_.send(response);
  }

  Task<> report_to_quiet_watchers() {
    for (auto& [id, watcher] : watchers_) {
      const bool was_quiet = std::exchange(watcher.is_quiet, true);
      if (!was_quiet || !watcher.wish.progress_notify() || !has_caught_up(watcher)) continue;
      const pb::WatchResponse response = response_for(id);
      co_await streams_.send(response);
    }
  }

  Watches& all_;
  net::HttpRequest& client_;
  const WatchStreams& streams_;
  std::map<std::int64_t, Watcher> watchers_;
  std::deque<Watcher*> behind_;
  std::optional<pb::WatchRequest> request_;  // received, but not answered
  std::int64_t next_id_ = 0;
  bool wants_progress_ = false;
  coracle::Condition changed_;
};

Task<> Watches::serve(net::HttpRequest& client, const WatchStreams& streams) {
  Call call(*this, client, streams);
  co_await when_all(call.receive(), call.respond());
}

Task<> Watches::run() {
  for (raft::LogIndex applied = 0;;) {
    applied = co_await member_.node.await_applied(applied + 1);
    header_ = member_.header(advance().revision);  // the term can change without the revision
  }
}

const History& Watches::advance() {
  const History& history = member_.store().history;
  const Revision first = header_.revision() + 1;
  if (first > history.revision) return history;
  header_ = member_.header(history.revision);
  if (watchers_.empty() || first < history.swept || history.revision - first > kScannedMax) {
    // As after a snapshot: each watcher finds out for itself what it has missed.
    for (const auto& [prefix, watcher] : watchers_)
      watcher->call.wake(*watcher, {first, 0}, end_of(history.revision));
  } else {
    for (auto each = history.changes.lower_bound({first, 0}); each != history.changes.end(); ++each)
      wake(each->second, each->first);
  }
  return history;
}

// Walks back from the key through its prefixes, and jumps over the entries between them.
void Watches::wake(std::string_view key, Place change) {
  for (auto each = watchers_.upper_bound(key); each != watchers_.begin();) {
    const auto& [prefix, watcher] = *--each;
    if (!key.starts_with(prefix)) {
      each = watchers_.upper_bound(common_prefix(key, prefix));
    } else if (KeyRange(watcher->wish).contains(key)) {
      watcher->call.wake(*watcher, change, change);
    }
  }
}

}  // namespace etcd
