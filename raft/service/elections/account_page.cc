#include <coracle/raft/service/elections/account_page.h>

#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <map>
#include <set>
#include <tuple>

#include <coracle/raft/service/elections/account_text.h>
#include <coracle/raft/service/page/page.h>
#include <coracle/raft/service/view/live_view.h>

namespace coracle::raft::service_detail {
namespace {

// Between two accounts, and at most between two events of one.
constexpr PageTime kIdle = 1000;
constexpr std::uint64_t kLinesOfAccount = 3;  // in the script

// Steady clocks drift apart, and an election takes less time than they do in a night. But a vote
// is cast after the winner has asked for it, and before the winner counts it; and only then
// is the winner heard.
//   Returns    the least that must be added to the times of a stretch for that.
std::int64_t drift_of(const Stretch& voter, const Stretch* winner) {
  const ObservedEvent* const vote = voter.last(EventKind::granted_vote);
  if (winner == nullptr || vote == nullptr) return 0;
  const ObservedEvent* const asked = winner->last(EventKind::became_candidate);
  if (asked == nullptr || asked->term != vote->term) return 0;
  const ObservedEvent* const pre_vote = voter.last(EventKind::granted_pre_vote);
  std::int64_t drift = 0;
  for (const ObservedEvent& counted : winner->events) {
    if (counted.peer != voter.server()) continue;
    if (counted.is(EventKind::received_vote) && counted.term == vote->term)
      drift = std::min(drift, counted.at - vote->at - 1);
    if (counted.is(EventKind::received_pre_vote) && counted.term + 1 == vote->term &&
        pre_vote != nullptr)
      drift = std::min(drift, counted.at - pre_vote->at - 1);
  }
  const ObservedEvent* const won = winner->last(EventKind::became_leader);
  const ObservedEvent* const heard = voter.last(EventKind::heard_leader);
  if (won != nullptr && heard != nullptr) drift = std::max(drift, won->at - heard->at + 1);
  return std::max(drift, asked->at - vote->at + 1);
}

// Returns    the kind of the message that an event proves to have arrived; empty if there is none.
std::string_view message_before(const ObservedEvent& event) {
  using enum EventKind;
  if (event.is(granted_pre_vote) || event.is(refused_pre_vote)) return "pre_vote";
  if (event.is(received_pre_vote) || event.is(pre_vote_denied)) return "pre_vote_reply";
  if (event.is(granted_vote) || event.is(refused_vote)) return "request_vote";
  if (event.is(received_vote) || event.is(vote_denied)) return "request_vote_reply";
  if (event.is(accepted_transfer)) return "timeout_now";
  return event.is(heard_leader) ? "append_entries" : "";
}

class AccountReplay {
 public:
  explicit AccountReplay(const ServerReports& reports) : reports_(reports) {}

  std::string play(std::span<const Account> accounts, const std::string& title, const Json& more) {
    std::string script;
    for (const Account& account : accounts) {
      script += fmt::format("# {}\n{}\n{}\n", why(account), reports_.date_of(account.at),
                            change_of(account));
    }
    Json start{{"title", title}, {"remembered", true}, {"accounts", true}, {"script", script}};
    start.update(more);
    records_.add("start", 0, start);
    const Observation& latest = reports_.best_informed().told;
    records_.add(0, latest.timing, latest.adaptive_timeouts);
    if (accounts.empty()) picture_all({latest.status.leader, latest.status.term}, nullptr);
    for (const Account& account : accounts) {
      picture_all(account.before, &account);
      records_.add("line", time_, {{"number", line_ + 2}});
      records_.add("line", time_, {{"number", line_ += kLinesOfAccount}});
      replay(account);
      time_ += kIdle;
    }
    records_.add("end", time_, {{"passed", true}});
    return replay_page(title, text_);
  }

 private:
  struct Step {
    std::int64_t at = 0;
    ServerId server = kNobody;
    const ObservedEvent* event = nullptr;
  };

  // Shows all members as they were before an account; as `unknown` if they do not tell.
  void picture_all(const LedTerm& led, const Account* account) {
    const std::vector<MemberInfo>& members = reports_.best_informed().told.members;
    const std::vector<ServerId> replicas = ids_with_role(members, "learner");
    std::vector<ServerId> voters = ids_with_role(members, "voter");
    std::set<ServerId> shown;
    for (const auto& [id, address] : reports_.addresses) shown.insert(id);
    // A leader may have been removed since.
    for (const ServerId id : {led.server, account == nullptr ? kNobody : account->after.server}) {
      if (id != kNobody && shown.insert(id).second) voters.push_back(id);
    }
    for (const auto& [id, term] : std::exchange(terms_, {})) {
      if (!shown.contains(id)) records_.add("server", time_, {{"id", id}, {"state", "removed"}});
    }
    for (const ServerId id : shown) {
      const bool is_known = is_known_to_run(id, std::ranges::count(replicas, id) > 0, account);
      const bool leads = id == led.server;
      terms_[id] = led.term;
      records_.add("server", time_,
                   {{"id", id},
                    {"state", is_known || leads ? "up" : "unknown"},
                    {"role", leads ? "leader" : "follower"},
                    {"term", led.term},
                    {"vote", kNobody},
                    {"leader", led.server},
                    {"voters", voters},
                    {"read_replicas", replicas}});
    }
  }

