// A single server whose state machine is durable. Scenarios test clusters. (R12)
#include <coracle/raft/durable_state_machine.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/file.h>
#include "tests/raft/node/service_world.h"

namespace coracle::raft {
namespace {

struct RowsImage final : StateImage {
  explicit RowsImage(int count) : rows(count) {}
  Task<> write(SnapshotWriter& out) override {
    const std::string row(100'000, 'x');
    for (int i = 0; i < rows; ++i) co_await out.write(row);
  }
  int rows;
};

// Outlives its server. Each command sets a timer, with itself as the timer's command.
struct MemoryDatabase final : DurableStateMachine {
  Task<std::vector<SharedBytes>> apply(std::span<const Command> commands) override {
    for (const Command& command : commands) {
      command.set_timer(std::to_string(command.index), 1h, SharedBytes(command.data));
      if (!event.empty()) command.publish("key", event);
    }
    co_return std::vector<SharedBytes>(commands.size());
  }
  Task<std::vector<SharedBytes>> load_progress() override { co_return records; }
  Task<std::unique_ptr<StateImage>> image() override {
    if (image_rows == 0) co_return nullptr;
    co_return std::make_unique<RowsImage>(image_rows);
  }
  Task<> commit(const ApplyProgress& progress) override {
    if (is_full) {
      co_await sleep_for(100ms);
      throw std::runtime_error("database or disk is full");
    }
    if (progress.replaces) records.clear();
    records.insert(records.end(), progress.records.begin(), progress.records.end());
    checkpoints += progress.replaces ? 1 : 0;
    ++commits;
    std::size_t bytes = 0;
    for (const SharedBytes& record : records) bytes += record.size();
    most_bytes = std::max(most_bytes, bytes);
    co_return;
  }

  std::vector<SharedBytes> records;
  int image_rows = 0;  // of 100 kB each
  bool is_full = false;
  int checkpoints = 0;
  int commits = 0;
  SharedBytes event;           // that each command publishes
  std::size_t most_bytes = 0;  // that the records have ever had
};

class ServerWithDatabase : public testing::Test {
 protected:
  // Runs the server until the job ends, and returns its error.
  std::string serve(const ServiceWorld::Job& job) {
    host_.start([&]() -> Task<> {
      const net::Address address = net::sim::Network::address_of(host_, 7000);
      const Addresses members{{1, address.to_string()}};
      const DiskLogOptions small{.segment_bytes = 64 << 10};
      DiskStorage storage = co_await DiskStorage::open("/data", 1, small);
      RpcTransport transport(net::TcpListener::listen(address));
      Node node(storage, members, transport, database_);
      co_await task_group([&](TaskGroup& group) -> Task<> {
        group.spawn("node", &Node::run, &node);
        co_await sleep_for(1s);
        co_await job(node);
        group.cancel();
      });
    });
    EXPECT_TRUE(world_.run_until([&] { return !host_.running(); }, 60s));
    return host_.failure() == nullptr ? "" : describe_exception(host_.failure());
  }

