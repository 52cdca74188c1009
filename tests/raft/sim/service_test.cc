// A service of a user, and its clients: each setting is made once, and a client stays in its
// cluster.
#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <string>
#include <vector>

#include <coracle/net/sim/network.h>
#include <coracle/raft/client.h>
#include <coracle/raft/client_backup.h>
#include <coracle/raft/client_codec.h>
#include <coracle/raft/client_service.h>
#include <coracle/raft/disk/log_segment.h>
#include <coracle/raft/disk_storage.h>
#include <coracle/raft/machine/sessions.h>
#include <coracle/raft/node/internals.h>
#include <coracle/raft/restore.h>
#include <coracle/raft/rpc_transport.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/sim/simulation.h>
#include <coracle/runtime/sleep.h>

namespace coracle::raft {
namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t kLargeCommand = 5 << 20;  // more than RPC allows by default

class CountsCommands final : public StateMachine {
 public:
  Task<std::vector<SharedBytes>> apply(std::span<const Command> commands) override {
    std::vector<SharedBytes> results;
    for (std::size_t i = 0; i < commands.size(); ++i) results.push_back(pack(++count_));
    co_return results;
  }
  Task<std::unique_ptr<StateImage>> image() override { co_return image_of(count_); }
  Task<> restore(SnapshotReader& in) override { count_ = (co_await in.read<int>()).value_or(0); }

 private:
  int count_ = 0;
};

struct ServiceWorld {
  ServiceWorld() {
    for (const char* const name : {"a", "b", "c", "client"}) {
      hosts.push_back(&world.add_host(name));
      hosts.back()->options().log_level = LogLevel::error;
    }
  }
  ServiceWorld(const ServiceWorld&) = delete;
  ServiceWorld& operator=(const ServiceWorld&) = delete;
  ~ServiceWorld() {
    for (coracle::sim::Host* const host : hosts) host->end_all();
  }

  [[nodiscard]] net::Address address(std::size_t host) const {
    return net::sim::Network::address_of(*hosts[host], 7000);
  }

  // The method `count` proposes a command of that many bytes. `elsewhere` names `hint` as the
  // leader.
  Task<> serve(std::size_t host, ServerId self, Addresses members) {
    DiskLogOptions small;
    small.segment_bytes = 16 << 10;
    DiskStorage storage = co_await DiskStorage::open(directory, self, small);
    RpcTransport transport(net::TcpListener::listen(address(host)));
    CountsCommands machine;
    Node node(storage, members, transport, machine, options);
    last_started = &node;
    ClientService clients(node);
    clients.add_to(transport.server());
    transport.server().handle("count", [&](std::uint64_t bytes, SessionCommand once) -> Task<int> {
      if (!refusal.empty()) throw net::RpcError(refusal, "");
      const SharedBytes command(std::string(bytes, 'x'));
      const SharedBytes result = co_await clients.propose(command, once);
      refusal = refusal_of_retry;
      if (!refusal.empty()) throw net::RpcError(kOutcomeUnknown, "");
      co_return *unpack<int>(result);
    });
    transport.server().handle("elsewhere", [this, host]() -> std::uint64_t {
      if (host == 0) throw net::RpcError(kNotLeader, hint);
      return host;
    });
    co_await node.run();
  }

  void start(std::size_t host, ServerId self, const Addresses& members) {
    hosts[host]->start([=, this] { return serve(host, self, members); });
  }
  void start_alone(std::size_t host) { start(host, 1, {{1, address(host).to_string()}}); }

  // Returns    why it has failed; empty if it has not.
  std::string run_client(const std::function<Task<>()>& use) {
    hosts.back()->start(use);
    if (!world.run_until([this] { return !hosts.back()->running(); }, 60s)) return "it hangs";
    const std::exception_ptr failure = hosts.back()->failure();
    return failure == nullptr ? "" : describe_exception(failure);
  }

