#include <coracle/raft/service/view/browser_feed.h>

#include <chrono>
#include <utility>

#include <coracle/raft/service/view/counted.h>
#include <coracle/runtime/sleep.h>

namespace coracle::raft::service_detail {
namespace {

constexpr std::array<std::size_t, 3> kJournalMax{4000, 4000, 20'000};  // by Worth
// Servers report an event one after the other. A browser gets their reports together and in order.
constexpr Duration kGather = std::chrono::milliseconds(40);

// So that a browser can tell a quiet cluster from a server that hangs.
constexpr Duration kSilenceMax = std::chrono::seconds(1);
constexpr std::string_view kAlive = R"({"is":"alive"})";

}  // namespace

Records BrowserFeed::at(Worth worth, PageTime time) {
  return Records([this, worth, time](std::string_view record) {
    if (worth == Worth::passing && browsers_ == 0) return;
    const auto index = static_cast<std::size_t>(worth);
    std::deque<Told>& journal = journals_.at(index);
    journal.push_back({.number = ++told_, .at = time, .record = std::string(record)});
    if (journal.size() > kJournalMax.at(index)) journal.pop_front();
    changes();
  });
}

void BrowserFeed::tell(Worth worth, std::string_view kind, PageTime time, const Json& fields) {
  at(worth, time).add(kind, time, fields);
}

Task<> BrowserFeed::show(net::HttpResponseStream& browser, const std::string& start,
                         const std::function<void(Batch& batch)>& add_pictures) {
  const Counted counted(browsers_);
  co_await browser.send_event(start);
  std::array<std::uint64_t, 3> sent{told_, 0, 0};  // by Worth: passing records only from now on
  for (TimePoint speaks_at = now();;) {
    Batch batch;
    add_pictures(batch);
    for (std::size_t worth = 0; worth < journals_.size(); ++worth) {
      for (const Told& told : journals_.at(worth)) {
        if (told.number > sent.at(worth)) batch.emplace(told.at, told.record);
      }
    }
    sent.fill(told_);
    std::string records;
    for (const auto& [when, record] : batch) records.append(record).append("\n");
    if (!records.empty()) records.pop_back();
    if (records.empty() && now() >= speaks_at) records = kAlive;
    if (!records.empty()) {
      co_await browser.send_event(records);
      speaks_at = deadline_after(now(), kSilenceMax);
    }
    co_await news_.wait_until(speaks_at);
    co_await sleep_for(kGather);
  }
}

}  // namespace coracle::raft::service_detail
