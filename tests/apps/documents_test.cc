// The document store of apps/examples, on simulated hosts with real SQLite files.
#include "apps/examples/documents.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <string>
#include <vector>

#include <coracle/net/sim/network.h>
#include <coracle/raft/disk_storage.h>
#include <coracle/raft/rpc_transport.h>
#include <coracle/runtime/sleep.h>
#include "tests/apps/sqlite_power.h"

namespace coracle::app {
namespace {

using namespace std::chrono_literals;

constexpr int kVersions = 15;

// Server 1 starts, applies commands, takes snapshots, stops, and receives a snapshot. All three
// lose power at its nth disk operation, be that the log's or SQLite's.
class DocumentsRun {
 public:
  explicit DocumentsRun(std::uint64_t nth) : nth_(nth), chances_(nth) {
    power_.boot(folder_);
    for (raft::ServerId id = 1; id <= 3; ++id) {
      hosts_.push_back(&world_.add_host("s" + std::to_string(id)));
      hosts_.back()->options().log_level = LogLevel::error;
      servers_.emplace_back(net::sim::Network::address_of(*hosts_.back(), 7000));
      members_[id] = servers_.back().to_string();
    }
    for (raft::ServerId id = 1; id <= 3; ++id)
      hosts_[id - 1]->start([this, id] { return serve(id); });
    hosts_[0]->disk().observe([this](std::uint64_t, const FileCall&) { count_operation(); });
    power_.before_operation = [this](const std::string& path) {
      if (path.starts_with(path_of(1))) count_operation();
    };
  }
  ~DocumentsRun() {
    operations_ = nth_;
    for (const auto& host : world_.hosts()) host->end_all();
    std::filesystem::remove_all(folder_);
  }

  // Returns    whether the power was lost.
  bool run() {
    coracle::sim::Host& client = world_.add_host("client");
    client.start([this] { return write(); });
    run_until([this] { return written_ >= 4; });
    hosts_[0]->crash();
    run_until([this] { return written_ >= kVersions - 2; });
    if (!hosts_[0]->running()) hosts_[0]->restart();
    run_until([&] { return !client.running(); });
    EXPECT_EQ(client.failure(), nullptr) << describe_exception(client.failure());
    const bool has_lost_power = std::exchange(operations_, nth_) >= nth_;
    world_.run_for(3s);
    for (raft::ServerId id = 1; id <= 3; ++id) {
      EXPECT_TRUE(hosts_[id - 1]->running()) << describe_exception(hosts_[id - 1]->failure());
      Sqlite database(path_of(id));
      EXPECT_EQ(database.run("SELECT count(*) FROM documents"), 2) << "the draft must expire";
      EXPECT_EQ(database.run("SELECT sum(version) FROM documents"), kVersions + 1);
      EXPECT_EQ(database.run("SELECT integrity_check = 'ok' FROM pragma_integrity_check"), 1);
    }
    return has_lost_power;
  }

  int restores = 0;

 private:
  [[nodiscard]] std::string path_of(raft::ServerId id) const {
    return folder_ / (std::to_string(id) + ".db");
  }

  Task<> serve(raft::ServerId self) {
    const raft::DiskLogOptions log{.segment_bytes = 8192, .quick_start = true};
    raft::DiskStorage storage = co_await raft::DiskStorage::open("data", self, log);
    Documents documents(path_of(self));
    raft::RpcTransport transport(net::TcpListener::listen(net::Address::from(members_.at(self))));
    const auto count = [this](const raft::Event& event) {
      if (event.kind == raft::EventKind::restored_snapshot) ++restores;
    };
    raft::Node node(storage, members_, transport, documents, {.snapshot_log_bytes = 1000}, count);
    raft::ClientService clients(node);
    clients.add_to(transport.server());
    documents.add_to(transport.server(), clients);
    co_await node.run();
  }

  Task<> write() {
    raft::Client client(servers_, {.timeout = 30s});
    co_await client.write<int>("put", "", "", 0);
    co_await client.write<int>("put", "draft", "soon gone", 1500);
    for (; written_ < kVersions; ++written_) {
      const int version = co_await client.write<int>("put", "text", std::string(900, 'x'), 0);
      EXPECT_EQ(version, written_ + 1);
      co_await sleep_for(50ms);
    }
    co_await sleep_for(1s);
    const auto empty = co_await client.read<std::optional<std::string>>("get", "");
    EXPECT_EQ(empty, "");
  }

  void count_operation() {
    if (++operations_ != nth_) return;
    power_.lose_power(chances_);
    is_dark_ = true;
  }

  void run_until(const std::function<bool()>& holds) {
    EXPECT_TRUE(world_.run_until([&] { return is_dark_ || holds(); }, 60s));
    if (!std::exchange(is_dark_, false)) return;
    for (coracle::sim::Host* host : hosts_) host->crash_machine();
    power_.boot(folder_);
    for (coracle::sim::Host* host : hosts_) host->restart();
    run_until(holds);
  }

  const std::filesystem::path folder_ =
      std::filesystem::canonical(std::filesystem::temp_directory_path()) /
      ("coracle-documents-" + std::to_string(getpid()));
  const std::uint64_t nth_;
  std::uint64_t operations_ = 0;
  bool is_dark_ = false;
  int written_ = 0;
  SqlitePower power_;
  Random chances_;
  coracle::sim::Simulation world_{1};  // the same run up to that operation
  net::sim::Network network_{world_};
  std::vector<coracle::sim::Host*> hosts_;
  std::vector<net::HostPort> servers_;
  raft::Addresses members_;
};

constexpr std::uint64_t kShards = 4;
class DocumentsInSqlite : public testing::TestWithParam<std::uint64_t> {};

TEST_P(DocumentsInSqlite, SurvivePowerLossAtEachDiskOperation) {
  for (std::uint64_t nth = GetParam(); !HasFailure(); nth += kShards) {
    SCOPED_TRACE("operation " + std::to_string(nth));
    DocumentsRun documents(nth);
    if (documents.run()) continue;
    EXPECT_GT(nth, 200U);
    EXPECT_GE(documents.restores, 1) << "the sweep must cover a restore";
    RecordProperty("operations", static_cast<int>(nth));
    break;
  }
}

INSTANTIATE_TEST_SUITE_P(Shard, DocumentsInSqlite, testing::Range<std::uint64_t>(1, kShards + 1));

}  // namespace
}  // namespace coracle::app
