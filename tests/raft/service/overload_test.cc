// A service that is offered more than it can do, and the honest client next to each limit.
#include <gtest/gtest.h>

#include <coracle/net/core/back_end.h>
#include <coracle/net/http_client.h>
#include <coracle/net/sim/network.h>
#include <coracle/raft/client_codec.h>
#include <coracle/raft/disk/snapshot_file.h>
#include <coracle/raft/disk/snapshot_folder.h>
#include <coracle/raft/machine/applier.h>
#include <coracle/raft/node/internals.h>
#include <coracle/raft/service/typed/definition.h>
#include <coracle/raft/service_server.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/flags.h>
#include <coracle/runtime/sim/disk.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/timeout.h>

namespace coracle::raft::overload_test {
namespace {

using namespace std::chrono_literals;

struct Work {
  int ms = 0;
  std::size_t reply = 0;
  std::size_t event = 0;
  std::string padding{};
};
CORACLE_FIELDS(Work, ms, reply, event, padding)
struct Fetch {
  std::size_t bytes = 0;
};
CORACLE_FIELDS(Fetch, bytes)

struct Workshop final : StateMachine {
  Task<std::vector<SharedBytes>> apply(std::span<const Command> commands) override {
    std::vector<SharedBytes> results;
    for (const Command& command : commands) {
      const Work work = unpack<Work>(command.data).value();
      if (work.ms * 1ms + slowness > 0ms) co_await sleep_for(work.ms * 1ms + slowness);
      const std::string event(work.event, 'e');
      if (work.event > 0) command.publish("key", pack(event));
      results.emplace_back(std::string(work.reply, 'r'));
      ++done;
    }
    co_return results;
  }
  Task<std::unique_ptr<StateImage>> image() override {
    co_await sleep_for(image_time);
    co_return image_of(done, std::string(1'500'000, 's'));
  }
  Task<> restore(SnapshotReader& in) override {
    const auto record = co_await in.read<int, std::string>();
    done = std::get<0>(record.value());
  }

  int done = 0;
  Duration slowness{};
  Duration image_time{};
};

// How long the requests with each status have taken; 0 is for those without an answer.
using Times = std::map<int, std::vector<Duration>>;

Duration median_of(std::vector<Duration> times) {
  std::ranges::sort(times);
  return times.at(times.size() / 2);
}

class Overload : public testing::Test {
 protected:
  Overload() {
    service_.command<Work>(
        "work", [](const Work& work) { return pack(work); },
        [](const SharedBytes& result) { return result.size(); });
    service_.query<Fetch>("fetch",
                          [](Workshop&, Fetch fetch) { return std::string(fetch.bytes, 'f'); });
    service_.events<std::string>();
    service_.keep_idempotency_keys(1min);
    service_.on_start([this](ServiceServer& server) {
      servers_[server.node().status().id] = &server;
      numbers_[server.node().status().id] = net::BackEnd::current().shared_statistics();
      server.api().post("/own", [&server](net::HttpRequest& request) -> Task<std::string> {
        const Work work = co_await net::read_json<Work>(request);
        co_await server.call(work);
        co_return "done";
      });
      server.api().post("/snapshot", [&server](net::HttpRequest&) -> Task<std::string> {
        co_await server.node().take_snapshot();
        co_return "done";
      });
    });
    for (ServerId id = 1; id <= 3; ++id) {
      hosts_[id] = &world_.add_host("s" + std::to_string(id));
      hosts_[id]->options().log_sink = [this](std::string_view line) { logged_ += line; };
      setup_.members.emplace(id, net::sim::Network::address_of(*hosts_[id], 7000));
    }
  }
  ~Overload() override {
    for (const auto& host : world_.hosts()) host->end_all();
  }