  MemoryDatabase database_;
  coracle::sim::Simulation world_{1};
  net::sim::Network network_{world_};
  coracle::sim::Host& host_ = world_.add_host("a");
};

// It would take new commands for those that the database includes, and skip them.
TEST_F(ServerWithDatabase, RefusesAnOldCopyOfItsDataDirectory) {
  const auto write = [](Node& node) -> Task<> { co_await node.propose(SharedBytes("x")); };
  ASSERT_EQ(serve(write), "");
  std::map<std::string, std::string> copy{{"/data/hard_state", ""}};
  for (const std::string& name : host_.disk().list("/data/log")) copy["/data/log/" + name];
  for (auto& [path, content] : copy) content = host_.disk().read_file(path).value();
  ASSERT_EQ(serve(write), "");
  for (const auto& [path, content] : copy) host_.disk().write_file(path, content);
  const std::string error = serve(write);
  EXPECT_TRUE(mentions(error, "which the cluster's log lacks")) << error;
}

TEST_F(ServerWithDatabase, AnswersWhileItWritesALargeCheckpoint) {
  const auto fill = [&](Node& node) -> Task<> {
    const SharedBytes command(std::string(300'000, 'x'));
    for (int i = 0; i < 8; ++i) {
      const int before = database_.checkpoints;
      co_await node.propose(command);
      EXPECT_EQ(database_.checkpoints, before) << i;
      co_await sleep_for(10ms);
    }
  };
  EXPECT_EQ(serve(fill), "");
  EXPECT_GE(database_.checkpoints, 4);
}

// Each command adds 300 kB to a checkpoint, and twice as much to the log and the receipts.
TEST_F(ServerWithDatabase, CheckpointsAreDueAtTheSameEntriesDespiteRestarts) {
  std::vector<int> checkpoints_after;
  for (int i = 1; i <= 14; ++i) {
    const auto write = [&](Node& node) -> Task<> {
      const int before = database_.checkpoints;
      co_await node.propose(SharedBytes(std::string(300'000, 'x')));
      co_await sleep_for(10ms);
      if (database_.checkpoints > before) checkpoints_after.push_back(i);
    };
    ASSERT_EQ(serve(write), "");
  }
  EXPECT_EQ(checkpoints_after, (std::vector{2, 4, 6, 9, 14}));
}

Task<> propose_400(Node& node) {
  for (int i = 0; i < 400; ++i) co_await node.propose(SharedBytes("x"));
}

Task<> expect_400(Node& node) {
  co_await node.read_barrier();
  EXPECT_EQ(node.status().timers, 400U);
}

TEST_F(ServerWithDatabase, CommitsManyCallsWithSmallResultsTogether) {
  ASSERT_EQ(serve(propose_400), "");
  database_.records.clear();
  database_.commits = 0;
  ASSERT_EQ(serve(expect_400), "");
  EXPECT_LE(database_.commits, 4);
}

// After a crash, a start loads all records. These commands publish 20 MB in one batch. (R14)
TEST_F(ServerWithDatabase, KeepsFewReceiptsWhileItAppliesALongLog) {
  database_.event = SharedBytes(std::string(50'000, 'x'));
  ASSERT_EQ(serve(propose_400), "");
  const std::size_t while_running = database_.most_bytes;
  database_.records.clear();
  ASSERT_EQ(serve(expect_400), "");
  EXPECT_LT(database_.most_bytes, 2 * while_running);
  EXPECT_EQ(serve(expect_400), "");  // from a checkpoint in the middle of that batch
}

TEST_F(ServerWithDatabase, KeepsIdempotencyKeysInReceiptsAndCheckpoints) {
  for (std::size_t starts = 1; starts <= 6; ++starts) {
    const auto write = [&](Node& node) -> Task<> {
      for (std::size_t key = 0; key < starts; ++key) {
        const SharedBytes result = co_await node.propose_once(
            SharedBytes(std::string(300'000, 'x')), IdempotencyKey(std::to_string(key)));
        EXPECT_TRUE(result.empty());
      }
      EXPECT_EQ(node.status().timers, starts);
    };
    ASSERT_EQ(serve(write), "");
  }
  EXPECT_GE(database_.checkpoints, 2);
}

Task<std::string> outcome_of_command(Node& node) {
  try {
    co_await node.propose(SharedBytes("x"));
  } catch (const Error& error) {
    co_return error.code().message();
  }
  co_return "done";
}

// On a volume of 64 MiB, the reserve is 8 MiB.
Task<> leave_free(coracle::sim::Disk& disk, std::uint64_t mebibytes) {
  disk.set_capacity(64 << 20);
  File others = co_await File::open("/others", OpenMode::replace);
  co_await others.allocate(0, (64 - mebibytes) << 20);
  co_await sleep_for(1100ms);
}

TEST_F(ServerWithDatabase, RefusesCommandsBeforeItsVolumeIsFullAndGoesOnReading) {
  const auto fill = [&](Node& node) -> Task<> {
    co_await leave_free(host_.disk(), 9);
    std::string outcome = co_await outcome_of_command(node);
    EXPECT_EQ(outcome, "done");
    co_await leave_free(host_.disk(), 7);
    outcome = co_await outcome_of_command(node);
    EXPECT_EQ(outcome, "No space left on device");
    co_await node.read_barrier();
  };
  ASSERT_EQ(serve(fill), "");
  const auto after_restart = [&](Node& node) -> Task<> {
    co_await node.read_barrier();
    std::string outcome = co_await outcome_of_command(node);
    EXPECT_EQ(outcome, "No space left on device");
    co_await leave_free(host_.disk(), 20);
    outcome = co_await outcome_of_command(node);
    EXPECT_EQ(outcome, "done");
    EXPECT_EQ(node.status().timers, 2U);
  };
  EXPECT_EQ(serve(after_restart), "");
}

TEST_F(ServerWithDatabase, GivesUpASnapshotThatWouldTakeTheReserve) {
  database_.image_rows = 100;
  const auto take = [&](Node& node) -> Task<> {
    co_await leave_free(host_.disk(), 12);
    co_await node.take_snapshot();
  };
  const std::string error = serve(take);
  EXPECT_TRUE(mentions(error, "the rest of the space is for the database")) << error;
  EXPECT_TRUE(host_.disk().list("/data/snapshots").empty());
}

TEST_F(ServerWithDatabase, EndsAtAFailedCommitAndNobodyReadsItsCommand) {
  bool has_read = false;
  const auto fail = [&](Node& node) -> Task<> {
    database_.is_full = true;
    const auto read = [&]() -> Task<> {
      co_await sleep_for(50ms);
      co_await node.read_state([&] { has_read = true; });
    };
    co_await when_all(outcome_of_command(node), read());
  };
  const std::string error = serve(fail);
  EXPECT_TRUE(mentions(error, "database or disk is full") && mentions(error, "free some space"))
      << error;
  EXPECT_FALSE(has_read);
  database_.is_full = false;
  const auto after_restart = [](Node& node) -> Task<> {
    co_await node.read_barrier();
    EXPECT_EQ(node.status().timers, 1U);
  };
  EXPECT_EQ(serve(after_restart), "");
}

}  // namespace
}  // namespace coracle::raft
