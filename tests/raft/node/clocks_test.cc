// The steady clock and the date of commands. (R7, R8)
#include <coracle/raft/log/log_clock.h>
#include <coracle/runtime/random.h>
#include "tests/raft/node/service_world.h"

namespace coracle::raft {
namespace {

constexpr Duration kYear = 365 * 24h;

Duration error_of_date(ServiceWorld& service, ServerId right) {
  const Duration date = service.propose("now").date;
  return std::chrono::abs(date - service.host(right).wall_time().time_since_epoch());
}

TEST(SteadyTime, TakesOutEveryCorrectionOfTheLogTime) {
  Random random(1);
  LogClock leader;
  SteadyClock steady;
  TimePoint time{};
  leader.begin(time, 0, kYear.count());
  std::int64_t last = leader.stamp(time);
  steady.at(1, last);
  for (int entry = 0, ticks = 1; entry < 20'000; ++entry) {
    time += random.between(0ns, entry % 3 == 0 ? 20ns : 1s);
    std::optional<ClockCorrection> tick;
    if (random.below(50) == 0) {
      tick = leader.correct(time, last + (random.between(0s, 8s) - 4s).count(), ++ticks % 5 == 0);
    }
    const std::int64_t stamp = leader.stamp(time);
    ASSERT_GE(stamp, std::exchange(last, stamp));
    const Duration shown(tick ? steady.at(1, stamp, *tick) : steady.at(1, stamp));
    ASSERT_LE(shown, time.time_since_epoch());
    ASSERT_GE(shown, time.time_since_epoch() - ticks * 1ns);
  }
}

void expect_steady_pace_with(const std::string& command) {
  for (const Duration step : {2s, -2s}) {
    ServiceWorld service;
    const Duration first = service.propose("first").steady;
    const TimePoint begin = service.world.now();
    for (ServerId id = 1; id <= 3; ++id) service.host(id).set_wall_time(step);
    for (int i = 0; i < 10; ++i) {
      service.world.run_for(2s);
      const Duration passed = service.propose(command).steady - first;
      EXPECT_LT(std::chrono::abs(passed - (service.world.now() - begin)), 10ms);
    }
    EXPECT_LT(error_of_date(service, 1), 20ms);
    EXPECT_EQ(service.warnings, "");
  }
}

TEST(SteadyTime, KeepsItsPaceWhileTheDateIsCorrected) { expect_steady_pace_with("later"); }

TEST(SteadyTime, KeepsItsPaceAcrossBurstsOfTicks) {
  expect_steady_pace_with("set a 100 set b 100");
}

TEST(LogTime, ThatIsFarAheadOfTheClocksIsLogged) {
  ServiceWorld service;
  for (ServerId id = 1; id <= 3; ++id) service.host(id).set_wall_time(-30s);
  service.world.run_for(5s);
  EXPECT_EQ(service.warnings, "");
  for (ServerId id = 1; id <= 3; ++id) service.host(id).set_wall_time(-kYear);
  service.world.run_for(5s);
  EXPECT_TRUE(mentions(service.warnings, "event=log_time_ahead by=315")) << service.warnings;
  service.warnings.clear();
  service.world.run_for(1min);
  EXPECT_EQ(service.warnings, "") << "once an hour";
}

TEST(LogTime, DoesNotFollowOneClockAgainstTwo) {
  for (const Duration step : {kYear, -kYear}) {
    ServiceWorld service;
    service.host(2).set_wall_time(step);
    for (const ServerId leader : {2U, 3U, 1U, 3U, 2U, 1U}) {
      service.world.run_for(3s);
      service.transfer_to(leader);
      EXPECT_LT(error_of_date(service, 1), 20ms) << leader;
    }
    EXPECT_TRUE(mentions(service.warnings, "node=1 event=clocks_disagree peer=2"))
        << service.warnings;
    EXPECT_FALSE(mentions(service.warnings, "node=1 event=clocks_disagree peer=3"));
  }
}

TEST(LogTime, CatchesUpWhenAThirdClockBreaksATie) {
  ServiceWorld service;
  const Duration first = service.propose("first").steady;
  service.host(3).crash();
  service.host(1).set_wall_time(-kYear);
  service.world.run_for(10s);
  service.transfer_to(2);
  EXPECT_GT(error_of_date(service, 2), 9s);
  service.host(3).restart();
  service.world.run_for(2s);
  EXPECT_LT(error_of_date(service, 2), 20ms);
  EXPECT_LT(service.propose("last").steady - first, 3s) << "the step must not count";
}

TEST(LogTime, StepsForwardOnceAMajorityHasAgreedForAMinute) {
  for (const ServerId stays_behind : {kNobody, ServerId{1}, ServerId{3}}) {
    ServiceWorld service;
    const Duration first = service.propose("set lease 3600000").steady;
    const TimePoint begin = service.world.now();
    for (ServerId id = 1; id <= 3; ++id) {
      if (id != stays_behind) service.host(id).set_wall_time(24h);
    }
    service.world.run_for(58s);
    EXPECT_GT(error_of_date(service, 2), 23h);
    service.world.run_for(5s);
    EXPECT_LT(error_of_date(service, 2), 20ms);
    const Duration passed = service.propose("last").steady - first;
    EXPECT_LT(std::chrono::abs(passed - (service.world.now() - begin)), 10ms);
    EXPECT_EQ(service.machine(1).count("!lease"), 0);
    EXPECT_TRUE(mentions(service.warnings, "event=log_time_steps_forward"));
  }
}

TEST(LogTime, TakesNoStepBackAndNoneForClocksThatAreSoonSetAgain) {
  ServiceWorld service;
  Duration last = service.propose("first").date;
  for (const Duration offset : {kYear, 2 * kYear, -kYear, -kYear}) {
    for (ServerId id = 1; id <= 3; ++id) service.host(id).set_wall_time(offset);
    service.world.run_for(40s);
    const Duration date = service.propose("next").date;
    EXPECT_LT(std::chrono::abs(date - std::exchange(last, date) - 40s), 6s);
  }
}

TEST(LogTime, TakesNoStepOnTheWordOfADeadServer) {
  ServiceWorld service;
  for (const ServerId id : {1U, 3U}) service.host(id).set_wall_time(kYear);
  service.world.run_for(1s);
  service.host(3).crash();
  service.world.run_for(70s);
  EXPECT_LT(error_of_date(service, 2), 20s);
}

TEST(LogTime, ClocksThatStepTogetherAreNoDisagreement) {
  ServiceWorld service;
  for (ServerId id = 1; id <= 3; ++id) {
    service.host(id).set_wall_time(1h);
    service.world.run_for(300ms);
  }
  service.world.run_for(10s);
  EXPECT_FALSE(mentions(service.warnings, "clocks_disagree")) << service.warnings;
}

TEST(LogTime, ASlowLinkIsNoDisagreement) {
  ServiceWorld service;
  service.host(3).pause();
  service.world.run_for(1500ms);
  service.host(3).resume();
  service.world.run_for(1s);
  EXPECT_FALSE(mentions(service.warnings, "clocks_disagree")) << service.warnings;
}

}  // namespace
}  // namespace coracle::raft
