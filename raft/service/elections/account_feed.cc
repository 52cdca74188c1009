#include <coracle/raft/service/elections/account_feed.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include <coracle/raft/service/elections/account_page.h>
#include <coracle/runtime/sleep.h>

namespace coracle::raft::service_detail {
namespace {

// Until the other servers have told their parts.
constexpr Duration kGatherAccounts = std::chrono::milliseconds(150);
// A server that has not answered for so long does not count as knowing a leader.
constexpr Duration kCurrentFor = std::chrono::seconds(1);
constexpr std::ptrdiff_t kIncarnationsKept = 3;  // of each server
constexpr std::size_t kAccountsKept = 2 * ServerHistory::kElectionsKept;

}  // namespace

void AccountFeed::take(ServerId server, const Observation& seen, std::int64_t clock) {
  const auto is_of_server = [server](const Incarnation& each) {
    return each.told.status.id == server;
  };
  const auto known = std::ranges::find_if(incarnations_, [&](const Incarnation& each) {
    return is_of_server(each) && each.told.incarnation == seen.incarnation;
  });
  const bool is_new = known == incarnations_.end();
  if (is_new && std::ranges::count_if(incarnations_, is_of_server) >= kIncarnationsKept)
    incarnations_.erase(std::ranges::find_if(incarnations_, is_of_server));
  Incarnation& incarnation = is_new ? incarnations_.emplace_back() : *known;
  if (incarnation.told.status.leader != seen.status.leader) has_news_.set();
  incarnation.told = seen;
  incarnation.clock = clock;
  for (const ObservedEvent& event : seen.events) {
    if (event.number <= incarnation.last_event) continue;
    incarnation.last_event = event.number;
    incarnation.history.add(event);
    // The rounds of a long outage change no account.
    if (is_new || event.finds_leader() || event.kind == kFirstCommit) has_news_.set();
  }
}

// All events of an incarnation move by the same time, so that each span stays as it was measured.
ServerReports AccountFeed::reports() const {
  ServerReports all{.is_current_since =
                        microseconds_now() - kCurrentFor / std::chrono::microseconds(1)};
  for (const Incarnation& incarnation : incarnations_) {
    Observation told = incarnation.told;
    told.events = incarnation.history.after(0);
    all.take(told, incarnation.clock);
  }
  return all;
}

Task<> AccountFeed::run(LiveView& view) {
  for (TimePoint looks_again = kNever;;) {
    co_await has_news_.wait_until(looks_again);
    co_await sleep_for(kGatherAccounts);
    has_news_.reset();
    const ServerReports all = reports();
    const std::vector<Account> accounts = accounts_of(all);
    const bool is_outage = !accounts.empty() && accounts.back().after.term == 0;
    for (const Account& account : accounts) tell_gap(view, account, all);
    while (told_.size() > kAccountsKept) told_.erase(told_.begin());
    tell_outage(view, is_outage ? &accounts.back() : nullptr, all);
    // Those who know a leader may have fallen silent, which is no event.
    const bool is_doubtful = std::ranges::any_of(all.incarnations, [&](const ServerReport& each) {
      return all.is_current(each) && each.told.status.leader == kNobody;
    });
    looks_again = is_doubtful ? deadline_after(now(), 2 * kCurrentFor) : kNever;
  }
}

void AccountFeed::tell_gap(LiveView& view, const Account& account, const ServerReports& all) {
  const Term term = account.after.term;
  const bool is_forgotten = told_.size() >= kAccountsKept && term < told_.begin()->first;
  if (term == 0 || is_forgotten || account.finding.cause == Cause::first) return;
  const auto witnesses = std::ranges::count_if(
      account.stretches, [](const Stretch& each) { return each.departure != nullptr; });
  Told& told = told_[term];
  if (witnesses < told.witnesses) return;  // some have forgotten it by now
  const Json gap = gap_of(account, all);
  const std::string fields = gap.print();
  if (told.fields != fields) view.tell_gap(account.at, gap);
  told = {.witnesses = witnesses, .fields = fields};
}

void AccountFeed::tell_outage(LiveView& view, const Account* account, const ServerReports& all) {
  const Json outage = account != nullptr ? gap_of(*account, all) : Json();
  const std::string fields = outage.print();
  if (std::exchange(told_outage_, fields) == fields) return;
  view.tell_outage(account != nullptr ? account->at : microseconds_now(), outage);
}

}  // namespace coracle::raft::service_detail
