// What one commit costs a server, and in which order.
#include <gtest/gtest.h>

#include <map>

#include <coracle/raft/sim/cluster.h>
#include <coracle/raft/state/state.h>
#include <coracle/runtime/core/back_end.h>
#include <coracle/runtime/core/loop.h>

namespace coracle::raft::sim {
namespace {

using namespace std::chrono_literals;

class CommitPath : public testing::Test, public ClusterObserver {
 protected:
  CommitPath() {
    cluster_.observe(this);
    cluster_.run_for(1s);
  }
  ~CommitPath() override { cluster_.observe(nullptr); }

  void event(const EventRecord& /*happened*/) override {}
  void loses(const Message& /*message*/) override {}
  void receives(const Message& message) override { loops_[message.to] = &Loop::current(); }
  void sends(const Message& message) override { order_ += message.entries > 0 ? "send " : ""; }

  void commit() {
    bool is_done = false;
    const AskedCommand put{.command = {.kind = MapCommand::Kind::put, .key = "key"}};
    cluster_.ask(leader_, put, [&](const ClientAnswer&) { is_done = true; });
    ASSERT_TRUE(cluster_.run_until([&] { return is_done; }));
  }

  RaftCluster cluster_{{.servers = 3}};
  const ServerId leader_ = cluster_.run_until_leader();
  std::map<ServerId, Loop*> loops_;
  std::string order_;
};

TEST_F(CommitPath, TheLeaderSendsBeforeItWrites) {
  order_.clear();
  loops_.at(leader_)->back_end().observe_files([&](const FileCall&) { order_ += "write "; });
  commit();
  EXPECT_EQ(order_, "send send write ");
}

TEST_F(CommitPath, WakesOnlyTasksThatHaveWork) {
  constexpr std::uint64_t kCommits = 200;
  for (const auto& [server, loop] : loops_) {
    const std::uint64_t before = loop->resumptions();
    for (std::uint64_t i = 0; i < kCommits; ++i) commit();
    EXPECT_LE((loop->resumptions() - before) / kCommits, server == leader_ ? 21U : 7U);
  }
  EXPECT_EQ(loops_.size(), 3U);
}

}  // namespace
}  // namespace coracle::raft::sim
