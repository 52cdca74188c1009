// The simulator runs a service's whole server: options, routes, permissions, tasks and events.
#include <gtest/gtest.h>

#include <coracle/net/tcp.h>
#include <coracle/raft/disk_options.h>
#include <coracle/raft/service/sim/simulated_program.h>
#include <coracle/raft/service/sim/simulated_service.h>
#include <coracle/raft/service_server.h>
#include <coracle/raft/sim/script/scenario.h>
#include <coracle/runtime/sleep.h>

#include "tests/raft/service/verdicts.h"

namespace coracle::raft {
namespace {

using namespace std::chrono_literals;
using service_detail::SimulatedService;

struct Post {
  std::string text;
};
CORACLE_FIELDS(Post, text)
struct Sent {
  std::uint64_t count = 0;
};
CORACLE_FIELDS(Sent, count)
struct Unsent {};
CORACLE_FIELDS(Unsent)

struct Mail {
  std::uint64_t posted = 0;
  std::uint64_t sent = 0;
  std::set<std::uint64_t> behaviours;

  std::uint64_t apply(const Post& post, Step& step) {
    behaviours.insert(step.behaviour);
    step.publish("size", post.text.size());
    step.publish("number", ++posted);
    return posted;
  }
  void apply(Sent done, Step& /*step*/) { sent = done.count; }
  std::uint64_t query(Unsent) const {
    if (sent == posted || posted % 7 == 0) throw Refused("none", "not now", 404);
    return sent + 1;
  }
};
CORACLE_FIELDS(Mail, posted, sent, behaviours)

Service<Mail> mail_with(const std::string& text = "hello") {
  Service<Mail> mail("mail");
  mail.command<Post>("post");
  mail.command<Sent>("sent");
  mail.query<Unsent>("unsent");
  mail.events<std::uint64_t>();
  mail.simulate_on_start();
  mail.random_request([text](const Mail&, Random& random) -> ServiceRequest {
    if (random.chance(0.3)) return Unsent();
    return Post{text};
  });
  return mail;
}

const SimulationOptions kFewSeeds{.seeds = 3, .time = 10s};
const SimulationOptions kCalmSeed{.seed = 3, .time = 5s, .faults = "none"};

std::string play(const Program& service, std::string_view script) {
  SimulatedService simulated(service.definition());
  return play_here(1, script, simulated);
}

TEST(WholeServer, PassesWithEqualCommandsAndRefusedQueries) {
  EXPECT_EQ(mail_with().simulate({.seeds = 6, .time = 10s}), "");
}

TEST(WholeServer, GetsTextsThatJsonCannotCarryByRpc) {
  EXPECT_EQ(mail_with("\xff").simulate(kCalmSeed), "");
}

// ---- Options ----

TEST(WholeServer, HasTheLimitsOfTheService) {
  Service<Mail> mail = mail_with(std::string(1'100'000, 'x'));
  const char* const script = "cluster 1\nclients 2 rate=4\nrun 3s\n";
  EXPECT_TRUE(says(play(mail, script), "post has failed: .*1048576.*command_bytes_max"));
  mail.configure([](Options& options) { options.replication.command_bytes_max = 2 << 20; });
  EXPECT_EQ(play(mail, script), "");
  mail.invariant("little mail", [](const Mail& state) { return state.posted < 2; });
  EXPECT_TRUE(says(play(mail, script), "\"little mail\" is broken"));
}

TEST(WholeServer, MayHaveOtherOptionsThanScriptsAssume) {
  const std::vector<std::function<void(Options&)>> changes = {
      [](Options& options) { options.timing = {1s, 5s, 10s}; },
      [](Options& options) { options.timing.timeout_max = 200ms; },
      [](Options& options) { options = Options::plain(); },
      [](Options& options) { options.passes_on = false; }};
  for (const auto& change : changes) {
    Service<Mail> mail = mail_with();
    mail.configure(change);
    mail.configure_log([](DiskLogOptions& log) { log.quick_start = true; });
    EXPECT_EQ(mail.simulate(kFewSeeds), "") << &change - changes.data();
  }
}

TEST(WholeServer, NeedsValidOptions) {
  Service<Mail> mail = mail_with();
  mail.configure([](Options& options) { options.timing.heartbeat = 1h; });
  EXPECT_TRUE(finds(mail, "after configure.*the heartbeat interval"));
}

TEST(WholeServer, SendsItsOwnSnapshots) {
  Service<Mail> mail = mail_with();
  mail.configure([](Options& options) { options.snapshot_log_bytes = 1 << 30; });
  EXPECT_EQ(play(mail,
                 "cluster 3 snapshot_bytes=500\nclients 4\nrun 1s\ncrash 3\nrun 10s\nstart 3\n"
                 "run until event installed_snapshot on 3 within 5s\nrun 2s\n"),
            "");
}

TEST(WholeServer, IsUpgradedFromItsPreviousVersion) {
  Service<Mail> mail = mail_with();
  mail.version(5);
  std::set<std::uint64_t> seen;
  mail.invariant("", [&](const Mail& state) { return !(seen = state.behaviours).empty(); });
  EXPECT_EQ(mail.simulate(kCalmSeed), "");
  EXPECT_EQ(seen, std::set<std::uint64_t>({5}));
  EXPECT_EQ(play(mail,
                 "cluster 3 release=2\nclients 2\nrun 2s\nprogram all behaviour=2\ncrash all\n"
                 "start all\nrun until on 1: behaviour=2 within 10s\nrun 2s\n"),
            "");
  EXPECT_EQ(seen, std::set<std::uint64_t>({4, 5}));
}

TEST(WholeServer, LeavesScriptsWithoutClientsToTheStore) {
  Service<Mail> mail = mail_with();
  mail.invariant("no mail", [](const Mail& state) { return state.posted == 0; });
  const std::string rest = "\nelect 1\npropose 1 x=1\nrun 1s\nexpect map on 2: x=";
  EXPECT_EQ(play(mail, "cluster 3" + rest + "1"), "");
  EXPECT_TRUE(says(play(mail, "cluster 3" + rest + "2"), "expected map"));
  EXPECT_TRUE(says(play(mail, "cluster 3 service" + rest + "1"), "\"no mail\" is broken"));
}

// ---- Routes ----

using MailRoute = std::function<Task<std::string>(ServerOf<Mail>& server)>;

Service<Mail> mail_with_route(const MailRoute& route) {
  Service<Mail> mail = mail_with();
  mail.on_start([route](ServerOf<Mail>& server) {
    server.api().get("/report", [&server, route](net::HttpRequest&) { return route(server); });
  });
  mail.on_simulation([](ServiceSimulation<Mail>& simulation) {
    simulation.random_http_request(
        [](const Mail&, Random&) { return net::HttpClientRequest("GET", "/report"); },
        [](const auto&, const net::HttpResponse& response) { return response.body() != "wrong"; });
  });
  return mail;
}

TEST(WholeServer, HasRoutesThatMayPassOnRefusalsAndFaults) {
  const auto route = [](ServerOf<Mail>& server) -> Task<std::string> {
    static_assert(std::is_same_v<decltype(server.call(Unsent())), Task<std::uint64_t>>);
    static_assert(!service_detail::may_be_reply<int, Mail, Unsent>());
    const Post post{"hello"};
    co_await server.call(post);
    co_return std::to_string(co_await server.call(Unsent()));
  };
  EXPECT_EQ(mail_with_route(route).simulate(kFewSeeds), "");
}

TEST(WholeServer, HasRoutesThatMustNotThrowOrAnswerWrongly) {
  const auto throws = [](ServiceServer&) -> Task<std::string> {
    throw std::out_of_range("no day");
  };
  EXPECT_TRUE(
      finds(mail_with_route(throws), "a route of server . has thrown.*GET /report.*no day"));
  const auto errs = [](ServiceServer&) -> Task<std::string> { co_return "wrong"; };
  EXPECT_TRUE(finds(mail_with_route(errs), "GET /report.* unexpected response: 200 \"wrong\""));
}

TEST(WholeServer, SurvivesCallsWithWrongTypes) {
  const auto wrong_reply = [](ServiceServer& server) -> Task<std::string> {
    return server.call<std::string>(Unsent());
  };
  EXPECT_TRUE(finds(mail_with_route(wrong_reply), "unsent must name the type of its reply"));
  const auto wrong_request = [](ServiceServer& server) -> Task<std::string> {
    const Mail state;
    return server.call<std::string>(state);
  };
  EXPECT_TRUE(finds(mail_with_route(wrong_request), "must have added Mail"));
}

TEST(WholeServer, HasMiddlewareThatMayRefuseAndChangeResponses) {
  Service<Mail> mail = mail_with();
  std::set<std::string> tokens;
  mail.on_start([&](ServiceServer& server) {
    server.api().on_request([&](net::HttpRequest& request) -> std::optional<net::HttpResponse> {
      tokens.emplace(request.header("Token").value_or("none"));
      return rng().chance(0.3) ? std::optional(net::HttpResponse(429)) : std::nullopt;
    });
    server.api().on_response([](const net::HttpRequest&, net::HttpResponse& response) {
      if (!response.body().empty()) response.body() = "[" + response.body() + "]";
    });
  });
  mail.on_simulation([](auto& simulation) { simulation.set_header("Token", "secret"); });
  EXPECT_EQ(mail.simulate(kFewSeeds), "");
  EXPECT_EQ(tokens, std::set<std::string>{"secret"});
}

TEST(WholeServer, AsksForPermissions) {
  Service<Mail> mail = mail_with();
  std::set<std::string> asked;
  mail.authorize([&](std::string_view client, std::string_view method) {
    asked.insert(std::string(client).append(" ").append(method));
    return rng().chance(0.8) && method != "unsent";
  });
  mail.on_simulation([](auto& simulation) { simulation.call_as("CN=ann"); });
  EXPECT_EQ(mail.simulate(kFewSeeds), "");
  EXPECT_EQ(asked, std::set<std::string>({"CN=ann events", "CN=ann post", "CN=ann unsent"}));
}

TEST(WholeServer, GetsNoForbiddenCommandsFromAScript) {
  Service<Mail> mail = mail_with();
  mail.authorize([](std::string_view, std::string_view method) { return method != "post"; });
  mail.on_simulation([](auto& simulation) { simulation.call_as("CN=ann"); });
  mail.invariant("no mail", [](const Mail& state) { return state.posted == 0; });
  EXPECT_EQ(play(mail, "cluster 3\nclients 2\nelect 1\npropose 1 x=1 times=5\nrun 2s\n"), "");
}

// ---- Tasks ----

TEST(WholeServer, MayNeverStopWriting) {
  Service<Mail> mail = mail_with();
  mail.on_start([](ServiceServer& server) {
    server.tasks().spawn("writer", [&] {
      return server.node().while_leading([&](Leadership leadership) -> Task<> {
        for (const Post post;;) co_await server.call(post, leadership);
      });
    });
  });
  EXPECT_EQ(play(mail,
                 "cluster 3 service\nwatch\nrun 1s\nrun until applied equal within 1s\n"
                 "run until watched within 1s\nclients finish\n"),
            "");
}

TEST(WholeServer, CallsOnStartOnlyIfItMay) {
  Service<Mail> mail("mail");
  mail.query<Unsent>("unsent");
  mail.random_request([](const Mail&, Random&) { return Unsent(); });
  mail.on_start([](ServiceServer&) { throw std::runtime_error("no such file"); });
  EXPECT_EQ(mail.simulate(kFewSeeds), "");
  mail.simulate_on_start();
  EXPECT_TRUE(finds(mail, "on_start.* has ended server .*no such file"));
}

enum class Courier : std::uint8_t { careful, marks_first, gives_up, reads_as_leader };

Task<> send_mail(ServiceServer& server, Leadership leadership, Courier courier) {
  net::HttpClient client({.timeout = 1s});
  if (courier == Courier::reads_as_leader) co_await server.call(Unsent(), leadership);
  for (const Mail& mail = Service<Mail>::state_in(server.machine());; co_await sleep_for(20ms)) {
    if (mail.sent == mail.posted) continue;
    const Sent sent{mail.sent + 1};
    try {
      if (courier == Courier::marks_first) co_await server.call(sent, leadership);
      co_await client.get("http://office/" + std::to_string(sent.count));
      co_await server.call(sent, leadership);
    } catch (const Error&) {
      if (courier == Courier::gives_up) throw;
    }
  }
}

Task<> receive_mail(std::set<std::string>& received) {
  net::HttpServer server;
  server.get("/{number}", [&](net::HttpRequest& request) {
    return *received.insert(request.parameter("number")).first;
  });
  net::TcpListener listener = net::TcpListener::listen(net::Address::from("0.0.0.0:80"));
  co_await server.serve(listener);
}

Service<Mail> mail_by(Courier courier) {
  Service<Mail> mail = mail_with();
  mail.on_start([courier](ServiceServer& server) {
    server.tasks().spawn("courier", [&server, courier] {
      return server.node().while_leading(
          [&server, courier](Leadership leading) { return send_mail(server, leading, courier); });
    });
  });
  mail.on_simulation([](ServiceSimulation<Mail>& simulation) {
    const auto received = std::make_shared<std::set<std::string>>();
    simulation.add_host("office", [received] { return receive_mail(*received); });
    simulation.check_at_end(
        "all mail arrives",
        [received](const Mail& state) { return received->size() == state.posted; }, 30s);
  });
  return mail;
}

TEST(WholeServer, ShowsWhetherAnOutboxDelivers) {
  EXPECT_EQ(mail_by(Courier::careful).simulate(kFewSeeds), "");
  EXPECT_EQ(mail_by(Courier::marks_first).simulate(kCalmSeed), "");
  EXPECT_TRUE(finds(mail_by(Courier::marks_first), "\"all mail arrives\" still fails 30s after"));
}

TEST(WholeServer, MustNotBeEndedByATask) {
  EXPECT_TRUE(finds(mail_by(Courier::gives_up), "a task of it has ended server"));
  EXPECT_TRUE(finds(mail_by(Courier::reads_as_leader), "unsent is a query: call it without"));
}

TEST(WholeServer, HasHostsThatAreClientsAndMayObject) {
  Service<Mail> mail = mail_with();
  mail.on_simulation([&mail](ServiceSimulation<Mail>& simulation) {
    simulation.add_host("clients", [&mail, servers = simulation.servers()]() -> Task<> {
      ServiceClient client(mail, servers);
      const Post post{"hello"};
      const std::uint64_t number = co_await client.call(post);
      throw std::runtime_error("got " + std::to_string(number));
    });
  });
  EXPECT_TRUE(says(mail.simulate(kCalmSeed), "the host clients has thrown \"got [1-9]"));
}

TEST(WholeServer, RunsAlikeForTheSameSeed) {
  const Service<Mail> mail = mail_by(Courier::careful);
  const auto hash_of = [&](std::uint64_t seed) {
    const sim::RandomSetup setup{
        .seed = seed, .time = 10s, .kinds = *sim::parse_fault_kinds("all")};
    SimulatedService simulated(mail.definition());
    sim::ScenarioRun run(nullptr, &simulated);
    EXPECT_EQ(sim::Scenario("", script_for(mail.definition(), setup).text()).run(run).failure, "");
    return run.cluster().world().trace_hash();
  };
  const std::uint64_t first = hash_of(4);
  EXPECT_NE(hash_of(5), first);
  EXPECT_EQ(hash_of(4), first);
}

// ---- Events ----

struct Crier {
  void apply(Sent, Step& step) {
    for (const char letter : {'a', 'b', 'c'}) step.publish("", std::string(150'000, letter));
  }
};
CORACLE_FIELDS(Crier)

TEST(WholeServer, MayPublishMoreThanABatchOfAWatchHolds) {
  Service<Crier> crier("crier");
  crier.command<Sent>("cry");
  crier.events<std::string>();
  crier.random_request([](const Crier&, Random&) { return Sent(); });
  EXPECT_EQ(
      play(crier, "cluster 1\nwatch\nclients 2 rate=2\nrun 2s\nrun until watched within 1s\n"), "");
}

TEST(WholeServer, ShowsEventsToInvariants) {
  Service<Mail> mail = mail_with();
  mail.invariant("announced", [](const Mail& before, const Mail&, const TimersAndEvents& effects) {
    using Events = std::vector<std::pair<std::string, std::uint64_t>>;
    return effects.events<std::uint64_t>() == Events{{"size", 5}, {"number", before.posted + 1}};
  });
  EXPECT_EQ(mail.simulate(kCalmSeed), "");
  mail.invariant("typed", [](const Mail&, const TimersAndEvents& effects) {
    return effects.events<Post>().empty();
  });
  EXPECT_TRUE(says(mail.simulate(kCalmSeed), "\"typed\", which has thrown .*the same type"));
}

// Only a bug of Coracle could cause these streams.
TEST(WholeServer, MustStreamEachEventOnce) {
  const Service<Mail> mail = mail_with();
  const auto& service = mail.definition();
  const auto verdict = [&](const std::vector<std::pair<LogIndex, int>>& stream) {
    service_detail::ServiceHistory history(service);
    const Post post;
    const SharedBytes data = service.command_for(*service.find("post"), &post, {});
    for (Mail state; state.posted < 3;) {
      CommandEffects effects;
      Step step(mail, {.index = state.posted + 1, .data = data, .effects = &effects});
      history.applied(step, pack(state.apply(post, step)), 0);
    }
    service_detail::EventFollower follower(*service.event, history, "n");
    for (const auto& [index, value] : stream) {
      follower.take("id: " + WatchPosition{.cluster = 1, .index = index}.to_string() +
                    (value == 0
                         ? "\nevent: position"
                         : "\ndata: {\"key\":\"number\",\"value\":" + std::to_string(value) + "}"));
    }
    return history.verdict();
  };
  EXPECT_EQ(verdict({{0, 0}, {1, 1}, {1, 0}, {2, 2}, {3, 3}, {9, 0}}), "");
  EXPECT_TRUE(says(verdict({{1, 1}, {1, 1}}), "repeats the event \"number\" of entry 1"));
  EXPECT_TRUE(says(verdict({{1, 1}, {3, 3}}), "lacks the event \"number\" of entry 2"));
  EXPECT_TRUE(says(verdict({{1, 1}, {2, 0}}), "lacks the event"));
  EXPECT_TRUE(says(verdict({{1, 2}}), "was not published"));
}

}  // namespace
}  // namespace coracle::raft
