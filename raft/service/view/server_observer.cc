#include <coracle/raft/service/view/server_observer.h>

#include <algorithm>
#include <optional>
#include <type_traits>
#include <utility>
#include <variant>

#include <coracle/raft/policy/election_timer.h>
#include <coracle/raft/service/page/records.h>
#include <coracle/raft/service/view/data_window.h>
#include <coracle/runtime/random.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/wall_time.h>

namespace coracle::service_detail {
namespace {

constexpr std::size_t kEventsKept = 400;
constexpr Duration kLongestWait = std::chrono::seconds(10);

// As `status` has it: a follower that asks for pre-votes is more than that.
std::string_view role_after(const raft::Event& event) {
  return event.kind == raft::EventKind::began_pre_vote ? "pre-candidate" : to_string(event.role);
}

std::int64_t microseconds_of(TimePoint time) {
  return std::chrono::floor<std::chrono::microseconds>(time).time_since_epoch().count();
}

}  // namespace

std::int64_t microseconds_now() { return microseconds_of(now()); }

ServerObserver::ServerObserver(raft::ServerId self)
    : life_(static_cast<std::uint64_t>(wall_time_now().time_since_epoch().count())),
      explainer_(self, [](raft::ServerId id) { return "server " + std::to_string(id); }) {}

raft::EventSink ServerObserver::sink() {
  return [this](const raft::Event& event) { take(event); };
}

raft::TimeoutSource ServerObserver::timeouts() {
  return [this](Random& random, const raft::Timing& timing) {
    timeout_before_ = timeout_;
    return timeout_ = random.between(timing.timeout_min, timing.timeout_max);
  };
}

void ServerObserver::take(const raft::Event& event) {
  raft::EventSetting setting{.timeout = timeout_, .timeout_before = timeout_before_};
  if (node_ != nullptr) {
    setting.voting_peers = node_->state().voting_peers();
    setting.heartbeat = node_->state().options().timing.heartbeat;
  }
  events_.push_back({.number = ++told_,
                     .at = microseconds_now(),
                     .kind = std::string(to_string(event.kind)),
                     .about = std::string(to_string(subject_of(event.kind))),
                     .text = explainer_.explain(event, setting),
                     .role = std::string(role_after(event)),
                     .term = event.own_term});
  while (events_.size() > kEventsKept) events_.pop_front();
  happened_.notify_all();
}

raft::BreakableTransport::Observer ServerObserver::messages() {
  return [this](const raft::BreakableTransport::Exchange& exchange) { take(exchange); };
}

void ServerObserver::take(const raft::BreakableTransport::Exchange& exchange) {
  const auto note = [&](const auto* request) {
    using Request = std::remove_cvref_t<decltype(*request)>;
    if constexpr (std::is_same_v<Request, raft::PreVote> ||
                  std::is_same_v<Request, raft::RequestVote>) {
      ObservedVote vote{.number = ++told_,
                        .kind = std::string(to_string(Request::kKind)),
                        .to = request->header.to,
                        .sent = microseconds_of(exchange.sent)};
      if (exchange.reply != nullptr) {
        vote.answered = microseconds_now();
        vote.granted = std::get<typename Request::Reply>(*exchange.reply).granted;
      }
      votes_.push_back(std::move(vote));
      if (votes_.size() > kEventsKept) votes_.pop_front();
    }
  };
  std::visit(note, exchange.request);
}

void ServerObserver::serve(net::RpcServer& server, const raft::Node& node,
                           raft::BreakableTransport& transport, DataWindow* window) {
  node_ = &node;
  transport_ = &transport;
  server.handle("observe", [this](std::uint64_t life, std::uint64_t after, Duration wait) {
    return observe(life, after, wait);
  });
  if (window == nullptr) return;
  server.handle(
      "observe_data",
      [this, window](std::uint64_t life, std::uint64_t after, Duration wait) -> Task<Observation> {
        Observation seen = co_await observe(life, after, wait);
        window->add_to(seen, node_->state().log());
        co_return seen;
      });
  server.handle("break_link", [this](raft::ServerId peer, bool cut, Duration delay) {
    cut ? transport_->cut(peer) : transport_->mend(peer);
    transport_->slow_down(peer, std::clamp(delay, Duration::zero(), kLongestWait));
  });
  server.handle("stall", [this](std::optional<bool> disk, std::optional<bool> apply) {
    if (disk) stalls_.disk.set(*disk);
    if (apply) stalls_.apply.set(*apply);
  });
  server.handle("silence", [this] { return silence(); });
  server.handle("speak", [this] { transport_->speak(); });
}

Task<> ServerObserver::watch_first_commits(raft::Node& node) {
  return node.while_leading([this](raft::Leadership /*leadership*/) -> Task<> {
    events_.push_back({.number = ++told_,
                       .at = microseconds_now(),
                       .kind = "first_commit",
                       .role = "leader",
                       .term = node_->state().term()});
    happened_.notify_all();
    co_return;
  });
}

// Waits until there are newer events than `after`, but at most for `wait`.
Task<Observation> ServerObserver::observe(std::uint64_t life, std::uint64_t after, Duration wait) {
  if (life != life_) after = 0;
  const TimePoint deadline = deadline_after(now(), std::min(wait, kLongestWait));
  while (told_ <= after) {
    const bool in_time = co_await happened_.wait_until(deadline);
    if (!in_time) break;
  }
  const raft::State& state = node_->state();
  Observation seen{.life = life_, .status = status_of(*node_), .timing = state.options().timing};
  seen.timeout = timeout_ + state.timer().extension();
  seen.adaptive_timeouts = state.options().adaptive_timeouts;
  if (stalls_.disk.is_set()) seen.stalls.emplace_back("disk");
  if (stalls_.apply.is_set()) seen.stalls.emplace_back("apply");
  if (state.timer().deadline() != kNever) {
    seen.until_election = std::max(state.timer().deadline() - now(), Duration::zero());
  }
  seen.log = last_terms(state.log());
  seen.durable = state.log().durable().index;
  seen.members = members_of(state.members());
  seen.accepts = state.accepts();
  for (const auto& [peer, link] : transport_->links()) {
    seen.links.push_back({.peer = peer,
                          .messages = {link.counts.begin(), link.counts.end()},
                          .entries = link.entries});
  }
  std::ranges::copy_if(events_, std::back_inserter(seen.events),
                       [after](const ObservedEvent& event) { return event.number > after; });
  std::ranges::copy_if(votes_, std::back_inserter(seen.votes),
                       [after](const ObservedVote& vote) { return vote.number > after; });
  seen.now = microseconds_now();
  co_return seen;
}

// Falls silent at a random time between two heartbeats, as `bench/run election` has it.
//   Returns    when.
Task<std::int64_t> ServerObserver::silence() {
  co_await transport_->heartbeat_sent();
  const Duration pause = rng().between(Duration::zero(), node_->state().options().timing.heartbeat);
  co_await sleep_for(pause);
  transport_->silence();
  co_return microseconds_now();
}

}  // namespace coracle::service_detail