  // Server 1 leads.
  void start() {
    for (const auto& [number, host] : hosts_) {
      if (host->running()) host->crash();
      host->start([this, id = number] {
        ServerSetup setup = setup_;
        setup.id = id;
        setup.api = api(id);
        setup.options.priority = id == 1 ? 1 : 0;
        return service_.serve(setup);
      });
    }
    world_.run_for(8s);
  }
  net::Address api(ServerId id) { return net::sim::Network::address_of(*hosts_[id], 8000); }
  Workshop& machine(ServerId id) { return static_cast<Workshop&>(servers_[id]->machine()); }
  bool has_logged(std::string_view text) const { return logged_.find(text) != logged_.npos; }

  void run_client(const std::function<Task<>(net::HttpClient&)>& program) {
    client_.start([&]() -> Task<> {
      net::HttpClient http({.timeout = 10min});
      co_await program(http);
    });
    const auto has_ended = [&] {
      most_held_ = std::max(most_held_, numbers_[1]->held_bytes.value());
      return !client_.running();
    };
    EXPECT_TRUE(world_.run_until(has_ended, 20min));
    if (client_.failure() != nullptr) ADD_FAILURE() << describe_exception(client_.failure());
  }

  Task<int> post(net::HttpClient& http, ServerId id, std::string path, std::string body,
                 std::string key = {}) {
    net::HttpClientRequest request("POST", "http://" + api(id).to_string() + path, body);
    if (!key.empty()) request.set_header("Idempotency-Key", key);
    const net::HttpResponse response = co_await http.send(request);
    EXPECT_EQ(response.status() == 503, response.header("Retry-After").has_value());
    co_return response.status();
  }
  int once(ServerId id, const std::string& key, const Work& work) {
    int status = 0;
    run_client([&](net::HttpClient& http) -> Task<> {
      status = co_await post(http, id, "/work", net::print_json(work), key);
    });
    return status;
  }

  // Sends so many requests to `via_` in turn, whether answers come or not.
  template <class Request = Work>
  Times offer(std::size_t count, Duration every, const Request& request, Duration patience = 1s) {
    Times times;
    run_client([&](net::HttpClient& http) -> Task<> {
      const auto one = [&](ServerId id) -> Task<> {
        const TimePoint began = now();
        const auto status =
            co_await try_for(patience, post(http, id, path_, net::print_json(request)));
        times[status.value_or(0)].push_back(now() - began);
      };
      co_await task_group([&](TaskGroup& group) -> Task<> {
        for (std::size_t sent = 0; sent < count; ++sent) {
          group.spawn("request", one, via_[sent % via_.size()]);
          if (every > 0s) co_await sleep_for(every);
        }
      });
    });
    return times;
  }

  // Returns the status, and leaves the rest unread.
  Task<std::string> watch(std::list<net::TcpStream>& streams, std::string headers = {}) {
    streams.push_back(co_await net::TcpStream::connect(api(1)));
    headers = "GET /events HTTP/1.1\r\nHost: a\r\n" + headers + "\r\n";
    co_await streams.back().write(headers);
    std::string head(12, ' ');
    co_await streams.back().read(std::as_writable_bytes(std::span(head)));
    co_return head.substr(9);
  }

