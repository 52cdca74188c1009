// A service of a user whose commands are large, whose apply() is slow, and whose servers hang: what
// its clients see, and what its logs say.
#include <gtest/gtest.h>

#include <array>
#include <chrono>
#include <functional>
#include <stdexcept>
#include <string>
#include <vector>

#include <coracle/net/sim/network.h>
#include <coracle/raft/client.h>
#include <coracle/raft/client_codec.h>
#include <coracle/raft/client_service.h>
#include <coracle/raft/disk/snapshot_folder.h>
#include <coracle/raft/disk_storage.h>
#include <coracle/raft/node/internals.h>
#include <coracle/raft/policy/succession.h>
#include <coracle/raft/proposal_errors.h>
#include <coracle/raft/rpc_transport.h>
#include <coracle/raft/state/state.h>
#include <coracle/raft/transport/wire.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/sim/simulation.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/timeout.h>

namespace coracle::raft {
namespace {

using namespace std::chrono_literals;

// Each command has the same result.
struct Sluggish final : StateMachine {
  Task<std::vector<SharedBytes>> apply(std::span<const Command> commands) override {
    while (hangs) co_await sleep_for(50ms);
    if (each > 0s) co_await sleep_for(each * std::ssize(commands));
    applied += static_cast<int>(commands.size());
    co_return std::vector<SharedBytes>(commands.size(), result);
  }
  Task<std::unique_ptr<StateImage>> image() override {
    if (images_to_fail-- > 0) throw std::runtime_error("the database is \"busy\"");
    co_return image_of(applied);
  }
  Task<> restore(SnapshotReader& in) override { applied = (co_await in.read<int>()).value_or(0); }

  bool hangs = false;
  Duration each{};
  int images_to_fail = 0;
  int applied = 0;
  SharedBytes result;
};

struct SlowWorld {
  struct Server {
    coracle::sim::Host* host = nullptr;
    Options options;
    Sluggish machine;
    Node* node = nullptr;
    Transport* transport = nullptr;
    std::function<Task<>()> job;  // is run in its process
  };

  SlowWorld() {
    for (ServerId id = 1; id <= 3; ++id) {
      coracle::sim::Host& host = *(at(id).host = &world.add_host("s" + std::to_string(id)));
      host.options().log_level = LogLevel::warn;
      host.options().log_sink = [this](std::string_view line) { warnings.append(line) += '\n'; };
      addresses.emplace_back(net::sim::Network::address_of(host, 7000));
      members[id] = addresses.back().to_string();
    }
    client = &world.add_host("client");
  }
  SlowWorld(const SlowWorld&) = delete;
  SlowWorld& operator=(const SlowWorld&) = delete;
  ~SlowWorld() {
    client->end_all();
    for (Server& server : servers) server.host->end_all();
  }

  Server& at(ServerId id) { return servers.at(id - 1); }

  Task<> serve(ServerId id) {
    Server& server = at(id);
    DiskLogOptions small;
    small.segment_bytes = 64 << 10;
    DiskStorage storage = co_await DiskStorage::open("/data", id, small);
    RpcTransport transport(
        net::TcpListener::listen(net::sim::Network::address_of(*server.host, 7000)));
    Node node(storage, members, transport, server.machine, server.options);
    server.node = &node;
    server.transport = &transport;
    ClientService clients(node);
    clients.add_to(transport.server());
    transport.server().handle("do", [&](std::string text, SessionCommand once) {
      return clients.propose(SharedBytes(text), once);
    });
    transport.server().handle("look", [&] { return clients.read_barrier(); });
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.spawn("node", &Node::run, &node);
      for (;;) {
        if (server.job) group.spawn("job", std::exchange(server.job, nullptr));
        co_await sleep_for(10ms);
      }
    });
  }

  // Afterwards server 1 leads.
  void start() {
    for (ServerId id = 1; id <= 3; ++id) at(id).host->start([this, id] { return serve(id); });
    EXPECT_EQ(run([](Client& operators) -> Task<> { co_await operators.transfer_leadership(1); }),
              "");
    world.run_for(200ms);
    EXPECT_EQ(NodeInternals::of(*at(1).node).role(), Role::leader);
  }

