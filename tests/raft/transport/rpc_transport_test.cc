// The transport over real sockets on loopback: N1, N3, N4, D8, and the cost of a dead peer.
#include <coracle/raft/node/internals.h>
#include <coracle/raft/rpc_transport.h>

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <initializer_list>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include <coracle/net/rpc_client.h>
#include <coracle/raft/disk_storage.h>
#include <coracle/raft/node.h>
#include <coracle/raft/replicated_map.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/sleep.h>
#include "tests/net/unused_address.h"
#include "tests/raft/disk/with_directory.h"
#include "tests/raft/state/server.h"
#include "tests/raft/transport/encoded.h"

namespace coracle::raft {
namespace {

using namespace std::chrono_literals;

// Answers vote requests and entries, and records them.
class Echo final : public MessageHandler {
 public:
  Task<std::optional<AnyReply>> answer_any(RequestRef request) override {
    if (const auto* vote = std::get_if<const RequestVote*>(&request)) {
      votes.push_back(**vote);
      co_return RequestVoteReply{.term = (*vote)->term, .granted = true};
    }
    if (const auto* append = std::get_if<const AppendEntries*>(&request)) {
      appends.push_back(**append);
      co_return AppendEntriesReply{.term = (*append)->term, .success = true};
    }
    co_return std::nullopt;
  }
  Hello make_hello(ServerId peer) override {
    return {.header = {.cluster = kCluster, .from = self, .to = peer}, .version = ++hellos};
  }
  PeerAddresses own_addresses() const override { return own; }
  Task<std::optional<HelloReply>> answer(const Hello& request) override {
    met_by.push_back(request.header.from);
    last_hello = request.version;
    if (request.header.cluster != kCluster || !knows_all) co_return std::nullopt;
    HelloReply reply;
    reply.status = status;
    co_return reply;
  }
  Task<Meeting> handle_hello_reply(const Hello&, const HelloReply& reply) override {
    co_return reply.status == HelloStatus::member ? Meeting::accepted : Meeting::waits;
  }
  std::string why_ignored(const RequestHeader& header) const override {
    return header.cluster == kCluster ? "not_wanted" : "wrong_cluster";
  }

  bool announces_restart(const Hello& request) const override {
    return request.header.incarnation.start > 0;
  }
  std::optional<HelloReply> refuse_copy(const Hello&) override {
    HelloReply refusal;
    refusal.status = HelloStatus::copy;
    return refusal;
  }

