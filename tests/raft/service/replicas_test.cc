// Local reads on each way into a service, and changes of its members through any server.
#include <gtest/gtest.h>

#include <coracle/net/http_client.h>
#include <coracle/net/sim/network.h>
#include <coracle/raft/service/sim/no_encryption.h>
#include <coracle/raft/service_client.h>
#include <coracle/raft/service_server.h>
#include <coracle/runtime/duration_text.h>
#include <coracle/runtime/sim/simulation.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task_local.h>

namespace coracle::raft::replicas {
namespace {

using namespace std::chrono_literals;

// clang-format off
struct Add {};                       CORACLE_FIELDS(Add)
struct Sum { bool secret = false; }; CORACLE_FIELDS(Sum, secret)
struct Total {};                     CORACLE_FIELDS(Total)
// clang-format on

struct Tally {
  int sum = 0;

  int apply(Add, Step&) { return ++sum; }
  [[nodiscard]] int query(Sum) const { return sum; }
  [[nodiscard]] LongRead<int> query(Total) const {
    return long_read([](int copy) { return copy; }, sum);
  }
};
CORACLE_FIELDS(Tally, sum)

#define EXPECT_SAYS(text, part) EXPECT_PRED_FORMAT2(testing::IsSubstring, part, text)

// Server 1 leads servers 2 and 3, and the read replica 4. Machine 5 is spare.
class Replicas : public testing::Test {
 protected:
  Replicas() {
    tally_.command<Add>("add");
    tally_.query<Sum>("sum");
    tally_.query<Total>("total");
    tally_.permit<Sum>([](const Caller&, const Sum& sum) { return !sum.secret; });
    tally_.authorize(
        [this](std::string_view, std::string_view method) { return method != denied_; });
    tally_.on_start([this](ServerOf<Tally>& server) {
      server.rpc().on_call(
          [this](const net::RpcPeer&, std::string_view method) { ++calls_[std::string(method)]; });
      server.api().get("/own", [&server](net::HttpRequest& request) -> Task<net::HttpResponse> {
        const Sum sum{.secret = request.query("secret").has_value()};
        Freshness seen;
        const int found = co_await server.call_local(sum, {}, &seen);
        co_return net::HttpResponse(fmt::format("{} {}", found, seen.age >= 5s));
      });
    });
    for (ServerId id = 1; id <= 5; ++id) {
      hosts_[id] = &world_.add_host("s" + std::to_string(id));
      hosts_[id]->options().log_sink = [this](std::string_view line) { logged_ += line; };
    }
    network_.set_certificates([this](const net::Address& peer) -> net::sim::Certificate {
      if (net::sim::Network::address_of(client_, peer.port()) == peer) return {.subject = "CN=ann"};
      return {.subject = "CN=db", .name = "member.coracle"};
    });
    for (ServerId id = 1; id <= 3; ++id) start(id, id, std::nullopt);
    start(4, 4, JoinAs::learner);
    world_.run_for(3s);
    EXPECT_EQ(with({1}, [](auto& client) -> Task<> { co_await client.transfer_leadership(1); }),
              "");
  }
  ~Replicas() override {
    for (const auto& host : world_.hosts()) host->end_all();
  }

