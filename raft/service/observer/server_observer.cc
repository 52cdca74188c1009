#include <coracle/raft/service/observer/server_observer.h>

#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <optional>
#include <type_traits>
#include <utility>
#include <variant>

#include <coracle/raft/service/observer/data_window.h>
#include <coracle/raft/service/page/records.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/random.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/timeout.h>
#include <coracle/runtime/wall_time.h>

namespace coracle::raft::service_detail {
namespace {

constexpr std::size_t kVotesKept = 400;
constexpr Duration kTimesTold = std::chrono::seconds(1);
constexpr Duration kLongestWait = std::chrono::seconds(10);

// As `status` has it: a follower that asks for pre-votes is more than that.
std::string_view role_after(const Event& event) {
  return event.kind == EventKind::began_pre_vote ? "pre-candidate" : to_string(event.role);
}

std::int64_t microseconds_of(TimePoint time) {
  return std::chrono::floor<std::chrono::microseconds>(time).time_since_epoch().count();
}

// The minimum election timeout should be five times as long as anything that an election waits for.
bool is_long(Duration took, const Timing& timing) { return 5 * took > timing.timeout_min; }

ObservedTimes times_after(TimePoint then, const LatestTimes& latest) {
  ObservedTimes times;
  for (const auto& [ended, took] : latest.after(then))
    times.emplace_back(microseconds_of(ended), took);
  return times;
}

}  // namespace

std::int64_t microseconds_now() { return microseconds_of(now()); }

ServerObserver::ServerObserver(ServerId self)
    : incarnation_(static_cast<std::uint64_t>(wall_time_now().time_since_epoch().count())),
      explainer_(self, [](ServerId id) { return "server " + std::to_string(id); }) {}

EventSink ServerObserver::sink() {
  return [this](const Event& event) { take(event); };
}

TimeoutSource ServerObserver::timeouts() {
  return [this](Random& random, const Timing& timing) {
    timeout_before_ = timeout_;
    return timeout_ = random.between(timing.timeout_min, timing.timeout_max);
  };
}

// ---- Events ----

void ServerObserver::take(const Event& event) {
  const TimePoint time = now();
  EventSetting setting{.timeout = timeout_, .timeout_before = timeout_before_};
  if (node_ != nullptr) {
    setting.voting_peers = internals().voting_peers();
    setting.heartbeat = internals().options().timing.heartbeat;
  }
  ObservedEvent seen{.at = microseconds_of(time),
                     .kind = std::string(to_string(event.kind)),
                     .about = std::string(to_string(subject_of(event.kind))),
                     .text = explainer_.explain(event, setting),
                     .role = std::string(role_after(event)),
                     .term = event.own_term,
                     .peer = event.peer,
                     .refusal = event.refusal,
                     .reason = event.reason,
                     .cause = event.told_cause,
                     .is_for_transfer = event.is_for_transfer};
  if (event.kind == EventKind::began_transfer) seen.cause = event.cause;
  if (event.kind == EventKind::became_leader) {
    seen.log_term = event.position.term;
    followers_.clear();
    elected_ = time;
  }
  if (node_ != nullptr && (seen.gives_up_leader() || seen.finds_leader())) {
    TimePoint contact = time;
    if (std::exchange(knows_leader_, seen.finds_leader())) {
      contact = last_contact(time);
      if (seen.gives_up_leader()) seen.since = microseconds_of(contact);
      seen.ran = internals().pauses().running_since(contact, time);
      looked_ = std::max(looked_, contact - internals().quorum_timeout());
    }
    notice_delays(contact, time);
  }
  remember(std::move(seen));
}

void ServerObserver::remember(ObservedEvent event) {
  event.number = ++told_;
  role_ = event.role;
  term_ = event.term;
  history_.add(std::move(event));
  happened_.notify_all();
}

// A leader goes by when a reply was due, since those that a cut link has held up arrive all at
// once.
TimePoint ServerObserver::last_contact(TimePoint now) const {
  if (role_ != "leader") return now - internals().silence_of_leader(now).value_or(Duration());
  return internals().configuration().reached_by_majority([&](ServerId voter) {
    if (voter == internals().identity().self) return now;
    const auto follower = followers_.find(voter);
    if (follower == followers_.end()) return elected_;
    const TimePoint due = follower->second.asked + follower->second.quickest.value_or(Duration());
    return std::clamp(due, elected_, now);
  });
}

// Pauses and slow writes enter the history only beside an election, and only one of each.
void ServerObserver::notice_delays(TimePoint contact, TimePoint now) {
  notice_pause(contact, now);
  notice_write(now);
  looked_ = now;
}

// The first pause that was long enough to lose the contact says more than a longer one after it.
void ServerObserver::notice_pause(TimePoint contact, TimePoint now) {
  const Pauses& pauses = internals().pauses();
  std::vector<Pauses::Pause> found = pauses.after(looked_, now);
  std::erase_if(found, [this](const auto& pause) { return pause.begin <= noticed_pause_; });
  if (found.empty()) return;
  noticed_pause_ = found.front().begin;
  const Duration fatal = internals().options().timing.timeout_min - pauses.unnoticed_max();
  const auto length = [](const auto& pause) { return pause.end - pause.begin; };
  const auto first = std::find_if(found.rbegin(), found.rend(), [&](const auto& pause) {
    return pause.end > contact && length(pause) >= fatal;
  });
  const auto [begin, end] = first != found.rend() ? *first : std::ranges::max(found, {}, length);
  if (is_long(end - begin, internals().options().timing)) notice(kWasPaused, begin, end, now);
}

void ServerObserver::notice_write(TimePoint now) {
  std::vector<LatestTimes::Timed> writes = internals().writes().after(looked_);
  const TimePoint stalled = internals().waits_for_disk_since();
  if (stalled != noticed_stall_)
    writes.push_back({now, internals().pauses().running_since(stalled, now)});
  for (auto& [ended, took] : writes) {
    const Pauses& pauses = internals().pauses();
    if (!pauses.after(ended - took, now).empty()) took -= pauses.unnoticed_max();
  }
  if (writes.empty()) return;
  const auto [ended, took] = std::ranges::max(writes, {}, &LatestTimes::Timed::took);
  if (!is_long(took, internals().options().timing)) return;
  if (ended == now) noticed_stall_ = stalled;
  notice(kSlowWrite, ended - took, ended, now);
}

void ServerObserver::notice(std::string_view kind, TimePoint since, TimePoint until,
                            TimePoint now) {
  const char* const what =
      kind == kWasPaused ? "'s process did not run for at least" : " has waited for its disk for";
  remember({.at = microseconds_of(now),
            .kind = std::string(kind),
            .about = std::string(to_string(Subject::other)),
            .text = fmt::format("Server {}{} {:.0f} ms.", internals().identity().self, what,
                                in_milliseconds(until - since)),
            .role = role_,
            .term = term_,
            .since = microseconds_of(since),
            .until = microseconds_of(until)});
}

// ---- Messages ----

BreakableTransport::Observer ServerObserver::messages() {
  return [this](const BreakableTransport::Exchange& exchange) { take(exchange); };
}

void ServerObserver::take(const BreakableTransport::Exchange& exchange) {
  const auto note = [&](const auto* request) {
    using Request = std::remove_cvref_t<decltype(*request)>;
    if constexpr (std::is_same_v<Request, PreVote> || std::is_same_v<Request, RequestVote>) {
      ObservedVote vote{.number = ++told_,
                        .kind = std::string(to_string(Request::kKind)),
                        .to = request->header.to,
                        .sent = microseconds_of(exchange.sent)};
      if (exchange.reply != nullptr) {
        vote.answered = microseconds_now();
        vote.granted = std::get<typename Request::Reply>(*exchange.reply).granted;
      }
      votes_.push_back(std::move(vote));
      if (votes_.size() > kVotesKept) votes_.pop_front();
    } else if constexpr (std::is_same_v<Request, AppendEntries>) {
      if (exchange.reply == nullptr) return;
      if (std::get<AppendEntriesReply>(*exchange.reply).term != request->term) return;
      Follower& follower = followers_[request->header.to];
      follower.asked = std::max(follower.asked, exchange.sent);
      // One at a time, as TCP does: so the heartbeats that an outage has held up count only once.
      if (!request->entries.empty() || exchange.sent < follower.timed) return;
      const TimePoint time = follower.timed = now();
      follower.round_trips.add(time, time - exchange.sent);
      follower.quickest =
          std::min(follower.quickest.value_or(Duration::max()), time - exchange.sent);
    }
  };
  std::visit(note, exchange.request);
}

// ---- Methods ----

bool ServerObserver::has_method(std::string_view name) {
  return name == "observe" || name == "observe_data" || name == "break_link" || name == "stall" ||
         name == "silence" || name == "speak";
}

void ServerObserver::serve(net::RpcServer& server, const Node& node, BreakableTransport& transport,
                           DataWindow* window) {
  node_ = &node;
  transport_ = &transport;
  server.handle("observe", [this](std::uint64_t incarnation, std::uint64_t after, Duration wait) {
    return observe(incarnation, after, wait);
  });
  is_breakable_ = window != nullptr;
  if (!is_breakable_) return;
  server.handle("observe_data",
                [this, window](std::uint64_t incarnation, std::uint64_t after,
                               Duration wait) -> Task<Observation> {
                  Observation seen = co_await observe(incarnation, after, wait);
                  window->add_to(seen, internals().log());
                  co_return seen;
                });
  server.handle("break_link", [this](ServerId peer, bool cut, Duration delay) {
    cut ? transport_->cut(peer) : transport_->mend(peer);
    transport_->slow_down(peer, std::clamp(delay, Duration::zero(), kLongestWait));
  });
  server.handle("stall", [this](std::optional<bool> disk, std::optional<bool> apply) {
    if (disk) stalls_.disk.set(*disk);
    if (apply) stalls_.apply.set(*apply);
  });
  server.handle("silence", [this](std::optional<Duration> span) { return silence(span); });
  server.handle("speak", [this] { speak(); });
}

Task<> ServerObserver::run(Node& node) {
  const auto report = [this](Leadership /*leadership*/) -> Task<> {
    const TimePoint time = now();
    notice_delays(time, time);
    remember({.at = microseconds_now(),
              .kind = std::string(kFirstCommit),
              .role = "leader",
              .term = internals().term()});
    co_return;
  };
  co_await when_any(node.while_leading(report), end_silences());
}

// Waits until there are newer events than `after`, but at most for `wait`.
Task<Observation> ServerObserver::observe(std::uint64_t incarnation, std::uint64_t after,
                                          Duration wait) {
  if (incarnation != incarnation_) after = 0;
  const TimePoint deadline = deadline_after(now(), std::min(wait, kLongestWait));
  while (told_ <= after) {
    const bool in_time = co_await happened_.wait_until(deadline);
    if (!in_time) break;
  }
  co_return observation(after);
}

Observation ServerObserver::observation(std::uint64_t after) const {
  Observation seen{.incarnation = incarnation_,
                   .status = status_of(*node_),
                   .timing = internals().options().timing};
  seen.timeout = timeout_ + internals().timeout_extension();
  seen.adaptive_timeouts = internals().options().adaptive_timeouts;
  if (stalls_.disk.is_set()) seen.stalls.emplace_back("disk");
  if (stalls_.apply.is_set()) seen.stalls.emplace_back("apply");
  if (internals().election_deadline() != kNever) {
    seen.until_election = std::max(internals().election_deadline() - now(), Duration::zero());
  }
  seen.log = last_terms(internals().log());
  seen.durable = internals().log().durable().index;
  seen.members = members_of(internals().members());
  seen.accepts = internals().binary().accepts;
  for (const auto& [peer, link] : transport_->links()) {
    seen.links.push_back({.peer = peer,
                          .messages = {link.counts.begin(), link.counts.end()},
                          .entries = link.entries});
    if (const auto follower = followers_.find(peer); follower != followers_.end())
      seen.links.back().round_trips = times_after(now() - kTimesTold, follower->second.round_trips);
  }
  seen.writes = times_after(now() - kTimesTold, internals().writes());
  seen.priority = internals().options().priority;
  seen.lengthened = internals().lengthened_timeout();
  seen.ends_silence = is_breakable_;
  seen.events = history_.after(after);
  std::ranges::copy_if(votes_, std::back_inserter(seen.votes),
                       [after](const ObservedVote& vote) { return vote.number > after; });
  seen.now = microseconds_now();
  seen.date = wall_time_now().time_since_epoch() / std::chrono::microseconds(1);
  return seen;
}

// ---- Silence ----

// Falls silent at a random time between two heartbeats, as `bench/run election` has it: until
// `speak`, or until `span` has passed since the call. Either also ends a silence that has not
// begun.
//   Returns    when.
Task<std::int64_t> ServerObserver::silence(std::optional<Duration> span) {
  const std::uint64_t spoken = spoken_;
  const TimePoint end = span ? deadline_after(now(), *span) : kNever;
  co_await try_for(end - now(), transport_->heartbeat_sent());
  const Duration pause = rng().between(Duration::zero(), internals().options().timing.heartbeat);
  co_await sleep_for(pause);
  if (spoken == spoken_ && now() < end) {
    transport_->silence();
    speaks_at_ = end;
    fell_silent_.notify_all();
  }
  co_return microseconds_now();
}

void ServerObserver::speak() {
  ++spoken_;
  speaks_at_ = kNever;
  transport_->speak();
}

// The call of `silence` cannot do this: it ends with its connection.
Task<> ServerObserver::end_silences() {
  for (;;) {
    co_await fell_silent_.wait_until(speaks_at_);
    if (now() >= speaks_at_) speak();
  }
}

}  // namespace coracle::raft::service_detail