  // Runs a client that asks `first` first.
  //   Returns    why it has failed; empty if it has not.
  std::string run(const std::function<Task<>(Client&)>& use, ServerId first = 1) {
    std::vector<net::HostPort> listed = addresses;
    std::swap(listed.front(), listed.at(first - 1));
    client->start([&]() -> Task<> {
      Client service(listed, client_options);
      co_await use(service);
    });
    if (!world.run_until([this] { return !client->running(); }, 120s)) return "it hangs";
    return client->failure() == nullptr ? "" : describe_exception(client->failure());
  }
  std::string run_on(ServerId id, const std::function<Task<>(Node&)>& use) {
    std::optional<std::string> outcome;
    at(id).job = [&]() -> Task<> {
      try {
        co_await use(*at(id).node);
        outcome = "";
      } catch (const Error& error) {
        outcome = error.what();
      }
    };
    return world.run_until([&] { return outcome.has_value(); }, 120s) ? *outcome : "it hangs";
  }

  // Returns    how long the first write takes after `fault`.
  Duration pause_after(const std::function<void()>& fault, ServerId first) {
    Duration took = Duration::max();
    bool is_ready = false;
    bool has_struck = false;
    std::vector<net::HostPort> listed = addresses;
    std::swap(listed.front(), listed.at(first - 1));
    client->start([&]() -> Task<> {
      Client service(listed);
      co_await service.write("do", std::string("before"));
      is_ready = true;
      while (!has_struck) co_await sleep_for(1ms);
      const TimePoint began = now();
      co_await service.write("do", std::string("after"));
      took = now() - began;
    });
    EXPECT_TRUE(world.run_until([&] { return is_ready; }, 10s));
    fault();
    has_struck = true;
    EXPECT_TRUE(world.run_until([this] { return !client->running(); }, 60s));
    return took;
  }

  [[nodiscard]] int count(std::string_view text) const {
    int found = 0;
    for (std::size_t place = warnings.find(text); place != std::string::npos;
         place = warnings.find(text, place + 1)) {
      ++found;
    }
    return found;
  }

  coracle::sim::Simulation world{1};
  net::sim::Network network{world};
  std::array<Server, 3> servers;
  std::vector<net::HostPort> addresses;
  Addresses members;
  coracle::sim::Host* client = nullptr;
  ClientOptions client_options;
  std::string warnings;
};

Task<> write_once(Client& service) { return service.write("do", std::string("x")); }

Task<> write_at_once(Client& service, int count) {
  co_await task_group([&](TaskGroup& writes) -> Task<> {
    for (int i = 0; i < count; ++i) writes.spawn("write", write_once, std::ref(service));
    co_return;
  });
}

Task<> keep_writing(Node& node, std::size_t bytes, Duration pause, Duration& longest) {
  const SharedBytes command(std::string(bytes, 'x'));
  for (;;) {
    const TimePoint began = now();
    co_await node.propose(command);
    longest = std::max(longest, now() - began);
    co_await sleep_for(pause);
  }
}

// ---- Clients (R5) ----

TEST(SlowService, AClientLeavesAHungLeaderAsSoonAsThereIsANewOne) {
  for (const ServerId first : {1U, 2U, 3U}) {
    SlowWorld at;
    at.start();
    EXPECT_LT(at.pause_after([&] { at.at(1).host->pause(); }, first), 170ms) << first;
    at.world.run_for(100ms);
    EXPECT_EQ(at.at(2).machine.applied, 2);
  }
}

// The election is over before the client has connected to another server, as with TLS.
TEST(SlowService, AClientLeavesADeadLeaderThatWasReplacedBeforeItAsked) {
  SlowWorld at;
  at.start();
  const auto cut_off = [&] {
    for (const ServerId id : {2U, 3U})
      at.network.link(*at.client, *at.at(id).host, {.latency = {12ms, 12ms, {}}});
    at.network.partition({at.at(1).host}, {at.at(2).host, at.at(3).host, at.client});
  };
  EXPECT_LT(at.pause_after(cut_off, 1), 150ms);
}

TEST(SlowService, AClientLeavesAHungFollowerAfterOneElectionTimeout) {
  SlowWorld at;
  at.start();
  EXPECT_LT(at.pause_after([&] { at.at(2).host->pause(); }, 2), 200ms);
}