  net::HostPort address(ServerId machine) {
    return net::sim::Network::address_of(*hosts_[machine], 7000);
  }
  void start(ServerId id, ServerId machine, std::optional<JoinAs> role) {
    ServerSetup setup{.id = id,
                      .api = net::sim::Network::address_of(*hosts_[machine], 8000),
                      .data = id == 7 ? "/new" : "/data",
                      .encryption = &tls_,
                      .auto_join = role};
    setup.members.emplace(id, address(machine));
    for (ServerId voter = 1; voter <= 3; ++voter) setup.members.emplace(voter, address(voter));
    hosts_[machine]->start([this, setup] { return tally_.serve(setup); });
  }
  // Returns what the client has thrown.
  std::string with(const std::vector<ServerId>& listed,
                   const std::function<Task<>(ServiceClient<Tally>&)>& use) {
    std::vector<net::HostPort> servers;
    for (const ServerId id : listed) servers.push_back(address(id));
    client_.start([&]() -> Task<> {
      ServiceClient client(tally_, servers, {.timeout = 20s});
      co_await use(client);
    });
    EXPECT_TRUE(world_.run_until([&] { return !client_.running(); }, 5min));
    return client_.failure() == nullptr ? "" : describe_exception(client_.failure());
  }
  std::string ask_replica(const std::string& path, const char* header = "Accept",
                          const std::string& value = "*/*") {
    net::HttpClientRequest request(path == "/add" ? "POST" : "GET", "http://s4:8000" + path);
    request.set_header(header, value);
    const std::string failure = with({4}, [&](auto&) -> Task<> {
      net::HttpClient client;
      last_ = co_await client.send(request);
    });
    return failure + fmt::format("{} {}", last_.status(), last_.body());
  }
  std::string last_header(const char* name) { return std::string(last_.header(name).value_or("")); }
  std::string members() {
    std::string text;
    const std::string failure = with({2}, [&](auto& client) -> Task<> {
      const std::vector<MemberInfo> found = co_await client.members();
      for (const MemberInfo& each : found)
        text += each.role + (each.address == address(each.id).to_string() ? " " : "@elsewhere ");
    });
    return failure + text;
  }
  void cut_off_replica() {
    world_.run_for(1s);
    network_.partition({hosts_[4]}, {hosts_[1], hosts_[2], hosts_[3]});
    world_.run_for(5s);
  }
  void reach_only_replica() { network_.partition({&client_}, {hosts_[1], hosts_[2], hosts_[3]}); }

