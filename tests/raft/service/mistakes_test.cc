// The simulator names the mistakes of a service, and finds none in a correct one.
#include <gtest/gtest.h>

#include <unordered_set>

#include <coracle/raft/client_codec.h>
#include <coracle/raft/service.h>
#include <coracle/raft/service/sim/baseline.h>
#include <coracle/raft/service/sim/simulated_program.h>
#include <coracle/raft/service/sim/simulated_service.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/wall_time.h>

#include "tests/raft/service/verdicts.h"

namespace coracle::raft {
namespace {

using namespace std::chrono_literals;

enum class Bug {
  none,
  real_clock,
  wall_clock,
  unordered,
  lost_member,
  shared_lease,
  throws,
  clock_in_query,
  shorter_lease,
  shorter_in_2,
  new_field,
  live_image,
  merging_restore,
  no_images,
  broken_images,
  throws_next_day,
  late_refusal,
  refused_timer,
  no_timer,
  aborts,
  waits,
  yields
};
Bug planted = Bug::none;

struct Acquire {
  std::uint64_t lease = 0;
  std::uint64_t worker = 0;
};
CORACLE_FIELDS(Acquire, lease, worker)
struct AcquireFor {
  std::uint64_t lease = 0;
  std::uint64_t worker = 0;
  bool is_forced = true;
};
CORACLE_FIELDS(AcquireFor, lease, worker, is_forced)
struct Lapse {
  std::uint64_t lease = 0;
};
CORACLE_FIELDS(Lapse, lease)
struct Holders {};
CORACLE_FIELDS(Holders)

struct SeededHash {
  std::uint64_t seed = rng().next();
  std::size_t operator()(std::uint64_t value) const { return Random(seed ^ value).next(); }
};

struct Leases {
  std::map<std::uint64_t, std::uint64_t> holders;
  std::int64_t stamp = 0;
  std::uint64_t grants = 0;
  static auto fields(auto& self) { return std::tie(self.holders, self.stamp); }

  std::uint64_t apply(const Acquire& acquire, Step& step) {
    if (planted == Bug::throws) return holders.at(acquire.lease);
    if (planted == Bug::late_refusal) ++stamp;
    if (holders.contains(acquire.lease) && planted != Bug::shared_lease) throw Refused("held");
    holders[acquire.lease] = acquire.worker;
    if (planted == Bug::no_timer && acquire.worker == 2) return 0;
    if (planted == Bug::aborts && holders.size() == 3) std::abort();
    if (planted == Bug::throws_next_day) step.set_timer("day", 24h, Lapse{99});
    const bool is_shorter =
        planted == Bug::shorter_lease || (planted == Bug::shorter_in_2 && step.behaviour >= 2);
    step.set_timer(std::to_string(acquire.lease), is_shorter ? 1s : 2s, Lapse{acquire.lease});
    return planted == Bug::lost_member ? ++grants : step.fencing_token;
  }
  std::uint64_t apply(const AcquireFor& acquire, Step& step) {
    if (!acquire.is_forced && planted == Bug::new_field) return 0;
    return apply(Acquire{acquire.lease, acquire.worker}, step);
  }
  void apply(const Lapse& lapse, Step& step) {
    if (lapse.lease == 99) throw std::runtime_error("next day");
    if (planted == Bug::refused_timer) throw Refused("no");
    stamp = step.log_time;
    if (planted == Bug::wall_clock) stamp = wall_time_now().time_since_epoch() / 24h;
    if (planted == Bug::real_clock)
      stamp = std::chrono::system_clock::now().time_since_epoch().count();
    if (planted == Bug::unordered) {
      std::unordered_set<std::uint64_t, SeededHash> all;
      for (const auto& [lease, worker] : holders) all.insert(lease);
      stamp = static_cast<std::int64_t>(*all.begin());
    }
    holders.erase(lapse.lease);
  }
  std::int64_t query(Holders) const {
    return planted == Bug::clock_in_query ? now().time_since_epoch().count() : std::ssize(holders);
  }
};

template <class Request = Acquire>
Service<Leases> leases_with(Bug bug) {
  planted = bug;
  Service<Leases> leases("leases");
  leases.command<Request>("acquire");
  leases.timer<Lapse>("lapse");
  leases.query<Holders>("holders");
  leases.random_request([](const Leases&, Random& random) -> ServiceRequest {
    if (random.chance(0.3)) return Holders();
    Request request{.lease = random.below(10)};
    request.worker = random.below(3);
    if constexpr (std::is_same_v<Request, AcquireFor>) request.is_forced = random.chance(0.5);
    return request;
  });
  leases.invariant("a lease has one holder", [](const Leases& before, const Leases& after) {
    return std::ranges::all_of(after.holders, [&](const auto& held) {
      return !before.holders.contains(held.first) || before.holders.at(held.first) == held.second;
    });
  });
  leases.invariant("every lease has a timer", [](const Leases& state, const TimersAndEvents& set) {
    return std::ranges::all_of(state.holders,
                               [&](const auto& held) {
                                 const std::string key = std::to_string(held.first);
                                 return set.has_timer(key) &&
                                        set.timer<Lapse>(key).value().lease == held.first &&
                                        !set.timer<Acquire>(key) &&
                                        set.timers().at(key).due <= set.steady_time() + 2s;
                               }) &&
           set.timers().size() == state.holders.size() + set.timers().count("day");
  });
  return leases;
}

// A slow StateMachine.
struct Toggles final : StateMachine {
  struct LiveImage final : StateImage {
    explicit LiveImage(const Toggles& of) : state(of) {}
    Task<> write(SnapshotWriter& out) override { return out.write(state.on); }
    const Toggles& state;
  };