  // A read replica takes no part in elections, so it is enough that it was started before.
  [[nodiscard]] bool is_known_to_run(ServerId id, bool is_replica, const Account* account) const {
    const ServerReport* const latest = reports_.latest_of(id);
    if (account == nullptr) return latest != nullptr;
    const Stretch* const stretch = account->stretch_of(id);
    if (stretch != nullptr && stretch->departure != nullptr) return true;
    return is_replica && latest != nullptr && !latest->told.events.empty() &&
           latest->told.events.front().at <= account->at;
  }

  void replay(const Account& account) {
    std::vector<Step> steps;
    for (const Stretch& stretch : account.stretches) {
      const std::int64_t drift = drift_of(stretch, account.stretch_of(account.after.server));
      for (const ObservedEvent& event : stretch.events)
        steps.push_back({event.at + drift, stretch.server(), &event});
    }
    std::ranges::sort(steps, {}, [](const Step& step) {
      return std::tuple(step.at, step.server, step.event->number);
    });
    time_ += kIdle / 4;
    show_cause(account);
    std::int64_t before = steps.empty() ? 0 : steps.front().at;
    if (account.gap)
      before = std::min(before, static_cast<std::int64_t>(1000 * account.gap->began));
    for (const Step& step : steps) {
      time_ +=
          std::min(static_cast<double>(step.at - std::exchange(before, step.at)) / 1000, kIdle);
      show(step.server, *step.event);
      const bool replaces = account.finding.cause != Cause::first;
      if (replaces && step.event->is(EventKind::became_leader)) show_times(account);
    }
  }

  void show_cause(const Account& account) {
    const Cause cause = account.finding.cause;
    const ServerId leader = account.before.server;
    const char* const state = cause == Cause::ended    ? "down"
                              : cause == Cause::paused ? "paused"
                                                       : "unknown";
    const Stretch* const own = account.stretch_of(leader);
    if (terms_.contains(leader) &&
        (cause == Cause::paused || own == nullptr || own->departure == nullptr))
      records_.add("server", time_, {{"id", leader}, {"state", state}});
    records_.add("note", time_, {{"about", "fault"}, {"text", why(account)}});
  }

  void show(ServerId server, const ObservedEvent& event) {
    const std::string_view message = message_before(event);
    if (!message.empty() && terms_.contains(event.peer)) {
      records_.add("message", time_,
                   {{"kind", message},
                    {"from", event.peer},
                    {"to", server},
                    {"sent", acted_[event.peer]},
                    {"granted", event.refusal == Refusal::none}});
    }
    if (!event.is(EventKind::received_pre_vote) && !event.is(EventKind::received_vote))
      acted_[server] = time_;
    if (!event.text.empty()) {
      const std::string times = event.times > 2 ? fmt::format(" ({} times)", event.times) : "";
      records_.add("note", time_,
                   {{"about", event.about}, {"server", server}, {"text", event.text + times}});
    }
    Json picture = picture_after(event, server, std::exchange(terms_[server], event.term));
    picture.update({{"state", "up"}});
    if (event.is(EventKind::granted_vote)) picture.update({{"vote", event.peer}});
    if (event.gives_up_leader()) picture.update({{"leader", kNobody}});
    if (event.finds_leader())
      picture.update({{"leader", event.is(EventKind::became_leader) ? server : event.peer}});
    records_.add("server", time_, picture);
    if (event.finds_leader() && terms_.contains(event.peer) && terms_[event.peer] < event.term &&
        reports_.latest_of(event.peer) == nullptr) {
      terms_[event.peer] = event.term;
      records_.add("server", time_,
                   {{"id", event.peer}, {"state", "up"}, {"role", "leader"}, {"term", event.term}});
    }
  }

  void show_times(const Account& account) {
    Json gap = gap_of(account, reports_);
    gap.update({{"line", line_}});
    records_.add("gap", time_, gap);
  }

  const ServerReports& reports_;
  std::string text_;
  Records records_{[this](std::string_view record) { text_.append(record).push_back('\n'); }};
  PageTime time_ = 0;
  std::uint64_t line_ = 0;              // of the script
  std::map<ServerId, Term> terms_;      // as they are shown
  std::map<ServerId, PageTime> acted_;  // when each server has last sent something
};

}  // namespace

Json gap_of(const Account& account, const ServerReports& reports) {
  const ServerReport* const winner = reports.latest_of(account.after.server);
  const Timing& timing = (winner != nullptr ? *winner : reports.best_informed()).told.timing;
  Json fields{{"cause", cause_in_page(account.finding)},
              {"lost", account.before.server},
              {"leader", account.after.server},
              {"term", account.after.term},
              {"timeouts", timeouts_of(timing)},
              {"reason", to_string(account.finding.cause)},
              {"why", why(account)}};
  if (!account.gap) return fields;
  LeaderGap gap = *account.gap;
  gap.elapsed = account.total();
  fields.update(fields_of(gap, account.stretch_of(gap.leader)->incarnation->told.timing));
  return fields;
}

std::string page_of(std::span<const Account> accounts, const ServerReports& reports,
                    const std::string& title, const Json& more) {
  return AccountReplay(reports).play(accounts, title, more);
}

}  // namespace coracle::raft::service_detail
