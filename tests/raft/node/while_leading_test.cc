// Leadership as a scope. (R6)
#include <coracle/raft/node/internals.h>
#include <coracle/raft/state/state.h>
#include <coracle/runtime/core/scope_guard.h>
#include "tests/raft/node/service_world.h"

namespace coracle::raft {

using runtime_detail::ScopeGuard;

namespace {

TEST(WhileLeading, RunsInEachTermOfThisServerAndIsCanceledAtItsEnd) {
  std::string story;
  std::vector<std::uint64_t> tokens;
  ServiceWorld service;
  for (const ServerId id : {1U, 2U}) {
    service.spawn(id, [&, id](Node& node) {
      return node.while_leading([&, id](Leadership leadership) -> Task<> {
        story += "+" + std::to_string(id);
        const ScopeGuard at_end([&] { story += "-" + std::to_string(id); });
        tokens.push_back(leadership.fencing_token());
        co_await leadership.propose(SharedBytes("decision"));
        EXPECT_EQ(service.machine(id).seen.back().term, leadership.term());
        tokens.push_back(service.machine(id).seen.back().token);
        co_await sleep_for(1h);
      });
    });
  }
  service.world.run_for(100ms);
  for (const ServerId next : {2U, 3U, 1U}) service.transfer_to(next);
  EXPECT_EQ(story, "+1-1+2-2+1");
  EXPECT_EQ(tokens.size(), 6U);
  EXPECT_EQ(std::ranges::adjacent_find(tokens, std::greater_equal()), tokens.end());
}

TEST(WhileLeading, StartsOnceAfterEverythingEarlierIsApplied) {
  ServiceWorld service;
  service.machine(2).delay = 100ms;
  std::vector<std::size_t> applied;
  service.spawn(2, [&](Node& node) {
    return node.while_leading(
        [&](Leadership) -> Task<> { co_return applied.push_back(service.machine(2).seen.size()); });
  });
  for (int i = 0; i < 3; ++i) service.propose("earlier");
  service.transfer_to(2);
  service.world.run_for(2s);
  EXPECT_EQ(applied, std::vector<std::size_t>{3});
}

// The task may use the node by mistake.
TEST(WhileLeading, ForwardsNothingAfterAHandOver) {
  for (const bool uses_node : {false, true}) {
    ServiceWorld service;
    bool has_proposed = false;
    service.spawn(1, [&](Node& node) {
      return node.while_leading([&](Leadership leadership) -> Task<> {
        while (!NodeInternals::of(node).state().is_transferring()) co_await sleep_for(10us);
        has_proposed = true;
        if (uses_node) co_await node.propose(SharedBytes("late"));
        co_await leadership.propose(SharedBytes("late"));
      });
    });
    service.transfer_to(2);
    service.world.run_for(1s);
    EXPECT_TRUE(has_proposed);
    EXPECT_TRUE(service.host(1).running());
    EXPECT_EQ(service.machine(2).count("late"), 0) << uses_node;
  }
}

TEST(WhileLeading, OutlastsAnUnknownOutcome) {
  ServiceWorld service;
  int starts = 0;
  service.isolate(1);
  service.spawn(1, [&](Node& node) {
    return node.while_leading([&](Leadership leadership) -> Task<> {
      ++starts;
      co_await leadership.propose(SharedBytes("decision"));
    });
  });
  service.world.run_for(1s);
  service.network.heal();
  service.world.run_for(4s);
  service.transfer_to(1);
  EXPECT_EQ(starts, 2);
  EXPECT_EQ(service.machine(1).count("decision"), 1);
}

TEST(WhileLeading, ThrowsWhatItsTaskThrows) {
  ServiceWorld service;
  const std::string error = service.run(1, [](Node& node) {
    return node.while_leading(
        [](Leadership) -> Task<> { throw OutcomeUnknown("call another cluster"); });
  });
  EXPECT_TRUE(mentions(error, "another cluster")) << error;
}

}  // namespace
}  // namespace coracle::raft