  coracle::sim::Simulation world{1};
  net::sim::Network network{world};
  std::vector<coracle::sim::Host*> hosts;
  Options options;
  std::string directory = "/data";
  std::string hint;
  std::string refusal;           // the code with which `count` answers, if any
  std::string refusal_of_retry;  // the same, after it has applied a command and lost the result
  const Node* last_started = nullptr;
};

// Returns    how two writes end: the retry of the first is refused with `code`, the second at once.
std::vector<std::string> outcomes_of_refused_writes(std::string_view code) {
  ServiceWorld at;
  at.refusal_of_retry = code;
  at.start_alone(0);
  std::vector<std::string> outcomes;
  const std::string failure = at.run_client([&]() -> Task<> {
    Client client({at.address(0)});
    for (int write = 0; write < 2; ++write) {
      try {
        co_await client.write<int>("count", 1);
      } catch (const OutcomeUnknown&) {
        outcomes.emplace_back("unknown");
      } catch (const net::RpcError& refused) {
        outcomes.push_back(refused.fault().code);
      }
    }
  });
  EXPECT_EQ(failure, "");
  return outcomes;
}

// R4: as during a rolling upgrade, when the retry meets an older binary or a lower limit.
TEST(RefusedRetry, LeavesTheOutcomeOfAWriteUnknown) {
  for (const auto code : {net::kUnknownMethod, net::kBadParams, net::kBadMessage, kBadCommand}) {
    EXPECT_EQ(outcomes_of_refused_writes(code),
              (std::vector<std::string>{"unknown", std::string(code)}));
  }
}

TEST(RefusedRetry, WithACodeOfTheServiceIsTheResult) {
  EXPECT_EQ(outcomes_of_refused_writes("sold_out"), std::vector<std::string>(2, "sold_out"));
}

TEST(ServiceSettings, TheNodeTellsItsTransportHowLargeCommandsAre) {
  ServiceWorld at;
  at.options.replication.command_bytes_max = kLargeCommand;
  const Addresses members{{1, at.address(0).to_string()}, {2, at.address(1).to_string()}};
  at.start(0, 1, members);
  at.start(1, 2, members);
  const std::vector<net::HostPort> servers{at.address(0)};
  const auto use = [&]() -> Task<> {
    Client client(servers);
    const int count = co_await client.write<int>("count", kLargeCommand);
    EXPECT_EQ(count, 1);
  };
  EXPECT_EQ(at.run_client(use), "");
}

TEST(ServiceSettings, KeepReleaseAloneKeepsTheFormatOfTheLog) {
  for (std::uint64_t release = 1; release <= kNewestRelease; ++release) {
    ServiceWorld at;
    at.options.keep_release = release;
    at.start_alone(0);
    at.world.run_for(1s);
    const std::string segment =
        at.hosts[0]->disk().read_file("/data/log/" + segment_name(1)).value();
    EXPECT_EQ(static_cast<std::uint64_t>(segment[8]), release + 2) << "its format";
    EXPECT_EQ(static_cast<std::uint64_t>(segment[48]), release == 1 ? 0 : release);
    const std::string slots = at.hosts[0]->disk().read_file("/data/hard_state").value();
    EXPECT_EQ(std::max(slots[8], slots[kPairBytes + 8]), release < 3 ? 5 : 7) << "its format";
  }
}

TEST(ClientOfACluster, FollowsNoHintIntoAnotherCluster) {
  ServiceWorld at;
  at.start_alone(0);
  at.start_alone(1);
  at.hint = at.address(1).to_string();
  at.world.run_for(1s);
  std::vector<net::HostPort> servers{at.address(0)};
  const auto use = [&]() -> Task<> {
    Client client(servers);
    co_await client.read<std::uint64_t>("elsewhere");
  };
  const std::string failure = at.run_client(use);
  EXPECT_NE(failure.find(at.hint + " does not belong to this cluster"), failure.npos) << failure;
  servers.emplace_back(at.address(1));
  EXPECT_EQ(at.run_client(use), "") << "its user has listed that address";
}

TEST(ClientOfACluster, UsesNoLearnedAddressOfAnotherCluster) {
  ServiceWorld at;
  const Addresses members{{1, at.address(0).to_string()}, {2, at.address(1).to_string()}};
  at.start(0, 1, members);
  at.start(1, 2, members);
  const std::vector<net::HostPort> servers{at.address(0)};
  bool has_learned = false;
  at.hosts.back()->start([&]() -> Task<> {
    Client client(servers);
    co_await client.write<int>("count", 1);
    co_await sleep_for(6s);
    co_await client.write<int>("count", 1);
    has_learned = true;
    co_await sleep_for(2s);
    co_await client.write<int>("count", 1);
  });
  ASSERT_TRUE(at.world.run_until([&] { return has_learned; }, 20s));
  at.hosts[0]->crash();
  at.hosts[1]->crash();
  at.directory = "/other";
  at.start_alone(1);
  at.world.run_for(20s);
  ASSERT_NE(at.hosts.back()->failure(), nullptr);
  const std::string failure = describe_exception(at.hosts.back()->failure());
  EXPECT_EQ(NodeInternals::of(*at.last_started).log().last().index, 1U)
      << "only the entry of its leader";
  EXPECT_NE(failure.find("does not belong to this cluster"), failure.npos) << failure;
}

// The backup has the session, and has seen its first command only.
TEST(ClientOfACluster, OpensAnotherSessionAfterARestore) {
  ServiceWorld at;
  at.start_alone(0);
  const std::vector<net::HostPort> servers{at.address(0)};
  bool has_written = false;
  int count = 0;
  at.hosts.back()->start([&]() -> Task<> {
    Client client(servers);
    co_await client.write<int>("count", 1);
    co_await download_backup(servers[0], "/backup", 1s);
    co_await client.write<int>("count", 1);
    has_written = true;
    co_await sleep_for(2s);
    static_cast<void>(co_await client.members());  // notices that the connection has ended
    count = co_await client.write<int>("count", 1);
  });
  ASSERT_TRUE(at.world.run_until([&] { return has_written; }, 20s));
  at.hosts[0]->crash();
  at.hosts[0]->disk().write_file("/backup", at.hosts.back()->disk().read_file("/backup").value());
  at.directory = "/restored";
  at.hosts[0]->start([&]() -> Task<> {
    const NewServer restored(at.directory, 1);
    co_await restore_backup("/backup", restored);
    const Addresses alone{{1, at.address(0).to_string()}};
    co_await at.serve(0, 1, alone);
  });
  at.world.run_for(5s);
  EXPECT_EQ(count, 2);
  EXPECT_EQ(NodeInternals::of(*at.last_started).sessions().save().size(), 2U)
      << "that of the backup, and a new one";
}

}  // namespace
}  // namespace coracle::raft