  Task<std::vector<SharedBytes>> apply(std::span<const Command> commands) override {
    co_await sleep_for(5ms);
    for (const Command& command : commands) {
      const std::uint64_t number = unpack<Lapse>(command).value().lease;
      if (planted == Bug::throws && on.size() > 2) throw std::runtime_error("full");
      while (planted == Bug::waits && number == 3) co_await sleep_for(1s);
      while (planted == Bug::yields && number == 3) co_await yield();
      if (on.erase(number) == 0) on.insert(number);
    }
    co_return std::vector<SharedBytes>(commands.size());
  }
  Task<std::unique_ptr<StateImage>> image() override {
    if (planted == Bug::no_images) co_return nullptr;
    if (planted == Bug::broken_images) throw std::runtime_error("no such table");
    if (planted == Bug::live_image) co_return std::make_unique<LiveImage>(*this);
    co_return image_of(on);
  }
  Task<> restore(SnapshotReader& in) override {
    auto found = co_await in.read<std::set<std::uint64_t>>();
    if (planted != Bug::merging_restore) on.clear();
    on.merge(found.value());
  }

  std::set<std::uint64_t> on;
};

Service<Toggles> toggles_with(Bug bug) {
  planted = bug;
  Service<Toggles> toggles("toggles");
  toggles.command<Lapse>("toggle", pack<Lapse>, [](const SharedBytes&) {});
  toggles.query<Holders>("count", [](Toggles& state, Holders) -> Task<std::size_t> {
    co_await sleep_for(1ms);
    co_return state.on.size();
  });
  toggles.random_request([](const Toggles&, Random& random) -> ServiceRequest {
    if (random.chance(0.3)) return Holders();
    return Lapse{random.below(5)};
  });
  return toggles;
}

TEST(SimulatedService, PassesIfItIsCorrect) {
  EXPECT_EQ(leases_with(Bug::none).simulate({.seeds = 6, .time = 10s}), "");
}

TEST(SimulatedService, MayBeAnyStateMachine) {
  EXPECT_EQ(toggles_with(Bug::none).simulate({.seeds = 3, .time = 10s}), "");
  EXPECT_EQ(toggles_with(Bug::no_images).simulate({.seeds = 3, .time = 10s}), "");
}

TEST(SimulatedService, MustNotReadAClock) {
  for (const Bug bug : {Bug::real_clock, Bug::wall_clock}) {
    EXPECT_TRUE(finds(leases_with(bug), "not deterministic: replicas differ after entry .*lapse"));
  }
  EXPECT_TRUE(finds(leases_with(Bug::clock_in_query), "query holders .* is not deterministic"));
}

TEST(SimulatedService, MustNotIterateInARandomOrder) {
  EXPECT_TRUE(
      finds(leases_with(Bug::unordered), "not deterministic: replicas differ after entry .*lapse"));
}

TEST(SimulatedService, MustHaveSoundSnapshots) {
  EXPECT_TRUE(finds(toggles_with(Bug::broken_images), "always throws .no such table"));
  EXPECT_TRUE(
      finds(leases_with(Bug::lost_member), "snapshots lack a part of the state: entry .*acquire"));
  EXPECT_TRUE(finds(toggles_with(Bug::live_image), "an image has changed .* entry .*toggle"));
  EXPECT_TRUE(finds(toggles_with(Bug::merging_restore), "does not replace the whole state"));
}

TEST(SimulatedService, MustKeepItsInvariants) {
  EXPECT_TRUE(finds(leases_with(Bug::shared_lease),
                    "\"a lease has one holder\" is broken by entry .*acquire"));
}

TEST(SimulatedService, MustSetTheTimersThatAnInvariantDemands) {
  EXPECT_TRUE(finds(leases_with(Bug::no_timer), "has a timer\" is broken by entry .*\"worker\":2"));
}

TEST(SimulatedService, MustReturnFromApply) {
  EXPECT_TRUE(finds(toggles_with(Bug::waits), "^seed 1: apply.. of entry .*:3.. still waits"));
  EXPECT_TRUE(finds(toggles_with(Bug::yields), "^seed 1: apply.. of entry .*:3.. hangs"));
}

TEST(SimulatedServiceDeathTest, NamesTheSeedAndTheCommand) {
  EXPECT_DEATH(static_cast<void>(leases_with(Bug::aborts).simulate({.seed = 2})),
               "seed 2: apply.. of entry [0-9]+ .acquire .* has aborted\n  the latest commands");
}

TEST(SimulatedService, MustNotThrow) {
  EXPECT_TRUE(finds(leases_with(Bug::throws_next_day), "has thrown \"next day\""));
  EXPECT_TRUE(finds(leases_with(Bug::throws), "acquire.* has thrown \"map::at\""));
  EXPECT_TRUE(finds(toggles_with(Bug::throws), "toggle.* has thrown \"full\""));
}

TEST(SimulatedService, MustRefuseFirstAndOnlyClients) {
  EXPECT_TRUE(finds(leases_with(Bug::late_refusal), "acquire.* was refused, but has changed"));
  EXPECT_TRUE(finds(leases_with(Bug::refused_timer), "lapse.* was refused"));
}

TEST(SimulatedService, NeedsRandomRequests) {
  EXPECT_TRUE(finds(Service<Leases>("leases"), "call random_request"));
}

std::vector<service_detail::Logged> log_of(const Program& service) {
  service_detail::SimulatedService load(service.definition());
  EXPECT_EQ(play_here(1, "cluster 3\nclients 2 rate=20\nrun 5s\n", load), "");
  return load.log();
}

TEST(SimulatedService, MustNotChangeWithoutANewVersion) {
  const Service<Leases> released = leases_with(Bug::none);
  const std::string baseline = make_baseline(released.definition(), {log_of(released)});
  const auto check = [&](const Program& next) {
    return check_baseline(next.definition(), baseline);
  };
  EXPECT_EQ(check(released), "");
  EXPECT_TRUE(
      says(check(leases_with(Bug::shorter_lease)), "without a new version: entry .*acquire"));
  EXPECT_TRUE(says(check(leases_with<AcquireFor>(Bug::new_field)),
                   "without a new version: .*\"is_forced\":false"));
  EXPECT_EQ(check(leases_with<AcquireFor>(Bug::none)), "");
  EXPECT_TRUE(says(check(Service<Leases>("leases")), "\"acquire\", so it must stay"));

  Service<Leases> next = leases_with(Bug::shorter_in_2);
  next.version(2);
  ServiceMethod added = next.command<AcquireFor>("force");
  EXPECT_TRUE(says(check(next), "\"force\" needs since\\(2\\)"));
  added.since(2);
  EXPECT_EQ(check(next), "");
  EXPECT_TRUE(says(check_baseline(next.definition(), baseline.substr(1)), "not the binary file"));
  EXPECT_EQ(commands_without_success(next.definition(), baseline), std::set<std::string>{"force"});
  next.version(1);
  EXPECT_TRUE(says(check(next), "the service needs version"));

  Service<Leases> careless = leases_with(Bug::shorter_lease);
  careless.version(2);
  EXPECT_TRUE(says(check(careless), "has changed for an old version: entry"));

  const auto wider = leases_with<AcquireFor>(Bug::none);
  EXPECT_TRUE(says(
      check_baseline(released.definition(), make_baseline(wider.definition(), {log_of(wider)})),
      "`acquire.request.is_forced`, so it must keep"));
}

TEST(SimulatedService, HasNoStatesToCompareWithoutImages) {
  for (const Bug bug : {Bug::none, Bug::no_images}) {
    const Service<Toggles> toggles = toggles_with(bug);
    const std::string baseline = make_baseline(toggles.definition(), {log_of(toggles)});
    EXPECT_EQ(service_detail::mostly_lacks_states(baseline), bug == Bug::no_images);
  }
}

enum class Few : std::uint8_t { one };
CORACLE_ENUM(Few, one)
enum class More : std::uint8_t { one, two };
CORACLE_ENUM(More, one, two)
template <class Choice>
struct Choose {
  Choice choice{};
};
CORACLE_FIELDS(Choose<Few>, choice)
CORACLE_FIELDS(Choose<More>, choice)
struct Chooser {
  void apply(auto choose, Step& step) { step.publish("", static_cast<int>(choose.choice)); }
};
CORACLE_FIELDS(Chooser)

template <class Choice>
Service<Chooser> chooser_of(Choice choice) {
  Service<Chooser> chooser("chooser");
  chooser.command<Choose<Choice>>("choose");
  chooser.events<std::variant<std::string, int>>();
  chooser.random_request([choice](const Chooser&, Random&) { return Choose<Choice>{choice}; });
  return chooser;
}

TEST(SimulatedService, MustNotGiveAnOldCommandANewEnumerator) {
  const auto old = chooser_of(Few::one);
  const auto next = chooser_of(More::two);
  EXPECT_TRUE(
      says(check_baseline(next.definition(), make_baseline(old.definition(), {log_of(old)})),
           "cannot read `choose.request.choice.two`"));
  service_detail::Run run;
  run.log = log_of(next);
  EXPECT_EQ(run.log.at(0).done.effects.events.at(0).data, pack(std::variant<std::string, int>(1)));
  EXPECT_TRUE(
      says(service_detail::Judge(old.definition(), run).verdict(), "this binary cannot read"));
}

// Only a bug of Coracle could cause these histories.
TEST(SimulatedService, MustBeLinearizable) {
  const Service<Leases> leases = leases_with(Bug::none);
  service_detail::Run run;
  run.log = log_of(leases);
  const auto verdict = [&](const char* method, service_detail::Operation operation) {
    operation.method = leases.definition().find(method);
    operation.request = pack(Holders());
    run.operations = {operation};
    return std::string(service_detail::Judge(leases.definition(), run).verdict());
  };
  EXPECT_EQ(verdict("acquire", {.positions = {1}}), "");
  EXPECT_TRUE(says(verdict("acquire", {.positions = {1, 2}}), "applied 2 times"));
  EXPECT_TRUE(says(verdict("acquire", {.reply = "1"}), "is lost"));
  EXPECT_TRUE(says(verdict("acquire", {.positions = {1}, .has_failed = true}), "nevertheless"));
  EXPECT_TRUE(says(verdict("acquire", {.positions = {1}, .reply = "0"}), "another reply"));
  EXPECT_TRUE(says(verdict("acquire", {.seen_before = 1, .positions = {1}}), "before it was sent"));
  EXPECT_TRUE(
      says(verdict("holders", {.seen_before = 2, .positions = {1}, .reply = "1"}), "stale"));
}

}  // namespace
}  // namespace coracle::raft
