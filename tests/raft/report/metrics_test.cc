// The metrics of a node, as text.
#include <coracle/raft/metrics.h>

#include <gtest/gtest.h>

#include <string>

#include <coracle/runtime/timeout.h>
#include "tests/raft/node/lone_node.h"

namespace coracle::raft {
namespace {

void expect_line(const net::Metrics& metrics, const std::string& line) {
  const std::string text = metrics.text();
  EXPECT_NE(text.find("\n" + line + "\n"), std::string::npos) << line << " is not in:\n" << text;
}

TEST(RaftMetrics, FollowTheStateOfTheNode) {
  with_node(kPatient, [](Lone& server, TaskGroup& /*group*/) -> Task<> {
    net::Metrics metrics;
    add_metrics(metrics, *server.node);
    expect_line(metrics, "coracle_raft_server_info{id=\"1\"} 1");
    expect_line(metrics, "coracle_raft_term 0");
    expect_line(metrics, "coracle_raft_has_leader 0");
    expect_line(metrics, "coracle_raft_leader_changes_total 0");
    expect_line(metrics, "coracle_raft_voters 3");

    MessageHandler* service = co_await server.transport.service();
    const AppendEntries beat = heartbeat(2, 7);
    co_await service->answer(beat);
    expect_line(metrics, "coracle_raft_term 7");
    expect_line(metrics, "coracle_raft_has_leader 1");
    expect_line(metrics, "coracle_raft_leader_id 2");
    expect_line(metrics, "coracle_raft_leader_changes_total 1");
    expect_line(metrics, "coracle_raft_leaderless_seconds_count 1");
    expect_line(metrics, "coracle_raft_role{role=\"follower\"} 1");

    co_await hand_over(server, 2, 7);
    expect_line(metrics, "coracle_raft_has_leader 0");
    expect_line(metrics, "coracle_raft_role{role=\"follower\"} 0");
    expect_line(metrics, "coracle_raft_role{role=\"candidate\"} 1");
    expect_line(metrics, "coracle_raft_events_total{event=\"accepted_transfer\"} 1");
  });
}

TEST(RaftMetrics, CountCommandsThatAreTooLargeOrCanceled) {
  with_node(kPatient, [](Lone& server, TaskGroup& /*group*/) -> Task<> {
    net::Metrics metrics;
    add_metrics(metrics, *server.node);
    bool refused = false;
    try {
      SharedBytes command(std::string(std::size_t{2} << 20, 'x'));
      co_await server.node->propose(std::move(command));
    } catch (const Error&) {
      refused = true;
    }
    EXPECT_TRUE(refused);
    SharedBytes small("x");
    static_cast<void>(
        co_await try_for(std::chrono::milliseconds(1), server.node->propose(std::move(small))));
    expect_line(metrics, "coracle_raft_propose_failures_total{reason=\"too_large\"} 1");
    expect_line(metrics, "coracle_raft_propose_failures_total{reason=\"canceled\"} 1");
    expect_line(metrics, "coracle_raft_pending_bytes 0");
  });
}

TEST(RaftMetrics, CountCommandsThatAreNestedTooDeeply) {
  with_node(kPatient, [](Lone& server, TaskGroup& /*group*/) -> Task<> {
    net::Metrics metrics;
    add_metrics(metrics, *server.node);
    const auto is_refused = [&](std::size_t levels, std::string end) -> Task<bool> {
      try {
        SharedBytes command(std::string(levels, '\x91') + end);
        static_cast<void>(co_await try_for(std::chrono::milliseconds(1),
                                           server.node->propose(std::move(command))));
      } catch (const Error& error) {
        co_return error.code() == std::errc::argument_list_too_long;
      }
      co_return false;
    };
    const bool deep = co_await is_refused(1001, "x");
    const bool at_the_limit = co_await is_refused(1000, "x");
    const bool other_format = co_await is_refused(5000, "pixels");
    EXPECT_TRUE(deep);
    EXPECT_FALSE(at_the_limit);
    EXPECT_FALSE(other_format);
    expect_line(metrics, "coracle_raft_propose_failures_total{reason=\"too_large\"} 1");
  });
}

}  // namespace
}  // namespace coracle::raft
