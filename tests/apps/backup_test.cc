// Backups of a running cluster, in the simulator.
#include <gtest/gtest.h>

#include <string>

#include <coracle/raft/client_backup.h>
#include <coracle/raft/restore.h>
#include <coracle/raft/service/ask/server_status.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/sleep.h>
#include "tests/apps/map_world.h"

namespace coracle::app {

using namespace raft::service_detail;

namespace {

using namespace std::chrono_literals;

Task<> write_keys(const MapWorld& world, int first, int last) {
  MapClient client(world.addresses);
  for (int i = first; i <= last; ++i) {
    raft::MapCommand put{.kind = raft::MapCommand::Kind::put, .key = std::to_string(i)};
    put.value = "value " + std::to_string(i);
    co_await client.apply(put);
  }
}

// A backup through a follower has every write that was acknowledged before; and a new cluster of
// one server has them all.
TEST(Backup, StartsANewClusterWithEveryAcknowledgedWrite) {
  MapWorld world;
  world.elect();
  const net::Address follower = world.address(world.follower());
  world.run([&]() -> Task<> {
    co_await write_keys(world, 1, 20);
    co_await raft::download_backup(follower, "/backup", 5s);
    co_await write_keys(world, 21, 22);
  });

  sim::Host& other = world.world.add_host("other");
  const net::HostPort address = net::sim::Network::address_of(other, 7000);
  const std::string backup = world.clients.disk().read_file("/backup").value_or("");
  other.disk().write_file("/backup", backup);
  other.start([&]() -> Task<> {
    raft::NewServer server("/data", 7, {{7, address.to_string()}});
    co_await raft::restore_backup("/backup", std::move(server));
    raft::ServerSetup setup{.id = 7, .members = {{7, address}}, .data = "/data", .insecure = true};
    co_await run_map_server(std::move(setup));
  });
  MapPairs pairs;
  world.run([&]() -> Task<> {
    MapClient client({address});
    pairs = co_await client.dump();
  });
  EXPECT_EQ(pairs.size(), 20U);
  EXPECT_EQ(pairs["20"], "value 20");
}

// The restored cluster knows the session, but not whether the old one has applied the write.
TEST(Backup, ItsClusterGetsNoWriteThatBeganInTheOldOne) {
  MapWorld world(/*seed=*/1, /*count=*/1);
  sim::Host& server = world.elect();
  world.start([&]() -> Task<> {
    MapClientOptions options;
    options.timeout = 1min;
    MapClient client(world.addresses, options);
    co_await client.put("log", "old;");
    co_await raft::download_backup(world.addresses.front(), "/backup", 5s);
    co_await sleep_for(2s);
    EXPECT_THROW(co_await client.append("log", "twice;"), raft::OutcomeUnknown);
    co_await client.append("log", "new;");
  });
  world.world.run_for(1s);
  world.cut_answers();
  world.world.run_for(2s);
  server.crash();
  server.disk().write_file("/backup", world.clients.disk().read_file("/backup").value());
  server.start([&]() -> Task<> {
    co_await raft::restore_backup("/backup", raft::NewServer("/new", 1));
    raft::ServerSetup setup{
        .id = 1, .members = {{1, world.addresses.front()}}, .data = "/new", .insecure = true};
    co_await run_map_server(std::move(setup));
  });
  world.network.heal();
  world.run_to_the_end();
  EXPECT_EQ(world.read("log"), "old;new;");
}

// The processes have the last copy of the data, and could still write to their open files.
TEST(Backup, SavesAClusterWhoseDirectoriesWereDeleted) {
  MapWorld world;
  const net::Address leader = world.address(world.elect());
  world.run([&]() -> Task<> { co_await write_keys(world, 1, 20); });
  const std::string data = "/data";
  for (sim::Host* server : world.servers)
    ASSERT_GT(server->disk().perform({.action = FileAction::remove_tree, .path = &data}, 0).value,
              0);
  world.world.run_for(2min);
  for (sim::Host* server : world.servers) EXPECT_TRUE(server->running());
  std::string refusal;
  world.run([&]() -> Task<> {
    MapClient client(world.addresses);
    try {
      co_await client.put("21", "would be lost");
    } catch (const net::RpcError& error) {
      refusal = error.fault().code;
    }
    const MapPairs pairs = co_await client.dump();
    EXPECT_EQ(pairs.size(), 20U);
    co_await raft::download_backup(leader, "/backup", 5s);
  });
  EXPECT_EQ(refusal, raft::kDiskFull);
  EXPECT_NE(world.clients.disk().read_file("/backup").value_or("").find("value 20"),
            std::string::npos);
}

TEST(Backup, EndsIfItsClientStopsReading) {
  MapWorld world;
  const net::Address leader = world.address(world.elect());
  std::string failure;
  world.run([&]() -> Task<> {
    net::RpcClient client = co_await net::RpcClient::connect(leader, {.call_timeout = 5min});
    try {
      co_await client.call_reserved<raft::BackupInfo>("take_backup", true);
    } catch (const Error& error) {
      failure = error.what();
    }
  });
  EXPECT_NE(failure.find("the client does not read"), std::string::npos) << failure;
}

TEST(Status, SaysWhetherReadsAreAnswered) {
  MapWorld world;
  world.elect();
  const net::Address leader = world.address(world.leader());
  raft::ServerStatus status;
  world.run([&]() -> Task<> {
    co_await write_keys(world, 1, 3);
    co_await ask_if_ready(leader, 1s);
    status = co_await ask_status(leader, 1s);
  });
  ASSERT_EQ(status.members.size(), 2U);
  EXPECT_EQ(status.members.front().matched_index, status.last_index);
  EXPECT_LT(status.members.front().silent, 300ms);

  std::string failure;
  for (sim::Host* server : world.servers) {
    if (server != &world.leader()) server->crash();
  }
  world.run([&]() -> Task<> {
    try {
      co_await ask_if_ready(leader, 1s);
    } catch (const Error& error) {
      failure = error.what();
    }
  });
  EXPECT_NE(failure, "") << "there is no majority";
}

}  // namespace
}  // namespace coracle::app