TEST(SlowService, ANewClientDoesNotWaitForAHungServerThatItListsFirst) {
  SlowWorld at;
  at.start();
  at.at(3).host->pause();
  const TimePoint began = at.world.now();
  EXPECT_EQ(at.run(write_once, 3), "");
  EXPECT_LT(at.world.now() - began, 50ms);
}

TEST(SlowService, NothingIsSentTwiceToALeaderThatIsOnlySlow) {
  SlowWorld at;
  at.start();
  for (SlowWorld::Server& server : at.servers) server.host->disk().slow_down(1s);
  const LogIndex before = NodeInternals::of(*at.at(1).node).log().last().index;
  EXPECT_EQ(at.run(write_once), "");
  EXPECT_EQ(NodeInternals::of(*at.at(1).node).log().last().index,
            before + 2);  // its session, and the write
  EXPECT_EQ(at.run(write_once, 2), "");
  EXPECT_EQ(at.count("event=slow_disk"), 3) << at.warnings;
  EXPECT_EQ(at.count("--election-timeout"), 3);
}

TEST(SlowService, AClientMayBeARoundTripOfASecondAway) {
  SlowWorld at;
  at.start();
  for (SlowWorld::Server& server : at.servers) {
    at.network.link_one_way(*at.client, *server.host, {.latency = {500ms, 500ms, {}}});
    at.network.link_one_way(*server.host, *at.client, {.latency = {500ms, 500ms, {}}});
  }
  EXPECT_EQ(at.run(write_once), "");
}

TEST(SlowService, AClientReachesADistantLeaderPastANearFollower) {
  SlowWorld at;
  at.start();
  at.network.link(*at.client, *at.at(1).host, {.latency = {100ms, 100ms, {}}});
  const auto transfer = [](Client& operators) -> Task<> {
    co_await operators.transfer_leadership(3);
  };
  const TimePoint began = at.world.now();
  EXPECT_EQ(at.run(transfer, 2), "");
  EXPECT_LT(at.world.now() - began, 1s);
}

TEST(SlowService, NothingIsSentTwiceWhenManyWritesHoldUpThePing) {
  SlowWorld at;
  at.client_options.timeout = 60s;
  at.start();
  for (SlowWorld::Server& server : at.servers) server.host->disk().slow_down(1s);
  const LogIndex before = NodeInternals::of(*at.at(1).node).log().last().index;
  EXPECT_EQ(at.run([](Client& service) { return write_at_once(service, 200); }), "");
  EXPECT_EQ(NodeInternals::of(*at.at(1).node).log().last().index, before + 201);
}

TEST(SlowService, AWriteWaitsForALeaderAsLongAsThatAnswersPings) {
  SlowWorld at;
  at.client_options.timeout = 60s;
  at.start();
  at.at(1).machine.each = 30s;
  const LogIndex before = NodeInternals::of(*at.at(1).node).log().last().index;
  EXPECT_EQ(at.run(write_once), "");
  EXPECT_EQ(NodeInternals::of(*at.at(1).node).log().last().index, before + 2);
}