  ServerId self = 1;
  bool knows_all = true;  // else nobody is a member
  HelloStatus status = HelloStatus::member;
  std::vector<RequestVote> votes;
  std::vector<AppendEntries> appends;
  std::vector<ServerId> met_by;
  PeerAddresses own;
  std::uint64_t hellos = 0;  // that it has composed
  std::uint64_t last_hello = 0;
};

// Returns the error of a call.
template <class Result, class Request>
Task<std::string> failure_of(net::RpcClient& client, std::string method, Request request) {
  try {
    co_await client.call_reserved<Result>(method, request);
  } catch (const Error& error) {
    co_return error.what();
  }
  co_return "none";
}

// A raw message as a single value: any MessagePack-RPC client could send it.
template <class Message>
net::Packed packed(const Message& message) {
  return {.bytes = encoded(message)};
}

PeerAddresses addresses_of(const std::map<ServerId, net::HostPort>& peers) {
  PeerAddresses addresses;
  for (const auto& [id, address] : peers) addresses[id] = {address.to_string()};
  return addresses;
}

// Runs server 1 with the given peers, and awaits `test(address)` meanwhile.
template <class Test>
Task<> beside_server(Echo& handler, std::map<ServerId, net::HostPort> peers, Test& test) {
  net::TcpListener listener = net::TcpListener::listen(net::Address::loopback(0));
  const net::Address address = listener.local_address();
  RpcTransport transport(std::move(listener));
  transport.set_peers(addresses_of(peers));
  co_await task_group([&](TaskGroup& group) -> Task<> {
    group.spawn(
        "transport",
        [](RpcTransport& running, MessageHandler& served) -> Task<> {
          co_await running.run(served);
        },
        std::ref(transport), std::ref(handler));
    co_await test(address, transport);
    group.cancel();
  });
}

template <class Test>
void run_beside_server(Echo& handler, const std::map<ServerId, net::HostPort>& peers, Test test,
                       const RunOptions& options = {}) {
  run(beside_server(handler, peers, test), options);
}

// Peers that never reply.
std::map<ServerId, net::HostPort> down(std::initializer_list<ServerId> peers) {
  std::map<ServerId, net::HostPort> addresses;
  for (const ServerId peer : peers) addresses.emplace(peer, net::unused_address());
  return addresses;
}

// N1: strangers do not get as far as the protocol, and their messages are not decoded.
TEST(RpcTransportTest, StrangersAreRefusedAndLogged) {
  Echo handler;
  handler.knows_all = false;
  std::vector<std::string> lines;
  RunOptions options;
  options.log_sink = [&](std::string_view line) { lines.emplace_back(line); };
  run_beside_server(
      handler, {},
      [&](net::Address address, RpcTransport&) -> Task<> {
        net::RpcClient client = co_await net::RpcClient::connect(address);
        const RequestHeader from_99{.cluster = kCluster, .from = 99, .to = 1};
        const net::Packed hello = packed(Hello{.header = from_99});
        for (int i = 0; i < 4; ++i) {
          const std::string why = co_await failure_of<net::Packed>(client, "hello", hello);
          EXPECT_NE(why.find("not_a_member: server 99 is not a member of this cluster"),
                    std::string::npos)
              << why;
        }
        for (const char* method : {"pre_vote", "request_vote", "append_entries", "timeout_now",
                                   "read_index", "install_snapshot", "propose"}) {
          const std::string no_message = "no message";
          const std::string why = co_await failure_of<net::Packed>(client, method, no_message);
          EXPECT_NE(why.find("not_introduced"), std::string::npos) << method << ": " << why;
        }
      },
      options);
  ASSERT_EQ(lines.size(), 3U) << "the 1st, 2nd and 4th";
  EXPECT_NE(lines.back().find("peer=99 event=refused_stranger count=4"), std::string::npos);
}

// U7, D12: the image of a server from before its upgrade must learn that it is a copy.
TEST(RpcTransportTest, TellsAPeerThatItIsTooOldUnlessThereIsAnAnswer) {
  Echo handler;
  handler.status = HelloStatus::copy;
  run_beside_server(handler, {}, [&](net::Address address, RpcTransport&) -> Task<> {
    net::RpcClient client = co_await net::RpcClient::connect(address);
    const RequestHeader from_copy{.cluster = kCluster, .from = 1, .to = 1};
    const net::Packed hello = packed(Hello{.header = from_copy, .knows = {.number = 3}});
    const net::Packed answer = co_await client.call_reserved<net::Packed>("hello", hello);
    EXPECT_EQ(decoded<HelloReply>(answer.bytes).message->status, HelloStatus::copy);
    handler.knows_all = false;
    const std::string why = co_await failure_of<net::Packed>(client, "hello", hello);
    EXPECT_PRED_FORMAT2(testing::IsSubstring, "too_old: server 1 is too old", why);
  });
}

// U7: a server of 0.1 or older knows no method with the prefix.
TEST(RpcTransportTest, SaysThatAPeerWithoutItsMethodsIsTooOld) {
  Echo handler;
  std::string said;
  RunOptions options;
  options.log_level = LogLevel::warn;
  options.log_sink = [&](std::string_view line) { said += line; };
  const auto dial_old_server = [&]() -> Task<> {
    net::RpcServer old;
    net::TcpListener listener = net::TcpListener::listen(net::Address::loopback(0));
    std::map<ServerId, net::HostPort> peers;
    peers.emplace(2, listener.local_address());
    const auto await_warning = [&](net::Address, RpcTransport&) -> Task<> {
      while (said.empty()) co_await sleep_for(1ms);
    };
    co_await when_any(old.serve(listener), beside_server(handler, peers, await_warning));
  };
  run(dial_old_server(), options);
  EXPECT_PRED_FORMAT2(testing::IsSubstring, "event=unreachable", said);
  EXPECT_PRED_FORMAT2(testing::IsSubstring, "is too old: it runs Coracle 0.3 or older", said);
}

// As with two clusters that list each other. The pauses are 1 ms at first, and double.
TEST(RpcTransportTest, PausesBetweenAttemptsThatBothSidesRefuse) {
  const auto refuse_each_other = []() -> Task<> {
    std::map<ServerId, Echo> handlers;
    std::map<ServerId, RpcTransport> transports;
    PeerAddresses addresses;
    for (const ServerId id : {1U, 2U}) {
      handlers[id].self = id;
      handlers[id].knows_all = false;
      net::TcpListener listener = net::TcpListener::listen(net::Address::loopback(0));
      addresses[id] = {listener.local_address().to_string()};
      transports.try_emplace(id, std::move(listener));
    }
    const TimePoint began = now();
    co_await task_group([&](TaskGroup& group) -> Task<> {
      for (auto& [id, transport] : transports) {
        PeerAddresses peers = addresses;
        peers.erase(id);
        transport.set_peers(peers);
        group.spawn("transport", &RpcTransport::run, &transport, std::ref(handlers[id]));
      }
      while (handlers[1].met_by.size() < 10) co_await sleep_for(1ms);
      group.cancel();
    });
    EXPECT_GE(now() - began, 250ms);
  };
  run(refuse_each_other());
}

// A stranger may only send small messages; larger ones are not read to the end.
TEST(RpcTransportTest, AHelloIsSmall) {
  Echo handler;
  run_beside_server(handler, down({2}), [&](net::Address address, RpcTransport&) -> Task<> {
    net::RpcClient client = co_await net::RpcClient::connect(address);
    const std::vector<std::optional<int>> nothing(100'000);
    const std::string why = co_await failure_of<net::Packed>(client, "hello", nothing);
    EXPECT_NE(why.find("a hello has at most 32768 bytes"), std::string::npos) << why;
    EXPECT_TRUE(handler.met_by.empty());
  });
}

// N1, N3
TEST(RpcTransportTest, HearsOnlyIntroducedPeersOnTheirNewestConnection) {
  Echo handler;
  run_beside_server(handler, down({2}), [&](net::Address address, RpcTransport&) -> Task<> {
    net::RpcClient first = co_await net::RpcClient::connect(address);
    net::RpcClient second = co_await net::RpcClient::connect(address);
    const RequestHeader from_2{.cluster = kCluster, .from = 2, .to = 1};
    const net::Packed hello = packed(Hello{.header = from_2});
    const net::Packed vote = packed(RequestVote{.header = from_2, .term = 4});

    std::string why = co_await failure_of<net::Packed>(first, "request_vote", vote);
    EXPECT_NE(why.find("not_introduced"), std::string::npos) << why;
    co_await first.call_reserved<net::Packed>("hello", hello);
    const net::Packed answer = co_await first.call_reserved<net::Packed>("request_vote", vote);
    EXPECT_EQ(decoded<RequestVoteReply>(answer.bytes).message->term, 4U);

    co_await second.call_reserved<net::Packed>("hello", hello);
    why = co_await failure_of<net::Packed>(first, "request_vote", vote);
    EXPECT_NE(why.find("not_introduced"), std::string::npos) << "the older life: " << why;
    why = co_await failure_of<net::Packed>(first, "hello", hello);
    EXPECT_NE(why.find("not_introduced"), std::string::npos)
        << "the older life must not come back: " << why;
    co_await second.call_reserved<net::Packed>("request_vote", vote);
    EXPECT_EQ(handler.votes.size(), 2U);
  });
}

// D12: server 2 runs, and somebody starts an image of it. Later, it has really been restarted.
TEST(RpcTransportTest, RefusesACopyAsLongAsTheOriginalAnswers) {
  Echo original;
  original.self = 2;
  Echo handler;
  std::vector<HelloStatus> welcomes;
  const auto introduce_copy = [&](net::Address address) -> Task<> {
    net::RpcClient copy = co_await net::RpcClient::connect(address);
    const net::Packed hello = packed(Hello{
        .header = {
            .cluster = kCluster, .from = 2, .to = 1, .incarnation = {.directory = 7, .start = 9}}});
    const net::Packed answer = co_await copy.call_reserved<net::Packed>("hello", hello);
    welcomes.push_back(decoded<HelloReply>(answer.bytes).message->status);
  };
  run_beside_server(original, down({1}), [&](net::Address two, RpcTransport&) -> Task<> {
    const auto test = [&](net::Address one, RpcTransport& transport) -> Task<> {
      EXPECT_TRUE(co_await transport.connected(2, deadline_after(now(), 10s)));
      co_await introduce_copy(one);
    };
    std::map<ServerId, net::HostPort> peers;
    peers.emplace(2, net::HostPort(two));
    co_await beside_server(handler, peers, test);
    const auto later = [&](net::Address one, RpcTransport&) -> Task<> {
      co_await introduce_copy(one);
    };
    peers = down({2});
    co_await beside_server(handler, peers, later);
  });
  EXPECT_EQ(welcomes, (std::vector<HelloStatus>{HelloStatus::copy, HelloStatus::member}));
}

// D12: a cluster of one elects itself and makes checkpoints while it tries its first address.
TEST(RpcTransportTest, ShowsItsOriginalTheCheckpointsThatItWasStartedWith) {
  Echo original;
  Echo copy;
  run_beside_server(original, {}, [&](net::Address address, RpcTransport&) -> Task<> {
    copy.own[1] = {net::unused_address().to_string(), address.to_string()};
    const auto test = [&](net::Address, RpcTransport&) -> Task<> {
      for (int i = 0; i < 10'000 && original.met_by.empty(); ++i) co_await sleep_for(1ms);
    };
    const std::map<ServerId, net::HostPort> none;
    co_await beside_server(copy, none, test);
  });
  EXPECT_EQ(original.last_hello, 1U);
}

// N1: after its introduction, a server cannot claim another id on the same connection.
TEST(RpcTransportTest, AConnectionIsOneServers) {
  Echo handler;
  run_beside_server(handler, down({2, 3}), [&](net::Address address, RpcTransport&) -> Task<> {
    net::RpcClient client = co_await net::RpcClient::connect(address);
    const RequestHeader from_2{.cluster = kCluster, .from = 2, .to = 1};
    const RequestHeader from_3{.cluster = kCluster, .from = 3, .to = 1};
    const net::Packed hello = packed(Hello{.header = from_2});
    const net::Packed other = packed(Hello{.header = from_3});
    const net::Packed vote = packed(RequestVote{.header = from_3, .term = 4});
    co_await client.call_reserved<net::Packed>("hello", hello);
    std::string why = co_await failure_of<net::Packed>(client, "hello", other);
    EXPECT_NE(why.find("this connection belongs to server 2"), std::string::npos) << why;
    why = co_await failure_of<net::Packed>(client, "request_vote", vote);
    EXPECT_NE(why.find("not_introduced"), std::string::npos) << why;
    co_await client.call_reserved<net::Packed>("hello", hello);
    EXPECT_TRUE(handler.votes.empty());
  });
}

// N1, N4: each refusal gives its reason, and the connection stays open.
TEST(RpcTransportTest, SaysWhyItDoesNotAnswer) {
  Echo handler;
  run_beside_server(handler, down({2}), [&](net::Address address, RpcTransport&) -> Task<> {
    net::RpcClient client = co_await net::RpcClient::connect(address);
    net::Packed other_version = packed(Hello{});
    other_version.bytes[1] = std::byte{1};  // right after the header of the array
    std::string why = co_await failure_of<net::Packed>(client, "hello", other_version);
    EXPECT_NE(why.find("protocol version 1, this server speaks 3"), std::string::npos) << why;
    const net::Packed stranger = packed(Hello{.header = {.cluster = 99, .from = 2, .to = 1}});
    why = co_await failure_of<net::Packed>(client, "hello", stranger);
    EXPECT_NE(why.find("ignored: wrong_cluster"), std::string::npos) << why;
    const RequestHeader from_2{.cluster = kCluster, .from = 2, .to = 1};
    const net::Packed hello = packed(Hello{.header = from_2});
    co_await client.call_reserved<net::Packed>("hello", hello);
    why = co_await failure_of<net::Packed>(client, "request_vote", std::string("hello"));
    EXPECT_NE(why.find("parameter 1 of `coracle.request_vote`: expected array, got string"),
              std::string::npos)
        << why;
    const net::Packed unwanted = packed(PreVote{.header = from_2, .term = 4});
    why = co_await failure_of<net::Packed>(client, "pre_vote", unwanted);
    EXPECT_NE(why.find("ignored: not_wanted"), std::string::npos) << why;
  });
}

// Servers that are up get connected; calls to others return at once, without a reply.
TEST(RpcTransportTest, CallsPeersThatAreUp) {
  Echo one;
  Echo two;
  two.self = 2;
  run_beside_server(two, down({1}), [&](net::Address second, RpcTransport&) -> Task<> {
    const std::map<ServerId, net::HostPort> peers{{2, second}};
    auto test = [&](net::Address, RpcTransport& transport) -> Task<> {
      const bool connected = co_await transport.connected(2, kNever);
      EXPECT_TRUE(connected);
      AppendEntries request{.header = {.cluster = kCluster, .from = 1, .to = 2}, .term = 3};
      request.entries.push_back({.term = 3, .data = {std::byte{9}}});
      const auto reply = co_await transport.call(request, deadline_after(now(), 10s));
      EXPECT_TRUE(reply && reply->success);
      EXPECT_EQ(two.appends, std::vector<AppendEntries>{request});

      const AppendEntries to_nobody{.header = {.cluster = kCluster, .from = 1, .to = 3}};
      const auto nothing = co_await transport.call(to_nobody, kNever);
      EXPECT_FALSE(nothing);
      const bool known = co_await transport.connected(3, kNever);
      EXPECT_FALSE(known);
    };
    co_await beside_server(one, peers, test);
  });
}

// A peer that is down causes few attempts and one log line. Once it is up, it is soon connected,
// and calls work.
TEST(RpcTransportTest, ADeadPeerCostsOneLineAndIsMetWhenItComesUp) {
  Echo handler;
  std::vector<std::string> lines;
  RunOptions options;
  options.log_sink = [&](std::string_view line) { lines.emplace_back(line); };
  const net::Address dead = net::unused_address();
  run_beside_server(
      handler, {{2, dead}},
      [&](net::Address address, RpcTransport& transport) -> Task<> {
        const bool early = co_await transport.connected(2, deadline_after(now(), 300ms));
        EXPECT_FALSE(early);
        EXPECT_EQ(lines.size(), 1U) << "reported once";
        EXPECT_NE(lines.front().find("event=unreachable"), std::string::npos) << lines.front();

        Echo second;
        second.self = 2;
        net::TcpListener listener = net::TcpListener::listen(dead);
        RpcTransport theirs(std::move(listener));
        theirs.set_peers({{1, {address.to_string()}}});
        co_await task_group([&](TaskGroup& group) -> Task<> {
          group.spawn(
              "second",
              [](RpcTransport& running, MessageHandler& served) -> Task<> {
                co_await running.run(served);
              },
              std::ref(theirs), std::ref(second));
          const TimePoint up = now();
          const bool late = co_await transport.connected(2, deadline_after(now(), 10s));
          EXPECT_TRUE(late);
          EXPECT_LT(now() - up, 900ms) << "its own hello must cut the pause short";
          EXPECT_EQ(second.met_by, std::vector<ServerId>{1});
          group.cancel();
        });
      },
      options);
}

// M9: a server without a configuration gets introductions again and again, and nothing else until
// then.
TEST(RpcTransportTest, MeetsANewServerAgainUntilItIsAMember) {
  Echo one;
  Echo two;
  two.self = 2;
  two.status = HelloStatus::new_server;
  run_beside_server(two, down({1}), [&](net::Address second, RpcTransport&) -> Task<> {
    const std::map<ServerId, net::HostPort> peers{{2, second}};
    auto test = [&](net::Address, RpcTransport& transport) -> Task<> {
      while (two.met_by.size() < 3) co_await sleep_for(1ms);
      const bool early = co_await transport.connected(2, now());
      EXPECT_FALSE(early);
      two.status = HelloStatus::member;
      const bool connected = co_await transport.connected(2, kNever);
      EXPECT_TRUE(connected);
    };
    co_await beside_server(one, peers, test);
  });
}

// All parts together: three new nodes with sockets and disks found a cluster.
// A server that is told to stop answers what it has been asked, and nothing more.
TEST(RpcTransportTest, FinishesTheRequestsInProgress) {
  Echo handler;
  run_beside_server(handler, {}, [](net::Address address, RpcTransport& transport) -> Task<> {
    coracle::Event asked;
    coracle::Event answers;
    transport.server().handle("slow", [&]() -> Task<int> {
      asked.set();
      co_await answers.wait();
      co_return 7;
    });
    net::RpcClient client = co_await net::RpcClient::connect(address);
    int result = 0;
    co_await task_group([&](TaskGroup& group) -> Task<> {
      const auto call = [&]() -> Task<> { result = co_await client.call<int>("slow"); };
      group.spawn("call", call);
      co_await asked.wait();
      const auto finish = [&]() -> Task<> { co_await transport.finish_requests(kNever); };
      group.spawn("finish", finish);
      co_await sleep_for(1ms);
      answers.set();
    });
    EXPECT_EQ(result, 7);
    co_await client.closed();
    net::RpcClient late = co_await net::RpcClient::connect(address);
    const std::string failure = co_await failure_of<int>(late, "slow", 0);
    EXPECT_NE(failure, "none");
  });
}

// Its owner may need long to free its state. Meanwhile clients must be refused, not left waiting.
TEST(RpcTransportTest, StopsListeningWhenItsTaskEnds) {
  Echo handler;
  const auto test = [&]() -> Task<> {
    net::TcpListener listener = net::TcpListener::listen(net::Address::loopback(0));
    const net::Address address = listener.local_address();
    RpcTransport transport(std::move(listener));
    co_await try_for(1ms, transport.run(handler));
    std::error_code failure;
    try {
      co_await net::RpcClient::connect(address);
    } catch (const Error& error) {
      failure = error.code();
    }
    EXPECT_EQ(failure, std::errc::connection_refused);
  };
  run(test());
}

Task<std::string> why_not_moved(Node& leader, ServerId member, std::string address) {
  try {
    co_await leader.add_server(member, std::move(address));
  } catch (const Error& error) {
    co_return error.what();
  }
  co_return "moved";
}

// And a member that works does not get an address where the leader cannot reach it. (M5)
TEST(RpcTransportTest, NodesElectOverIt) {
  run_with_directory([](std::string directory) -> Task<> {
    std::map<ServerId, net::Address> addresses;
    std::map<ServerId, std::unique_ptr<DiskStorage>> storages;
    std::map<ServerId, std::unique_ptr<RpcTransport>> transports;
    std::map<ServerId, ReplicatedMap> maps;
    std::map<ServerId, std::unique_ptr<Node>> nodes;
    std::map<ServerId, net::TcpListener> listeners;
    Condition happened;
    for (ServerId id = 1; id <= 3; ++id) {
      listeners[id] = net::TcpListener::listen(net::Address::loopback(0));
      addresses[id] = listeners[id].local_address();
    }
    Addresses members;
    for (const auto& [id, address] : addresses) members[id] = address.to_string();
    for (ServerId id = 1; id <= 3; ++id) {
      transports[id] = std::make_unique<RpcTransport>(std::move(listeners[id]));
      const std::string data = directory + "/" + std::to_string(id);
      DiskStorage storage = co_await DiskStorage::open(data, id);
      storages[id] = std::make_unique<DiskStorage>(std::move(storage));
      nodes[id] = std::make_unique<Node>(*storages[id], members, *transports[id], maps[id],
                                         Options(), [&](const Event&) { happened.notify_all(); });
    }
    const auto agreed = [&] {
      const ServerId leader = nodes[1]->status().leader;
      return leader != kNobody && nodes[2]->status().leader == leader &&
             nodes[3]->status().leader == leader && nodes[leader]->status().role == "leader";
    };
    co_await task_group([&](TaskGroup& group) -> Task<> {
      for (const auto& [id, node] : nodes) group.spawn("node", &Node::run, node.get());
      while (!agreed()) co_await happened.wait();
      Node& leader = *nodes[nodes[1]->status().leader];
      const ServerId other = nodes[1]->status().leader % 3 + 1;
      const std::string nowhere = net::unused_address().to_string();
      const std::string why = co_await why_not_moved(leader, other, nowhere);
      EXPECT_NE(why.find("its address remains " + members[other]), std::string::npos) << why;
      EXPECT_EQ(NodeInternals::of(leader).members().find(other)->address, members[other]);
      group.cancel();
    });
  });
}

}  // namespace
}  // namespace coracle::raft