  Service<Tally> tally_{"tally"};
  const service_detail::NoEncryption tls_;
  std::string denied_;
  std::map<std::string, int> calls_;
  net::HttpResponse last_;
  std::string logged_;
  coracle::sim::Simulation world_{1};
  net::sim::Network network_{world_};
  coracle::sim::Host& client_ = world_.add_host("client");
  std::map<ServerId, coracle::sim::Host*> hosts_;
};

TEST_F(Replicas, AnswerLocalReadsOverHttp) {
  EXPECT_EQ(ask_replica("/add"), "200 1\n");
  const std::string written = last_header("Write-Position");
  EXPECT_EQ(ask_replica("/sum", "Read-Min-Position", written), "200 1\n");
  EXPECT_EQ(last_header("Watch-Position"), written);
  cut_off_replica();
  EXPECT_EQ(ask_replica("/sum", "read-consistency", "Local"), "200 1\n");
  EXPECT_GE(parse_duration(last_header("Read-Age")), 5s);
  EXPECT_LE(parse_duration(last_header("Read-Age")), 5200ms);
  EXPECT_EQ(ask_replica("/sum", "Read-Max-Age", "1m"), "200 1\n");
  EXPECT_SAYS(ask_replica("/sum", "Read-Max-Age", "5s"), R"(503 {"error":"local_read_refused")");
  EXPECT_SAYS(ask_replica("/sum", "Read-Min-Position", "7-1-0"),
              R"(410 {"error":"foreign_position")");
  EXPECT_SAYS(ask_replica("/sum"), "no_leader");
  EXPECT_SAYS(ask_replica("/sum", "Read-Consistency", "linearizable"), "no_leader");
  EXPECT_EQ(ask_replica("/own"), "200 1 true");
  for (const char* header : {"Read-Consistency", "Read-Max-Age", "Read-Min-Position"}) {
    EXPECT_SAYS(ask_replica("/sum", header, "-5"), std::string(header) + " must be");
    EXPECT_EQ(last_.status(), 400);
  }
}

TEST_F(Replicas, TellABalancerWhetherTheyCanReadLocally) {
  EXPECT_EQ(ask_replica("/readyz"), "200 ready\n");
  cut_off_replica();
  EXPECT_SAYS(ask_replica("/readyz"), "503");
  EXPECT_EQ(ask_replica("/readyz?consistency=local"), "200 ready\n");
  EXPECT_SAYS(ask_replica("/readyz?max_age=2s"), "was last up to date");
}

TEST_F(Replicas, CheckPermissionsOfLocalReads) {
  EXPECT_SAYS(ask_replica("/sum?secret=true", "Read-Consistency", "local"), "403");
  EXPECT_SAYS(ask_replica("/own?secret=1"), "403");
  Sum sum{.secret = true};
  const auto read = [&](auto& client) -> Task<> { co_await client.call_local(sum); };
  EXPECT_SAYS(with({4}, read), "forbidden");
  sum.secret = false;
  EXPECT_EQ(with({4}, read), "");
  denied_ = "sum";
  EXPECT_SAYS(with({4}, read), "forbidden");
}

TEST_F(Replicas, RefuseAClientWhichThenAsksItsNextServer) {
  cut_off_replica();
  ReadBounds bounds;
  Freshness seen;
  int found = -1;
  const auto read = [&](auto& client) -> Task<> {
    found = co_await client.call_local(Sum(), bounds, &seen);
  };
  EXPECT_EQ(with({4}, read), "");
  EXPECT_EQ(found, 0);
  EXPECT_GE(seen.age, 5s);
  EXPECT_EQ(
      with({2}, [&](auto& client) -> Task<> { co_await client.call(Add(), &bounds.min_position); }),
      "");
  EXPECT_SAYS(with({4}, read), "server 4 is at the position");
  EXPECT_THROW(std::rethrow_exception(client_.failure()), LocalReadRefused);
  EXPECT_EQ(with({4, 3}, read), "");
  EXPECT_EQ(found, 1);
  EXPECT_GE(seen.position, bounds.min_position);
  ++bounds.min_position.cluster;
  EXPECT_SAYS(with({3}, read), "is from another cluster");
  EXPECT_THROW(std::rethrow_exception(client_.failure()), ForeignPosition);
}

TEST_F(Replicas, NeverMakeAClientOfLocalReadsWaitForTheLeader) {
  cut_off_replica();
  const auto read = [](ServiceClient<Tally>& client) -> Task<> {
    co_await client.call_local(Sum());
    co_await sleep_for(1min);
    co_await client.call_local(Sum());
  };
  calls_.clear();
  EXPECT_EQ(with({4}, read), "");
  EXPECT_EQ(calls_["coracle.members"], 0);
}

TEST_F(Replicas, AreAskedAgainIfAMemberThatIsNotListedRefuses) {
  const auto read = [&](ServiceClient<Tally>& client) -> Task<> {
    co_await client.call(Add());
    co_await sleep_for(1min);
    co_await client.call(Add());  // it learns the members
    network_.partition({&client_}, {hosts_[4]});
    co_await client.call_local(Sum());  // on another member
    network_.heal();
    for (ServerId id = 1; id <= 3; ++id) hosts_[id]->crash();
    for (ServerId id = 1; id <= 3; ++id) start(id, id, std::nullopt);
    network_.partition({hosts_[1]}, {hosts_[2], hosts_[3]});
    network_.partition({hosts_[2]}, {hosts_[3]});
    co_await sleep_for(1s);
    const ReadBounds bounds{.max_age = 1h};  // only the replica knows its age
    co_await client.call_local(Sum(), bounds);
  };
  EXPECT_EQ(with({4}, read), "");
}

TEST_F(Replicas, LetNoLongReadWaitForThoseThatNeedALeader) {
  EXPECT_EQ(ask_replica("/add"), "200 1\n");
  cut_off_replica();
  coracle::sim::Host& crowd = *hosts_[5];
  crowd.start([&] {
    return task_group([&](TaskGroup& group) -> Task<> {
      const auto ask = []() -> Task<> {
        net::HttpClient client;
        co_await client.get("http://s4:8000/total");
      };
      for (int i = 0; i < 20; ++i) group.spawn("ask", ask);
      co_return;
    });
  });
  world_.run_for(100ms);
  const TimePoint asked = world_.now();
  EXPECT_EQ(ask_replica("/total", "Read-Consistency", "local"), "200 1\n");
  EXPECT_LT(world_.now() - asked, 100ms);
}

TEST_F(Replicas, SayThatTheirNamesakeStillAnswers) {
  ServerSetup setup{.id = 4,
                    .listen = net::sim::Network::address_of(*hosts_[5], 7000),
                    .data = "/data",
                    .encryption = &tls_,
                    .auto_join = JoinAs::learner};
  setup.members = {{1, address(1)}, {4, address(4)}};
  hosts_[5]->start([this, setup] { return tally_.serve(setup); });
  world_.run_for(10s);
  EXPECT_SAYS(logged_, "the member 4 still answers at");
}

TEST_F(Replicas, NameTheirGroupInEachLogLineIfATaskLocalHasIt) {
  static const TaskLocal<std::string> kGroup("group");
  hosts_[2]->crash();
  std::vector<std::string> lines;
  hosts_[2]->options().log_level = LogLevel::debug;
  hosts_[2]->options().log_sink = [&](std::string_view line) { lines.emplace_back(line); };
  ServerSetup setup{.id = 2, .data = "/data", .encryption = &tls_};
  for (ServerId voter = 1; voter <= 3; ++voter) setup.members.emplace(voter, address(voter));
  hosts_[2]->start([&]() -> Task<> {
    kGroup.set("orders");
    co_await tally_.serve(setup);
  });
  world_.run_for(2s);
  EXPECT_EQ(with({1}, [](auto& client) -> Task<> { co_await client.transfer_leadership(2); }), "");
  EXPECT_EQ(ask_replica("/add"), "200 1\n");
  EXPECT_GT(lines.size(), 5U);
  for (const std::string& line : lines) EXPECT_SAYS(line, R"( group="orders" )");
  hosts_[2]->end_all();
}

TEST_F(Replicas, ShowNoServerOfAnotherCluster) {
  const ServerSetup setup{
      .id = 5, .members = {{5, address(5)}}, .data = "/data", .encryption = &tls_};
  hosts_[5]->start([this, setup] { return tally_.serve(setup); });
  world_.run_for(1s);
  const auto find = [](Client& client) {
    return client.read<void>("coracle.find_server", "s5:7000");
  };
  EXPECT_SAYS(with({4}, find), "another cluster");
}

TEST_F(Replicas, AreNotPromotedJustAfterTheyHaveDied) {
  hosts_[4]->crash();
  world_.run_for(1s);
  EXPECT_SAYS(with({1}, [](auto& client) { return client.promote_learner(4); }), "does not answer");
  EXPECT_EQ(members(), "voter voter voter learner ");
}

// M16.
TEST_F(Replicas, ForwardAnOperatorsCallsOnce) {
  reach_only_replica();
  network_.link(*hosts_[4], *hosts_[1], {.latency = {700ms, 700ms}});  // beyond attempt_timeout
  world_.run_for(10s);
  bool has_passed = false;
  EXPECT_EQ(
      with({4},
           [&](Client& client) -> Task<> { has_passed = (co_await client.verify()).passed(); }),
      "");
  EXPECT_TRUE(has_passed);
  network_.link(*hosts_[4], *hosts_[1], {});
  world_.run_for(5s);
  logged_.clear();
  ServerId leader = kNobody;
  EXPECT_EQ(
      with({4}, [&](auto& client) -> Task<> { leader = co_await client.transfer_leadership(); }),
      "");
  EXPECT_GT(leader, 1U);
  EXPECT_EQ(logged_.find("became_leader"), logged_.rfind("became_leader"));
  EXPECT_SAYS(with({4}, [](auto& client) { return client.promote_learner(9); }), "not a member");
  EXPECT_EQ(calls_["coracle.promote_learner"], 4);  // twice in vain, to be forwarded, and forwarded
  EXPECT_EQ(with({4}, [&](auto& client) { return client.remove_server(leader); }), "");
}

TEST_F(Replicas, ForwardOnlyWhatTheCallerMayDo) {
  reach_only_replica();
  const auto replace = [](auto& client) { return client.replace_server(3); };
  denied_ = "coracle.add_server";
  EXPECT_SAYS(with({4}, [](auto& client) { return client.promote_learner(4); }), "forbidden");
  EXPECT_SAYS(with({4}, [](auto& client) { return client.add_learner(5, "s5:7000"); }),
              "forbidden");
  EXPECT_SAYS(with({4}, replace), "forbidden");
  EXPECT_SAYS(
      with({4}, [](Client& client) { return client.read<void>("coracle.find_server", "s1:7000"); }),
      "forbidden");
  denied_ = "coracle.remove_server";
  EXPECT_SAYS(with({4}, replace), "forbidden");
  EXPECT_SAYS(
      with({4}, [](Client& client) { return client.read<void>("coracle.remove_server", 3, true); }),
      "forbidden");
}

TEST_F(Replicas, AreReplacedAtAnotherAddressOnlyByAnOperatorAndOnceTheyAreSilent) {
  start(4, 5, JoinAs::voter);
  const std::string spare = address(5).to_string();
  const auto replace = [&](auto& client) { return client.replace_server(4, spare); };
  EXPECT_SAYS(with({1}, replace), "must be silent");
  EXPECT_SAYS(with({1}, [&](auto& client) { return client.add_server(4, spare); }), "is new");
  hosts_[4]->crash();
  world_.run_for(1min);
  EXPECT_EQ(members(), "voter voter voter learner ");
  EXPECT_SAYS(logged_, "`replace 4 " + spare);
  for (int repeated = 0; repeated < 2; ++repeated) EXPECT_EQ(with({1}, replace), "");
  EXPECT_EQ(members(), "voter voter voter learner@elsewhere ");
}

// M15: `replace` has seen the old member, and the new server has taken its place since.
TEST_F(Replicas, AreNotRemovedInPlaceOfAnEarlierMemberWithTheirId) {
  std::uint64_t directory = 0;
  const auto look = [&](Client& client) -> Task<> {
    const std::vector<MemberInfo> found = co_await client.members();
    directory = found.back().directory;
  };
  const auto remove = [&](Client& client) { return client.remove_server(4, directory); };
  ASSERT_EQ(with({1}, look), "");
  hosts_[4]->crash();
  start(4, 5, JoinAs::learner);
  const std::string spare = address(5).to_string();
  ASSERT_EQ(with({1}, [&](Client& client) { return client.replace_server(4, spare); }), "");
  EXPECT_EQ(with({1}, remove), "");
  EXPECT_EQ(members(), "voter voter voter learner@elsewhere ");
  ASSERT_EQ(with({1}, look), "");
  denied_ = "coracle.remove_server";
  EXPECT_SAYS(with({1}, remove), "forbidden");
  denied_ = "";
  EXPECT_EQ(with({1}, remove), "");
  EXPECT_EQ(members(), "voter voter voter ");
}

TEST_F(Replicas, AreNotUsedByAClientOfAnotherCluster) {
  const std::vector<net::HostPort> servers{address(4)};
  const ClientOptions other{.timeout = 1s, .cluster = 1};
  const auto ask = [&](auto&) -> Task<> {
    Client client(servers, other);
    co_await client.members();
  };
  EXPECT_SAYS(with({4}, ask), "does not belong to this cluster");
}

TEST_F(Replicas, KeepTheirAddressFromAServerWithAnotherId) {
  hosts_[4]->crash();
  start(7, 4, JoinAs::voter);
  world_.run_for(20s);
  EXPECT_EQ(members(), "voter voter voter learner ");
  EXPECT_SAYS(logged_, "take its id, or remove it");
}

// As a load balancer does, machine 5 leads to an empty server first, and then to a member.
TEST_F(Replicas, DoNotHoldAClientWhileTheyAreNoMembers) {
  net::RpcServer empty;
  empty.handle_reserved({.name = "cluster"}, [](bool) { return ClusterInfo(); });
  empty.handle("ask", [] { throw net::RpcError(kNotLeader, ""); });
  net::RpcServer member;
  member.handle_reserved({.name = "cluster"}, [](bool) { return ClusterInfo{.id = 1}; });
  member.handle("ask", [] {});
  hosts_[5]->start([&]() -> Task<> {
    auto listener = net::TcpListener::listen(net::sim::Network::address_of(*hosts_[5], 7000));
    for (net::RpcServer* server : {&empty, &member}) {
      net::TcpStream client = co_await listener.accept();
      co_await server->serve(std::move(client));
    }
  });
  EXPECT_EQ(with({5}, [](Client& client) { return client.read<void>("ask"); }), "");
  hosts_[5]->end_all();
}

TEST_F(Replicas, EndSoonAfterTheyAreRemoved) {
  EXPECT_EQ(with({1}, [](auto& client) { return client.remove_server(4); }), "");
  ASSERT_TRUE(world_.run_until([&] { return !hosts_[4]->running(); }, 3s));
  EXPECT_SAYS(describe_exception(hosts_[4]->failure()), "was removed");
}

TEST_F(Replicas, AreNotMadeOfVoters) {
  const auto demote = [&](auto& client) { return client.add_learner(3, address(3).to_string()); };
  EXPECT_SAYS(with({1}, demote), "is a voter");
}

TEST_F(Replicas, WarnIfTheirRecordedAddressDiffers) {
  hosts_[4]->crash();
  ServerSetup setup{.id = 4, .data = "/data", .encryption = &tls_};
  setup.members = {{1, address(1)}, {4, net::HostPort("s4", 7001)}};
  hosts_[4]->start([this, setup] { return tally_.serve(setup); });
  world_.run_for(1s);
  EXPECT_SAYS(logged_, "`add 4 s4:7001`");
}

}  // namespace
}  // namespace coracle::raft::replicas