TEST(SlowService, WritesGoOnDuringATransferToAServerThatIsFarBehind) {
  for (const bool is_disk : {true, false}) {
    SlowWorld at;
    at.start();
    if (is_disk) at.at(3).host->disk().hold();
    if (!is_disk)
      at.network.link_one_way(*at.at(1).host, *at.at(3).host, {.bytes_per_second = 200'000});
    Duration longest{};
    at.at(1).job = [&] { return keep_writing(*at.at(1).node, 20'000, 50ms, longest); };
    at.world.run_for(8s);
    const std::string failure =
        at.run([](Client& operators) -> Task<> { co_await operators.transfer_leadership(3); });
    EXPECT_NE(failure.find("entries behind"), std::string::npos) << failure;
    EXPECT_LT(longest, 50ms);
  }
}

TEST(SlowService, ManyShortCallsOfApplyAreNotOneLongCall) {
  SlowWorld at;
  at.client_options.timeout = 60s;
  for (SlowWorld::Server& server : at.servers) {
    server.machine.each = 100ms;
    server.options.apply_timeout = 3s;
    server.options.command_wait_max = 0s;
  }
  at.start();
  EXPECT_EQ(at.run([](Client& service) { return write_at_once(service, 200); }), "");
  EXPECT_EQ(at.warnings.find("event="), std::string::npos) << at.warnings;
}

TEST(SlowService, AClientLogsNothingWhenAServerEndsDuringItsPing) {
  SlowWorld at;
  at.client->options().log_level = LogLevel::warn;
  at.client->options().log_sink = [&at](std::string_view line) { at.warnings += line; };
  at.start();
  const auto hang_and_end = [&at] {
    at.at(1).host->pause();
    at.world.at(at.world.now() + 40ms, [&at] { at.at(1).host->crash(); });
  };
  EXPECT_LT(at.pause_after(hang_and_end, 1), 60ms);
  EXPECT_EQ(at.warnings, "");
}

TEST(SlowService, ASlowTransferWithoutATargetIsNotRepeated) {
  SlowWorld at;
  at.client_options.timeout = 60s;
  at.start();
  for (SlowWorld::Server& server : at.servers) server.host->disk().slow_down(1s);
  EXPECT_EQ(at.run(write_once), "");
  at.world.run_for(200ms);  // until the leader knows how slow they are
  const Term before = NodeInternals::of(*at.at(1).node).term();
  EXPECT_EQ(at.run([](Client& operators) -> Task<> { co_await operators.transfer_leadership(); }),
            "");
  at.world.run_for(20s);
  EXPECT_EQ(NodeInternals::of(*at.at(1).node).term(), before + 1);
}

TEST(SlowService, AReadLeavesALeaderWhoseApplyHangs) {
  SlowWorld at;
  at.client_options.timeout = 2s;
  at.start();
  at.at(1).machine.hangs = true;
  EXPECT_NE(at.run(write_once), "");
  EXPECT_EQ(at.run([](Client& service) { return service.read<void>("look"); }), "");
  EXPECT_EQ(at.run([](Client& operators) -> Task<> { co_await operators.members(); }), "");
}

TEST(SlowService, AClientIsPatientWhileItsLargeWriteMakesProgress) {
  SlowWorld at;
  at.start();
  at.network.link_one_way(*at.client, *at.at(2).host, {.bytes_per_second = 100'000});
  at.client_options.timeout = 20s;
  const LogIndex before = NodeInternals::of(*at.at(1).node).log().last().index;
  const auto write = [](Client& service) { return service.write("do", std::string(900'000, 'x')); };
  const TimePoint began = at.world.now();
  EXPECT_EQ(at.run(write, 2), "");
  EXPECT_GT(at.world.now() - began, 4s);
  EXPECT_EQ(NodeInternals::of(*at.at(1).node).log().last().index, before + 2);
}

// The answers to its dials wait behind a large command. (H9)
TEST(SlowService, AnyPacketOfAMachineAnswersAKnock) {
  SlowWorld at;
  at.start();
  at.network.link_one_way(*at.at(1).host, *at.at(2).host, {.bytes_per_second = 250'000});
  EXPECT_EQ(at.run([](Client& service) { return service.write("do", std::string(500'000, 'x')); }),
            "");
  Knock found = Knock::not_tried;
  const auto knock = [&](Node& /*node*/) -> Task<> {
    found = co_await at.at(2).transport->knock(1, 5ms);
  };
  EXPECT_EQ(at.run_on(2, knock), "");
  EXPECT_EQ(found, Knock::answered);
}

TEST(SlowService, QuestionsAboutTheLeaderDoNotUseUpAConnection) {
  SlowWorld at;
  at.start();
  const auto ask = [&at](Client&) -> Task<> {
    net::RpcClient server = co_await net::RpcClient::connect(at.addresses[1]);
    const LeaderInfo info = co_await server.call<LeaderInfo>("coracle.await_leader");
    EXPECT_EQ(info.server, 2U);
    EXPECT_EQ(info.leader, 1U);
    EXPECT_EQ(info.address, at.members[1]);
    for (int i = 0; i < 100; ++i) {
      const auto news =
          co_await try_for(1ms, server.call<LeaderInfo>("coracle.await_leader", info.term));
      EXPECT_FALSE(news.has_value());
    }
    co_await with_timeout(10ms, server.call("coracle.read_barrier"));
  };
  EXPECT_EQ(at.run(ask), "");
}

Task<> hang_up_on_all(net::Address address) {
  net::TcpListener listener = net::TcpListener::listen(address);
  for (;;) {
    const net::TcpStream accepted = co_await listener.accept();
    co_await sleep_for(100us);
  }
}

TEST(SlowService, AProxyThatHangsUpConfirmsThatTheLeaderHasEnded) {  // H8
  SlowWorld at;
  at.start();
  coracle::sim::Host& leader = *at.at(1).host;
  leader.crash();
  leader.start(hang_up_on_all, net::sim::Network::address_of(leader, 7000));
  const auto has_leader = [&] { return NodeInternals::of(*at.at(2).node).leader() > 1; };
  EXPECT_TRUE(at.world.run_until(has_leader, 30ms));
}

TEST(SlowService, WithoutAnnouncementsFollowersWaitForTheNextHeartbeat) {  // A11
  SlowWorld at;
  for (SlowWorld::Server& server : at.servers) {
    server.options.announces_commits = false;
    server.options.timing = {.heartbeat = 150ms, .timeout_min = 300ms, .timeout_max = 600ms};
  }
  at.start();
  int late = 0;
  for (int applied = 1; applied <= 3; ++applied) {
    EXPECT_EQ(at.run_on(1, [](Node& node) -> Task<> { co_await node.propose(SharedBytes("x")); }),
              "");
    at.world.run_for(5ms);
    late += at.at(2).machine.applied < applied ? 1 : 0;
  }
  EXPECT_GE(late, 2);
  at.world.run_for(155ms);
  EXPECT_EQ(at.at(2).machine.applied, 3);
}

// ---- Limits ----

TEST(SlowService, ServersWithALowerLimitStillTakeTheCommandsOfTheLeader) {
  SlowWorld at;
  at.at(1).options.replication.command_bytes_max = 8 << 20;
  at.client_options.limits.message_bytes_max = 8 << 20;
  at.start();
  const auto write = [](Client& service) { return service.write("do", std::string(5 << 20, 'x')); };
  EXPECT_EQ(at.run(write), "");
  at.world.run_for(1s);
  EXPECT_EQ(at.at(3).machine.applied, 1);
}

TEST(SlowService, AFollowerGetsALargeResultOrLearnsWhyNot) {
  SlowWorld at;
  at.start();
  std::size_t bytes = 0;
  const auto propose = [&bytes](Node& node) -> Task<> {
    const SharedBytes command("x");
    bytes = (co_await node.propose(command)).size();
  };
  at.at(1).machine.result = SharedBytes(std::string(5 << 20, 'r'));
  EXPECT_EQ(at.run_on(2, propose), "");
  EXPECT_EQ(bytes, 5U << 20);
  EXPECT_NE(at.run(write_once, 2).find("exceeds the limit"), std::string::npos);

  at.at(1).machine.result = SharedBytes(std::string(kForwardedResultBytesMax + 1, 'r'));
  EXPECT_NE(at.run_on(2, propose).find("the command was applied"), std::string::npos);
  EXPECT_EQ(at.at(1).machine.applied, 3);
}

TEST(SlowService, AFollowerDropsCommandsThatWereCanceledBeforeTheyWereSent) {
  SlowWorld at;
  at.start();
  at.at(1).machine.hangs = true;
  const auto give_up = [](Node& node) -> Task<> {
    const SharedBytes command(std::string(1000, 'x'));
    for (int i = 0; i < 100; ++i) co_await try_for(2ms, node.propose(command));
  };
  EXPECT_EQ(at.run_on(2, give_up), "");
  EXPECT_GT(at.at(2).node->pending_bytes(), 8000U);  // those that were sent still take memory
  at.at(1).machine.hangs = false;
  at.world.run_for(1s);
  EXPECT_EQ(at.at(2).machine.applied, 8);
  EXPECT_EQ(at.at(2).node->pending_bytes(), 0U);
}

// ---- Snapshots ----

TEST(SlowService, AForwardedCommandEndsWithItsDeadConnection) {
  SlowWorld at;
  at.start();
  at.network.cut(*at.at(2).host, *at.at(1).host);
  const TimePoint began = at.world.now();
  const auto propose = [](Node& node) -> Task<> { co_await node.propose(SharedBytes("x")); };
  EXPECT_EQ(at.run_on(2, propose), OutcomeUnknown("propose").what());
  EXPECT_LT(at.world.now() - began, 2200ms);
}

TEST(SlowService, AnImageThatFailsIsTriedAgain) {
  SlowWorld at;
  at.at(2).options.snapshot_log_bytes = 2000;
  at.at(2).machine.images_to_fail = 2;
  at.start();
  const auto take = [](Node& node) -> Task<> { co_await node.take_snapshot(); };
  EXPECT_NE(at.run_on(2, take).find("busy"), std::string::npos);
  const auto fill = [](Client& service) -> Task<> {
    for (int i = 0; i < 10; ++i) co_await service.write("do", std::string(200, 'x'));
  };
  EXPECT_EQ(at.run(fill), "");
  at.world.run_for(1s);
  EXPECT_EQ(at.count("event=snapshot_failed"), 2) << at.warnings;
  EXPECT_GT(at.at(2).node->status().snapshot_index, 0U);
}

TEST(SlowService, ABackupOfAnIdleServerIsNeverItsDamagedSnapshot) {  // S8
  SlowWorld at;
  at.start();
  std::vector<Snapshot> taken;
  const auto take = [&taken](Node& node) -> Task<> {
    taken.push_back(co_await node.take_snapshot());
  };
  EXPECT_EQ(at.run_on(1, take), "");
  EXPECT_EQ(at.run_on(1, take), "");
  ASSERT_EQ(taken.size(), 2U);
  at.at(1).host->disk().flip_bit(NodeInternals::of(*at.at(1).node).snapshots()->path_of(taken[0]),
                                 4110, 0);
  EXPECT_EQ(at.run_on(1, take), "");
  ASSERT_EQ(taken.size(), 3U);
  EXPECT_EQ(taken[1].header.id, taken[0].header.id);
  EXPECT_NE(taken[2].header.id, taken[0].header.id);
  EXPECT_EQ(at.count("event=snapshot_damaged"), 1);
}

// ---- Warnings ----

TEST(SlowService, AHealthyClusterWarnsOfNothing) {
  SlowWorld at;
  at.start();
  EXPECT_EQ(at.run(write_once), "");
  at.at(1).host->pause();
  at.world.run_for(5s);
  at.at(1).host->resume();
  at.world.run_for(40s);
  EXPECT_EQ(at.warnings, "");
}

TEST(SlowService, WarnsOnceAMinuteWhileApplyHangs) {
  SlowWorld at;
  at.start();
  at.at(1).machine.hangs = true;
  EXPECT_NE(at.run(write_once), "");
  at.world.run_for(60s);
  EXPECT_EQ(at.count("event=state_machine_hangs call=apply"), 2) << at.warnings;
  EXPECT_EQ(at.count("--apply-timeout"), 2);
}

TEST(SlowService, AFollowerWarnsWhileItsCommandsGetNoResult) {
  SlowWorld at;
  at.start();
  at.at(1).machine.hangs = true;
  const auto propose = [](Node& node) -> Task<> { co_await node.propose(SharedBytes("x")); };
  EXPECT_EQ(at.run_on(2, propose), OutcomeUnknown("propose").what());
  EXPECT_EQ(at.count("node=2 event=waits_long what=\"the leader to apply commands\""), 1);
}

TEST(SlowService, WarnsOfAnApplyThatDoesNotKeepUp) {
  SlowWorld at;
  at.start();
  at.at(2).machine.each = 200ms;
  const auto write = [](Client& service) -> Task<> {
    for (int i = 0; i < 1000; ++i) {
      co_await write_once(service);
      co_await sleep_for(100ms);
    }
  };
  EXPECT_EQ(at.run(write), "");
  EXPECT_GE(at.count("node=2 event=applies_slowly"), 1) << at.warnings;
  EXPECT_EQ(at.count("event="), at.count("node=2 event=applies_slowly"));
}

TEST(SlowService, WarnsOfAFollowerThatNeverCatchesUpButNotOfItsDistance) {
  SlowWorld at;
  at.start();
  at.network.link_one_way(*at.at(1).host, *at.at(3).host, {.bytes_per_second = 50'000});
  Duration longest{};
  at.at(1).job = [&] { return keep_writing(*at.at(1).node, 35'000, 500ms, longest); };
  at.world.run_for(330s);
  EXPECT_EQ(at.count("event=follower_is_behind follower=3"), 1) << at.warnings;
  EXPECT_EQ(at.count("node=1 event=slow_peer"), 0) << at.warnings;
}

TEST(SlowService, APreferredServerThatKeepsHangingWaitsLongerEachTime) {  // L10
  SlowWorld at;
  at.at(1).options.priority = 2;
  at.start();
  const Term before = NodeInternals::of(*at.at(2).node).term();
  for (int i = 0; i < 10; ++i) {
    at.at(1).host->pause();
    at.world.run_for(1s);
    at.at(1).host->resume();
    at.world.run_for(7s);
  }
  EXPECT_EQ(NodeInternals::of(*at.at(2).node).term(), before + 3);
  EXPECT_GE(at.count("event=preferred_server_is_unsteady follower=1 waits=10s"), 1) << at.warnings;
  at.world.run_for(4s);
  EXPECT_EQ(NodeInternals::of(*at.at(2).node).leader(), 1U);
  EXPECT_EQ(NodeInternals::of(*at.at(2).node).state().succession().probation_of(1, at.world.now()),
            10s);
  EXPECT_EQ(NodeInternals::of(*at.at(2).node)
                .state()
                .succession()
                .probation_of(1, at.world.now() + 30min),
            5s);
}

TEST(SlowService, WarnsWhileASnapshotIsNotWritten) {
  SlowWorld at;
  at.start();
  at.at(2).host->disk().hold();
  at.at(2).job = [&]() -> Task<> { co_await at.at(2).node->take_snapshot(); };
  at.world.run_for(310s);
  EXPECT_EQ(at.count("node=2 event=waits_long what=\"a snapshot to be written\""), 1)
      << at.warnings;
}

TEST(SlowService, WarnsOfStalledDisksAndOfWhatFollowsFromThem) {
  SlowWorld at;
  at.start();
  at.at(2).host->disk().hold();
  at.at(3).host->disk().hold();
  EXPECT_NE(at.run(write_once), "");
  at.world.run_for(25s);
  EXPECT_EQ(at.count("event=disk_stalls"), 2) << at.warnings;
  EXPECT_EQ(at.count("event=commits_nothing"), 1);
  EXPECT_EQ(at.count("event=follower_is_stuck"), 2);
}

TEST(SlowService, WarnsOfAPeerThatIsFarAwayAndOfAMissingLeader) {
  SlowWorld at;
  at.start();
  at.network.link_one_way(*at.at(3).host, *at.at(1).host, {.latency = {310ms, 310ms, {}}});
  at.world.run_for(3s);
  EXPECT_EQ(at.count("event=slow_peer peer=3 round_trip=310ms"), 1) << at.warnings;
  EXPECT_EQ(at.count("--election-timeout 1600-3200ms"), 1);
  EXPECT_EQ(at.count("whether the link is saturated"), 1);
  at.at(1).host->crash();
  at.at(2).host->crash();
  at.world.run_for(12s);
  EXPECT_EQ(at.count("event=no_leader"), 1);
}

// (C3)
TEST(PausedService, WarnsOfNoDiskNoApplyAndNoPeer) {
  SlowWorld service;
  service.start();
  service.at(1).machine.each = 1ms;
  service.at(1).job = [&]() -> Task<> {
    Node& node = *service.at(1).node;
    for (;;) co_await node.propose(SharedBytes("x"));
  };
  service.world.run_for(20ms);
  for (int round = 0; round < 20; ++round) {
    for (const Duration running : {Duration(300us), Duration(200ms)}) {
      for (SlowWorld::Server& server : service.servers) server.host->pause();
      service.world.run_for(70s);
      for (SlowWorld::Server& server : service.servers) server.host->resume();
      service.world.run_for(running);
    }
  }
  EXPECT_EQ(service.count("advice="), 0) << service.warnings;
  EXPECT_EQ(NodeInternals::of(*service.at(1).node).role(), Role::leader);
}

// (L11)
TEST(Successor, IsNamedInAWarningIfItCouldNotWin) {
  SlowWorld service;
  service.start();
  service.network.partition({service.at(2).host}, {service.at(3).host});
  service.at(1).host->disk().hold();
  EXPECT_EQ(service.run(write_once), "");
  service.world.run_for(1s);
  EXPECT_EQ(service.count("event=cannot_hand_over"), 0) << "one failed trial says little";
  service.world.run_for(20s);
  EXPECT_EQ(service.count("event=cannot_hand_over"), 1) << service.warnings;
}

}  // namespace
}  // namespace coracle::raft