  Service<Workshop> service_{"workshop"};
  ServerSetup setup_{.data = "/data", .insecure = true};
  std::vector<ServerId> via_{1, 2, 3};
  std::string path_ = "/work";
  std::string logged_;
  std::uint64_t most_held_ = 0;
  std::map<ServerId, ServiceServer*> servers_;
  std::map<ServerId, std::shared_ptr<const net::Statistics>> numbers_;
  coracle::sim::Simulation world_{1};
  net::sim::Network network_{world_};
  coracle::sim::Host& client_ = world_.add_host("client");
  std::map<ServerId, coracle::sim::Host*> hosts_;
};

constexpr const char* kUpgrade =
    "Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
    "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n";

// ---- Admission (R15) ----

TEST_F(Overload, IsRefusedAtOnceAndTheRestIsAnsweredInTime) {
  start();
  for (const std::vector<ServerId>& servers : {via_, {1}, {2}}) {
    via_ = servers;
    const int before = machine(1).done;
    Times times = offer(1000, 4ms, {.ms = 20});
    EXPECT_GE(times[200].size(), 200U);
    EXPECT_EQ(times[200].size() + times[503].size(), 1000U);
    EXPECT_LT(median_of(times[503]), 25ms);
    EXPECT_EQ(machine(1).done - before, times[200].size()) << "a refusal has no effect";
    EXPECT_LT(median_of(offer(1, 0s, {.ms = 20})[200]), 50ms);
    path_ = "/own";
  }
  EXPECT_TRUE(has_logged("limit_refuses limit=command_wait_max"));
}

TEST_F(Overload, CannotFillTheLogBeforeItsCostIsKnown) {
  start();
  for (int burst = 0; burst < 2; ++burst) {
    const int before = machine(1).done;
    EXPECT_GE(offer(600, 0s, {.ms = 20})[503].size(), 520U);
    world_.run_for(20s);
    EXPECT_LE(machine(1).done - before, 80);
    offer(5, 100ms, {});  // prove little about the next ones
  }
}

TEST_F(Overload, SparesBurstsAndLoadBelowTheCapacity) {
  start();
  EXPECT_EQ(offer(250, 0s, {.ms = 1})[200].size(), 250U);
  EXPECT_EQ(offer(12, 0s, {.ms = 20})[200].size(), 12U);
  EXPECT_EQ(offer(100, 25ms, {.ms = 20})[200].size(), 100U);
  EXPECT_EQ(offer(3, 3s, {.ms = 2000}, 3s)[200].size(), 3U) << "an idle server admits anything";
  EXPECT_EQ(offer(250, 0s, {.ms = 1})[200].size(), 250U) << "cheaper than the commands before";
}

TEST_F(Overload, IsNoHiccupSlowFollowerOrSnapshot) {
  start();
  machine(2).slowness = 100ms;
  world_.at(world_.now() + 100ms, [&] { machine(1).slowness = 300ms; });
  world_.at(world_.now() + 110ms, [&] { machine(1).slowness = 0ms; });
  EXPECT_EQ(offer(200, 5ms, {})[200].size(), 200U);
  machine(1).image_time = 2s;
  via_ = {1};
  path_ = "/snapshot";
  offer(1, 0s, {}, 10ms);
  path_ = "/work";
  Times times = offer(200, 5ms, {.ms = 1}, 5s);
  EXPECT_EQ(times[200].size(), 200U);
  EXPECT_GT(median_of(times[200]), 1s);
  EXPECT_TRUE(has_logged("limit_delays limit=command_wait_max"));
}

TEST_F(Overload, IsRefusedWhileApplyHangs) {
  start();
  offer(1, 0s, {.ms = 60'000});
  EXPECT_LT(median_of(offer(10, 10ms, {})[503]), 25ms);
}

TEST_F(Overload, IsRefusedIfReplicationCannotKeepUp) {
  setup_.options.replication.proposal_bytes_max = 10'000;
  start();
  for (const ServerId id : {2U, 3U})
    network_.link(*hosts_[1], *hosts_[id], {.bytes_per_second = 100'000});
  via_ = {1};
  Times times = offer(500, 10ms, {.padding = std::string(3000, 'x')});
  EXPECT_GE(times[200].size(), 130U);
  EXPECT_GE(times[503].size(), 300U);
}

TEST_F(Overload, HasABoundThatCanBeSet) {
  for (const Duration bound : {0s, 5s}) {
    setup_.options.command_wait_max = bound;
    start();
    EXPECT_EQ(offer(100, 0s, {.ms = 20}, 5s)[200].size(), 100U);
  }
}

TEST_F(Overload, LetsTheTasksOfAServiceWait) {
  const auto work = [](ServiceServer* server) -> Task<> {
    const Work slow{.ms = 20};
    co_await sleep_for(8s);
    co_await server->call(slow);
  };
  service_.on_start([&](ServiceServer& server) {
    for (int i = 0; i < 100; ++i) server.tasks().spawn("work", work, &server);
  });
  start();
  world_.run_for(8s);
  for (const auto& [id, host] : hosts_) ASSERT_TRUE(host->running());
  EXPECT_EQ(machine(1).done, 300);
}

TEST_F(Overload, MakesOurClientsBackOff) {
  start();
  run_client([&](net::HttpClient& http) -> Task<> {
    int attempts = 0;
    ClientOptions options;
    options.on_attempt = [&](const net::HostPort&, bool writes) { attempts += writes ? 1 : 0; };
    const std::vector servers{setup_.members.at(2)};
    ServiceClient client(service_, servers, options);
    const Work work;
    co_await client.call<std::size_t>(work);
    co_await try_for(1s, post(http, 1, "/work", R"({"ms":14000})"));
    try {
      co_await client.call<std::size_t>(work);
      ADD_FAILURE();
    } catch (const TimedOut& error) {  // and not OutcomeUnknown
      EXPECT_PRED_FORMAT2(testing::IsSubstring, "says failed: coracle.overloaded", error.what());
    }
    EXPECT_LT(attempts, 25);
    co_await client.call<std::size_t>(work);
  });
  EXPECT_EQ(machine(1).done, 3);
}

// ---- Idempotency keys (R13) ----

TEST_F(Overload, DropsOldRepliesAndKeepsTheirKeys) {
  setup_.options.idempotency_bytes_max = 100'000;
  start();
  const Work large{.reply = 30'000};
  EXPECT_EQ(once(1, "short", {.reply = 8}), 200);
  for (int key = 0; key < 20; ++key) EXPECT_EQ(once(2, std::to_string(key), large), 200);
  path_ = "/snapshot";
  offer(3, 0s, {});
  start();
  EXPECT_EQ(once(3, "0", large), 410);
  EXPECT_EQ(once(3, "0", {}), 422);
  EXPECT_EQ(once(3, "19", large), 200);
  EXPECT_EQ(once(3, "short", {.reply = 8}), 200);
  EXPECT_EQ(machine(1).done, 21);
  world_.run_for(91s);
  EXPECT_EQ(once(3, "0", large), 200);
  EXPECT_EQ(machine(1).done, 22);
  EXPECT_TRUE(has_logged("idempotency_replies_dropped"));
}

TEST_F(Overload, RefusesNewKeysRatherThanForgetOldOnes) {
  setup_.options.idempotency_bytes_max = 1;
  start();
  EXPECT_EQ(once(1, "old", {}), 200);
  EXPECT_EQ(once(2, "new", {}), 503);
  EXPECT_EQ(once(2, "old", {}), 200);
  EXPECT_EQ(machine(1).done, 1);
  world_.run_for(91s);
  once(2, "new", {});  // its entry tells the time
  EXPECT_EQ(once(2, "new", {}), 200);
}

TEST_F(Overload, BoundsTheKeysWhoseRepliesAreDropped) {
  setup_.options.idempotency_bytes_max = 300;
  start();
  for (int key = 0; key < 20; ++key) once(1, std::to_string(key), {.reply = 100});
  EXPECT_LT(machine(1).done, 10);
}

TEST_F(Overload, DropsNoReplyBeforeVersion4) {
  setup_.options.idempotency_bytes_max = 1000;
  setup_.options.keep_release = 3;
  start();
  EXPECT_EQ(once(1, "old", {.reply = 2000}), 200);
  EXPECT_EQ(once(2, "new", {}), 503);
  EXPECT_EQ(once(2, "old", {.reply = 2000}), 200);
}

TEST_F(Overload, NeverAppliesARepetitionWhoseKeyHasExpired) {
  for (const std::uint64_t version : {3U, 4U}) {
    setup_.options.keep_release = version;
    start();
    const int before = machine(1).done;
    machine(1).slowness = 130s;
    world_.at(world_.now() + 1s, [&] { machine(1).slowness = 0s; });
    EXPECT_EQ(once(2, std::to_string(version), {}), 504);
    EXPECT_EQ(machine(1).done, before + 1);
  }
}

// ---- Memory and connections ----

TEST_F(Overload, LetsLargeQueriesTakeTurns) {
  setup_.memory_budget = 200'000;
  start();
  via_ = {1};
  path_ = "/fetch";
  network_.link(client_, *hosts_[1], {.bytes_per_second = 5'000'000});
  EXPECT_EQ(offer(20, 0s, Fetch{400'000}, 1min)[200].size(), 20U);
  EXPECT_LT(most_held_, 1'500'000U);
  EXPECT_EQ(numbers_[1]->held_bytes.value(), 0U);
}

TEST_F(Overload, HoldsAnEventOnceForAllStreamsOfAKind) {
  start();
  run_client([&](net::HttpClient& http) -> Task<> {
    std::list<net::TcpStream> streams;
    for (int i = 0; i < 20; ++i) co_await watch(streams, i % 2 == 0 ? "" : kUpgrade);
    co_await sleep_for(1s);
    co_await post(http, 1, "/work", R"({"event":1000000})");
    co_await sleep_for(1s);
    EXPECT_EQ(numbers_[1]->held_bytes.value() / 100'000, 20U);
    std::vector<std::byte> buffer(100'000);
    for (net::TcpStream& stream : streams) {
      for (std::size_t got = 0; got < 1'000'000;) got += co_await stream.read(buffer);
    }
    EXPECT_EQ(numbers_[1]->held_bytes.value(), 0U);
  });
}

TEST_F(Overload, EndsStreamsThatHoldMemoryAndDoNotRead) {
  setup_.memory_budget = 200'000;
  start();
  run_client([&](net::HttpClient& http) -> Task<> {
    std::list<net::TcpStream> streams;
    for (int i = 0; i < 8; ++i) {
      co_await watch(streams, i % 2 == 0 ? "" : kUpgrade);
      co_await sleep_for(100ms);
      co_await post(http, 1, "/work", R"({"event":900000})");
    }
    co_await sleep_for(20s);
  });
  EXPECT_LT(most_held_, 4'000'000U);
  EXPECT_TRUE(has_logged("it does not read its response"));
}

TEST_F(Overload, Spares5000IdleWatchers) {
  service_.configure_api([](net::HttpServerOptions& api) { api.held_bytes_max = 100'000; });
  start();
  run_client([&](net::HttpClient& http) -> Task<> {
    co_await post(http, 1, "/fetch", R"({"bytes":1000000})");
    std::vector<std::list<net::TcpStream>> streams(5000);
    std::vector<Task<std::string>> watchers;
    for (auto& each : streams) watchers.push_back(watch(each));
    const std::vector<std::string> statuses = co_await when_all(std::move(watchers));
    EXPECT_EQ(std::ranges::count(statuses, "200"), 5000);
    EXPECT_EQ(numbers_[1]->held_bytes.value(), 0U);
  });
  EXPECT_FALSE(has_logged("limit_"));
}

TEST_F(Overload, RefusesStreamsBeforeProbes) {
  setup_.connections_max = 16;
  start();
  run_client([&](net::HttpClient& http) -> Task<> {
    std::list<net::TcpStream> streams;
    for (int i = 0; i < 30; ++i) {
      const std::string status = co_await watch(streams, i % 2 == 0 ? "" : kUpgrade);
      EXPECT_EQ(status, i >= 14 ? "503" : i % 2 == 0 ? "200" : "101");
    }
    const std::string url = "http://" + api(1).to_string();
    net::HttpResponse response = co_await http.get(url + "/healthz");
    EXPECT_EQ(response.header("Connection"), "close");
    net::HttpClientRequest events("GET", url + "/events");
    response = co_await http.send(events);
    EXPECT_EQ(response.header("Retry-After"), "1");
    response = co_await http.send(events.set_header("Accept", "text/event-stream"));
    EXPECT_EQ(response.body(), "event: unavailable\ndata: {}\n\n") << "a browser tries again";
    streams.pop_front();
    co_await sleep_for(3s);
    const std::string status = co_await watch(streams);
    EXPECT_EQ(status, "200");
  });
}

// ---- A full disk ----

TEST_F(Overload, StreamsABackupFromAFullDisk) {
  start();
  offer(3, 0s, {});
  hosts_[1]->disk().set_capacity(0);
  run_client([&](net::HttpClient&) -> Task<> {
    network_.link(client_, *hosts_[1], {.bytes_per_second = 1'000'000});
    const auto cut = co_await try_for(1s, download_backup(setup_.members.at(1), "/cut", 10s));
    EXPECT_FALSE(cut);
    const BackupInfo backup = co_await download_backup(setup_.members.at(1), "/backup", 10s);
    SnapshotFileReader file = co_await SnapshotFileReader::open("/backup");
    EXPECT_EQ(file.bytes(), backup.bytes);
    SnapshotReader in(file);
    Workshop restored;
    Applier applier(restored);
    co_await applier.restore(in);
    EXPECT_EQ(restored.done, 3);
  });
  EXPECT_TRUE(NodeInternals::of(servers_[1]->node()).snapshots()->kept().empty());
}

TEST_F(Overload, GivesUpABackupRatherThanLetTheLogGrow) {
  setup_.options.snapshot_log_bytes = 10'000;
  start();
  run_client([&](net::HttpClient& http) -> Task<> {
    net::RpcClient stalled = co_await net::RpcClient::connect(setup_.members.at(1));
    co_await try_for(1s, stalled.call_reserved<BackupInfo>("take_backup", true));
    const Work large{.padding = std::string(30'000, 'x')};
    co_await post(http, 1, "/work", net::print_json(large));
    co_await sleep_for(1s);
    EXPECT_FALSE(NodeInternals::of(servers_[1]->node()).snapshots()->kept().empty());
  });
}

// ---- The program ----

TEST_F(Overload, LeavesItsFlagsToAServiceThatHasThem) {
  bool own = false;
  service_.add_flags([&](Flags& serve) { serve.add("--memory-budget", own, "Its own"); });
  std::array<std::string, 3> words{"workshop", "serve", "--help"};
  std::array argv{words[0].data(), words[1].data(), words[2].data()};
  testing::internal::CaptureStdout();
  EXPECT_EQ(service_.main_without_simulator(3, argv.data()), 0);
  EXPECT_PRED_FORMAT2(testing::IsSubstring, "Its own", testing::internal::GetCapturedStdout());
}

struct Shelf {
  std::vector<std::string> items{10'000, std::string(100, 'x')};
  const std::vector<std::string>& query(Fetch) const { return items; }
  std::size_t query(const Work&) const { return items.size(); }
};
CORACLE_FIELDS(Shelf, items)

// Virtual time passes only while a worker thread packs.
TEST_F(Overload, PacksLargeRepliesOfAStructOffTheLoop) {
  Service<Shelf> shelf("shelf");
  shelf.query<Fetch>("large");
  shelf.query<Work>("small");
  const service_detail::Definition& service = shelf.definition();
  client_.start([&]() -> Task<> {
    const auto machine = service.make_machine("");
    const Fetch large;
    const Work small;
    const TimePoint began = now();
    SharedBytes reply = co_await service.answer(*service.find("small"), *machine, &small, Caller());
    EXPECT_EQ(unpack<int>(reply), 10'000);
    EXPECT_EQ(now(), began);
    reply = co_await service.answer(*service.find("large"), *machine, &large, Caller());
    EXPECT_TRUE(unpack<std::vector<std::string>>(reply) == Shelf().items);
    EXPECT_GT(now(), began);
  });
  world_.run();
  EXPECT_EQ(client_.failure(), nullptr);
}

}  // namespace
}  // namespace coracle::raft::overload_test
