#include <coracle/raft/service/elections/account.h>

#include <algorithm>
#include <limits>
#include <map>

namespace coracle::raft::service_detail {
namespace {

// Returns    all terms that are known to have had a leader.
std::map<Term, ServerId> leaders_in(const ServerReports& reports) {
  std::map<Term, ServerId> leaders;
  const auto add = [&leaders](Term term, ServerId server) {
    if (term != 0) leaders[term] = std::max(leaders[term], server);
  };
  for (const ServerReport& incarnation : reports.incarnations) {
    if (incarnation.told.status.leader != kNobody)
      add(incarnation.told.status.term, incarnation.told.status.leader);
    for (const ObservedEvent& event : incarnation.told.events) {
      if (!event.finds_leader()) continue;
      add(event.term, event.is(EventKind::became_leader) ? incarnation.server() : event.peer);
      add(event.log_term.value_or(0), kNobody);
    }
  }
  return leaders;
}

// A stretch begins when the server last heard the leader before; for that leader itself, with the
// transfer that has ended its term. It ends when the server knows the next leader.
Stretch stretch_between(const ServerReport& incarnation, Term before, Term after) {
  const std::vector<ObservedEvent>& events = incarnation.told.events;
  Stretch stretch{.incarnation = &incarnation};
  auto begin = std::ranges::lower_bound(events, before, {}, &ObservedEvent::term);
  auto end = std::ranges::upper_bound(events, after, {}, &ObservedEvent::term);
  const auto next = std::find_if(begin, end, [after](const ObservedEvent& event) {
    return event.term == after && event.finds_leader();
  });
  if (next != end) end = next + 1;

  const auto known =
      std::find_if(std::make_reverse_iterator(end), std::make_reverse_iterator(begin),
                   [before](const ObservedEvent& event) {
                     return event.term == before && event.finds_leader();
                   });
  if (known.base() != begin) {
    const auto departure =
        std::find_if(known.base(), events.end(), std::mem_fn(&ObservedEvent::gives_up_leader));
    if (departure == events.end()) return stretch;
    stretch.departure = &*departure;
    std::int64_t since = departure->since.value_or(departure->at);
    for (const ObservedEvent& event : std::span(known.base(), departure)) {
      if (event.is(EventKind::began_transfer)) since = event.at;
      if (event.is(EventKind::ended_transfer)) since = departure->since.value_or(departure->at);
    }
    begin = std::ranges::lower_bound(known.base(), std::min(departure, end), since, {},
                                     &ObservedEvent::at);
  }
  const bool has_started_later =
      begin != end && begin->is(EventKind::started) && begin->term == after;
  if (!has_started_later) stretch.events = {begin, end};
  return stretch;
}

// Returns    false if no server has an event from which the time follows.
bool date_election(Account& account) {
  std::optional<std::pair<int, std::int64_t>> best;  // by how close it is, and then the earliest
  for (const Stretch& stretch : account.stretches) {
    if (stretch.events.empty() || !stretch.events.back().finds_leader()) continue;
    const ObservedEvent& found = stretch.events.back();
    const ObservedEvent* const vote = stretch.last(EventKind::granted_vote);
    const bool has_voted = vote != nullptr && vote->term == account.after.term;
    const std::pair own(found.is(EventKind::became_leader) ? 0 : has_voted ? 1 : 2, found.at);
    best = std::min(best.value_or(own), own);
  }
  if (!best) return false;
  account.at = best->second;
  account.is_dated = best->first < 2;
  return true;
}

// A server that was cut off may have given up the leader hours before the others did. It is no
// witness of that leader's end.
void drop_early_departures(Account& account) {
  constexpr std::int64_t kMuchEarlier = 1'000'000;
  std::optional<std::int64_t> last_heard;
  for (const Stretch& stretch : account.stretches) {
    if (stretch.departure != nullptr &&
        (account.after.term == 0 || stretch.departure->since < account.at))
      last_heard = std::max(last_heard, stretch.departure->since);
  }
  for (Stretch& stretch : account.stretches) {
    if (stretch.departure == nullptr || stretch.departure->is(EventKind::stepped_down)) continue;
    if (stretch.departure->at + kMuchEarlier < last_heard) stretch.departure = nullptr;
  }
}

// Returns    false if no server remembers the leader before.
bool date_outage(Account& account) {
  std::optional<std::int64_t> earliest;
  for (const Stretch& stretch : account.stretches) {
    if (stretch.departure != nullptr)
      earliest = std::min(earliest.value_or(stretch.departure->at), stretch.departure->at);
  }
  account.at = earliest.value_or(0);
  return earliest.has_value();
}

// Only the winner's clock has seen it all. So it stands for the whole cluster here.
void time_the_winner(Account& account) {
  const ServerId id = account.after.server;
  const Stretch* const winner = account.stretch_of(id);
  if (winner == nullptr || winner->departure == nullptr) return;
  const ObservedEvent& departure = *winner->departure;
  const bool was_told =
      departure.is(EventKind::lost_leader) || departure.is(EventKind::accepted_transfer);
  const std::int64_t began = was_told ? departure.at : departure.since.value_or(departure.at);
  const auto page_time = [](std::int64_t time) { return static_cast<double>(time) / 1000; };

  LeaderGaps gaps;
  gaps.add(id);
  gaps.leads(id, account.before.term, 0);
  gaps.misses_leader(id, cause_in_page(account.finding), page_time(began));
  for (const ObservedEvent& event : winner->events)
    gaps.happened(id, event.kind, event.term, page_time(event.at));
  account.gap = gaps.take();
  if (!account.gap) return;
  account.gap->lost = account.before.server;
  const auto term = std::ranges::equal_range(winner->incarnation->told.events, account.after.term,
                                             {}, &ObservedEvent::term);
  const auto first = std::ranges::find(term, kFirstCommit, &ObservedEvent::kind);
  if (first == term.end()) return;
  account.first_commit = page_time(first->at - account.at);
  account.until_first_commit = {&winner->events.back() + 1, &*first};
}

bool has_leader_now(const ServerReports& reports) {
  return std::ranges::any_of(reports.incarnations, [&](const ServerReport& incarnation) {
    return reports.is_current(incarnation) && incarnation.told.status.leader != kNobody;
  });
}

}  // namespace

const ObservedEvent* Stretch::last(EventKind kind) const {
  const auto found = std::find_if(events.rbegin(), events.rend(),
                                  [kind](const ObservedEvent& event) { return event.is(kind); });
  return found == events.rend() ? nullptr : &*found;
}

const Stretch* Account::stretch_of(ServerId server) const {
  const Stretch* found = nullptr;
  for (const Stretch& stretch : stretches) {
    if (stretch.server() == server && (found == nullptr || found->departure == nullptr))
      found = &stretch;
  }
  return found;
}

std::vector<Account> accounts_of(const ServerReports& reports) {
  std::vector<LedTerm> terms(1);
  for (const auto& [term, server] : leaders_in(reports)) terms.push_back({server, term});
  if (!has_leader_now(reports)) terms.emplace_back();

  std::vector<Account> accounts;
  for (std::size_t i = 1; i < terms.size(); ++i) {
    Account account{.before = terms[i - 1], .after = terms[i]};
    const Term until = terms[i].term == 0 ? std::numeric_limits<Term>::max() : terms[i].term;
    for (const ServerReport& incarnation : reports.incarnations) {
      const Stretch stretch = stretch_between(incarnation, account.before.term, until);
      if (!stretch.events.empty() || stretch.departure != nullptr)
        account.stretches.push_back(stretch);
    }
    const bool is_outage = account.after.term == 0;
    if (!is_outage && !date_election(account)) continue;
    drop_early_departures(account);
    if (is_outage && !date_outage(account)) continue;
    account.finding = find_cause(account);
    time_the_winner(account);
    accounts.push_back(std::move(account));
  }
  return accounts;
}

}  // namespace coracle::raft::service_detail
