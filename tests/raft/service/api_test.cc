// The servers of a service, and their clients, on virtual time.
#include <gtest/gtest.h>

#include <cerrno>
#include <csignal>

#include <coracle/net/http_client.h>
#include <coracle/net/http_files.h>
#include <coracle/net/sim/network.h>
#include <coracle/raft/disk_options.h>
#include <coracle/raft/service_server.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/timeout.h>

namespace coracle::raft {
namespace {

using namespace std::chrono_literals;

struct Note {
  std::string key;
  std::string text{};
};
CORACLE_FIELDS(Note, key, text)
struct Count {
  std::string key{};
  bool twice = false;
  std::optional<std::chrono::sys_seconds> plus{};
};
CORACLE_FIELDS(Count, key, twice, plus)
struct Forget {
  std::string key;
};
CORACLE_FIELDS(Forget, key)
struct Clear {};
CORACLE_FIELDS(Clear)
struct Age {
  std::chrono::milliseconds of{};
};
CORACLE_FIELDS(Age, of)

struct Notes {
  std::map<std::string, std::string> texts;

  std::size_t apply(const Note& note, Step& step) {
    if (note.key == "no") throw Refused("not_leader", "a code that clients know", 418);
    if (note.key == "large") throw Refused("large", std::string(std::size_t{32} << 20, 'x'));
    if (note.key == "bug") throw std::out_of_range("a bug");
    step.publish(note.key, note);
    if (note.key == "brief") step.set_timer(note.key, 5s, Forget{note.key});
    return texts[note.key].append(note.text).size();
  }
  void apply(const Forget& forget, Step&) { texts.erase(forget.key); }
  void apply(Clear, Step&) { texts.clear(); }
  static std::chrono::milliseconds query(const Age& age) { return age.of; }
  std::size_t query(const Count& count) const {
    const auto seconds = count.plus.value_or(std::chrono::sys_seconds()).time_since_epoch().count();
    return texts.at(count.key).size() * (count.twice ? 2 : 1) + static_cast<std::size_t>(seconds);
  }
};
CORACLE_FIELDS(Notes, texts)

Service<Notes> notes_service(std::uint64_t version) {
  Service<Notes> notes("notes");
  notes.version(version);
  notes.command<Note>("note").refuses("not_leader", "the key is `no`", 418);
  notes.timer<Forget>("forget");
  notes.query<Count>("tasks");  // every server has a method with this name
  if (version > 1) notes.command<Clear>("clear").since(2);
  if (version > 1) notes.query<Age>("age");
  if (version > 1) notes.run_on_thread();
  notes.events<Note>();
  notes.keep_idempotency_keys(1min);
  notes.configure([](Options& options) { options.snapshot_log_bytes = 2000; });
  return notes;
}

class ServiceApi : public testing::Test {
 protected:
  ServiceApi() {
    for (ServerId id = 1; id <= 3; ++id) {
      hosts_[id] = &world_.add_host("s" + std::to_string(id));
      hosts_[id]->options().log_sink = [this](std::string_view line) { logged_ += line; };
      servers_.emplace_back(net::sim::Network::address_of(*hosts_[id], 7000));
      members_.emplace(id, servers_.back());
    }
    for (ServerId id = 1; id <= 3; ++id) start(id, first_);
  }
  ~ServiceApi() override {
    for (const auto& host : world_.hosts()) host->end_all();
  }

  void start(ServerId id, const Program& program) {
    if (hosts_[id]->running()) hosts_[id]->crash();
    hosts_[id]->start([this, id, &program] {
      const ServerSetup setup{
          .id = id, .members = members_, .api = api(id), .data = "/data", .insecure = true};
      return program.serve(setup);
    });
    world_.run_for(2s);
  }
  net::Address api(ServerId id) { return net::sim::Network::address_of(*hosts_[id], 8000); }

  void run_client(const std::function<Task<>()>& client) {
    client_.start(client);
    EXPECT_TRUE(world_.run_until([&] { return !client_.running(); }, 5min));
    if (client_.failure() != nullptr) ADD_FAILURE() << describe_exception(client_.failure());
  }

  // Returns the status and the body, or what has come of it within two seconds.
  std::string ask(ServerId id, const std::string& line, const std::string& body = {},
                  const std::string& header = "X: y") {
    const std::string request = fmt::format("{} HTTP/{}\r\n{}\r\nContent-Length: {}\r\n\r\n{}",
                                            line, version_, header, body.size(), body);
    raw_.clear();
    const auto exchange = [&]() -> Task<> {
      net::TcpStream stream = co_await net::TcpStream::connect(api(id));
      co_await stream.write(request);
      std::array<char, 4096> buffer{};
      while (const std::size_t bytes =
                 co_await stream.read(std::as_writable_bytes(std::span(buffer))))
        raw_.append(buffer.data(), bytes);
    };
    run_client([&]() -> Task<> { co_await try_for(2s, exchange()); });
    if (raw_.ends_with('\n')) raw_.pop_back();
    return raw_.empty() ? "" : raw_.substr(9, 4) + raw_.substr(raw_.find("\r\n\r\n") + 4);
  }
  std::string word_after(const std::string& text) {
    const std::size_t begin = raw_.find(text) + text.size();
    return raw_.substr(begin, raw_.find_first_of("\r\n", begin) - begin);
  }

  const Service<Notes> first_ = notes_service(1);
  const Service<Notes> second_ = notes_service(2);
  const std::string note_ = R"({"key":"a","text":"x"})";
  std::string version_ = "1.0";  // of HTTP
  std::string logged_;
  std::string raw_;
  coracle::sim::Simulation world_{1};
  net::sim::Network network_{world_};
  coracle::sim::Host& client_ = world_.add_host("client");
  std::map<ServerId, coracle::sim::Host*> hosts_;
  std::map<ServerId, net::HostPort> members_;
  std::vector<net::HostPort> servers_;
};

#define EXPECT_HAS(text, part) EXPECT_PRED_FORMAT2(testing::IsSubstring, part, text)

TEST_F(ServiceApi, HasATypedClient) {
  run_client([&]() -> Task<> {
    ServiceClient client(first_, servers_);
    Note note{"brief", "abc"};
    const Count count{"brief"};
    co_await client.call(note);
    WatchPosition position;
    const std::size_t size = co_await client.call(count, &position);
    EXPECT_EQ(size, 3);
    note.text = "d";
    co_await client.call(note);
    const WatchBatch batch = co_await client.watch(position);
    EXPECT_EQ(unpack<Note>(batch.events.at(0).data).value().text, "d");
    const EventsOf<Note> typed = co_await client.watch<Note>(position, "brief");
    EXPECT_EQ(typed.events.at(0).value.text, "d");
    EXPECT_EQ(typed.events.at(0).position, batch.events.at(0).position);
    EXPECT_EQ(typed.position, batch.position);
    EXPECT_THROW(co_await client.watch<Count>(position), std::logic_error);
    co_await sleep_for(6s);
    const std::size_t anew = co_await client.call(note);
    EXPECT_EQ(anew, 1) << "the timer has fired";
    note.key = "no";
    try {
      co_await client.call(note);
      ADD_FAILURE();
    } catch (const Refused& refused) {
      EXPECT_EQ(refused.code(), "not_leader");
    }
  });
}

TEST_F(ServiceApi, AnswersWithFittingStatuses) {
  EXPECT_EQ(ask(1, "POST /note", note_), "200 1");
  EXPECT_EQ(ask(2, "GET /tasks?key=%61&twice=True"), "200 2");
  for (const std::string date : {"00:00:09Z", "01:00:09+01:00", "01:00:09%2B01:00"})
    EXPECT_EQ(ask(2, "GET /tasks?key=a&plus=1970-01-01T" + date), "200 10");
  EXPECT_EQ(ask(3, "POST /tasks", R"({"key":"a"})"), "200 1");
  EXPECT_HAS(ask(1, "GET /tasks?twice=maybe"),
             R"(400 {"error":"bad_request","message":"field \"twice\")");
  EXPECT_HAS(ask(1, "GET /tasks?kye=a"), "unknown field");
  EXPECT_HAS(ask(1, "GET /tasks", "{}"), "400 ");
  EXPECT_HAS(ask(1, "POST /note?key=a"), "400 ");
  EXPECT_HAS(ask(1, "GET /note"), R"(405 {"error":"method_not_allowed")");
  EXPECT_HAS(ask(1, "POST /forget"), "404 ");
  EXPECT_HAS(ask(1, "POST /note", R"({"key":"no"})"), R"(418 {"error":"not_leader")");
  EXPECT_HAS(ask(1, "POST /note", R"({"text":")" + std::string(1 << 20, 'x') + "\"}"), "413 ");
  hosts_[2]->crash();
  hosts_[3]->crash();
  world_.run_for(2s);
  EXPECT_HAS(ask(1, "POST /note", note_), R"(503 {"error":"no_leader")");
  EXPECT_HAS(raw_, "Retry-After: 1");
  EXPECT_HAS(ask(1, "GET /events"), "200 event: unavailable");
}

TEST_F(ServiceApi, SaysWhatHasBecomeOfACommandAndWhetherThatIsFinal) {
  Service<Notes> strict = notes_service(2);
  strict.permit<Note>([](const Caller&, const Note& note) {
    if (note.key == "rule") throw Refused("not_leader", "as apply() refuses", 418);
    return true;
  });
  strict.on_start([](ServiceServer& server) {
    server.api().on_exception<Refused>([](const net::HttpRequest&, const Refused& refused) {
      return net::HttpResponse(refused.status());
    });
    server.api().post("/own", [](net::HttpRequest&) { return net::HttpResponse(503); });
  });
  start(1, strict);
  const auto outcome = [&](const std::string& line, const std::string& body,
                           const std::string& header = "X: y") {
    const std::string status = ask(1, line, body, header).substr(0, 4);
    return status + (raw_.find("Outcome: ") != raw_.npos ? word_after("Outcome: ") : "none");
  };
  const std::string key = "Idempotency-Key: k";
  EXPECT_EQ(outcome("POST /note", note_, key), "200 applied;final");
  EXPECT_EQ(outcome("POST /note", R"({"key":"b"})", key), "422 not-applied;final");
  EXPECT_EQ(outcome("POST /note", note_, key + "\r\nIdempotency-Key-Age: 29s"),
            "200 applied;final");
  EXPECT_EQ(outcome("POST /note", note_, key + "\r\nIdempotency-Key-Age: 30s"),
            "410 unknown;final");
  EXPECT_EQ(outcome("POST /note", R"({"key":"no"})"), "418 not-applied;final");
  EXPECT_EQ(outcome("POST /note", R"({"key":"rule"})"), "418 not-applied");
  EXPECT_EQ(outcome("POST /note", R"({"key":"bug"})"), "500 unknown;final");
  EXPECT_EQ(outcome("POST /note", "{"), "400 not-applied");
  EXPECT_EQ(outcome("POST /note", note_, "Read-Only: true"), "400 not-applied");
  EXPECT_EQ(outcome("POST /clear", "", "Idempotency-Key: c"), "501 not-applied");
  EXPECT_EQ(outcome("POST /tasks", R"({"key":"none"})"), "500 not-applied;final");
  EXPECT_EQ(outcome("POST /own", ""), "503 none");
  EXPECT_EQ(ask(1, "POST /tasks", R"({"key":"a"})", "Read-Only: true"), "200 1");

  run_client([&]() -> Task<> {
    Client client(servers_);
    co_await client.transfer_leadership(1);
  });
  hosts_[2]->crash();
  hosts_[3]->crash();
  EXPECT_EQ(outcome("POST /note", note_), "504 unknown");
  EXPECT_EQ(outcome("POST /note", note_), "503 not-applied");
  hosts_[1]->end_all();
}

TEST_F(ServiceApi, SendsHeartbeatsOnlyToStreamsThatAsk) {
  const auto positions = [&](const std::string& header) {
    const std::string stream = ask(1, "GET /events", "", header);
    int count = 0;
    for (auto at = stream.find("position"); at != stream.npos; at = stream.find("position", at + 1))
      ++count;
    return count;
  };
  EXPECT_EQ(positions("X: y"), 1);
  EXPECT_EQ(positions("Watch-Heartbeat: 450ms"), 5);
  EXPECT_LE(positions("Watch-Heartbeat: 0"), 40);
  EXPECT_HAS(ask(1, "GET /events", "", "Watch-Heartbeat: often"), "400 ");
}

TEST_F(ServiceApi, TakesADurationAsText) {
  start(1, second_);
  for (const std::string of : {"90000", "1m30s", "%2290s%22", "1.5+minutes"})
    EXPECT_EQ(ask(1, "GET /age?of=" + of), "200 90000");
  EXPECT_EQ(ask(1, "POST /age", R"({"of":"10s"})"), "200 10000");
  EXPECT_HAS(ask(1, "GET /age?of=1us"), "which has whole milliseconds");
  EXPECT_HAS(ask(1, "POST /age", R"({"of":"soon"})"), "expected a number of milliseconds, or");
}

TEST_F(ServiceApi, AsksTheUpgradedServersForANewMethod) {
  const Age age{5ms};
  const auto call = [&] {
    std::string said;
    run_client([&]() -> Task<> {
      ServiceClient client(second_, ClientSetup{.servers = servers_});
      const TimePoint began = now();
      try {
        said = std::to_string((co_await client.call(age)).count());
      } catch (const net::RpcError& refusal) {
        said = refusal.fault().code;
      }
      EXPECT_LT(now() - began, 2s);
    });
    return said;
  };
  EXPECT_EQ(call(), "unknown_method");
  start(3, second_);
  EXPECT_EQ(call(), "5");
  Service<Notes> leaderless = notes_service(2);
  leaderless.on_start([](ServiceServer& server) {
    server.rpc().on_call([](const net::RpcPeer&, std::string_view method) {
      if (method == "age") throw net::RpcError(kNotLeader, "");
    });
  });
  start(2, leaderless);
  EXPECT_EQ(call(), "5") << "it does not stay with a server that cannot answer";
  start(2, first_);
  hosts_[3]->crash();
  world_.run_for(2s);
  EXPECT_EQ(call(), "unknown_method") << "it does not wait for a server that is down";
}

TEST_F(ServiceApi, SurvivesExceptionsOfCommandsAndQueries) {
  EXPECT_EQ(ask(1, "POST /note", R"({"key":"bug"})"),
            R"(500 {"error":"internal_error","message":"a bug"})");
  EXPECT_HAS(logged_, "event=command_threw command=note");
  EXPECT_HAS(ask(1, "GET /tasks?key=none"), "500 ");
  EXPECT_EQ(ask(1, "POST /note", note_), "200 1");
}

TEST_F(ServiceApi, AppliesACommandOnceForEachKey) {
  const std::string key = "Idempotency-Key: k";
  EXPECT_EQ(ask(1, "POST /note", note_, key), "200 1");
  EXPECT_EQ(ask(2, "POST /note", R"({ "text": "x", "key": "a" })", "idempotency-key: \"k\""),
            "200 1");
  EXPECT_HAS(ask(3, "POST /note", R"({"key":"b"})", key), "422 ");
  EXPECT_HAS(ask(3, "POST /note", note_, "Idempotency-Key:"), "400 ");
  EXPECT_EQ(ask(1, "POST /note", R"({"key":"a","text":")" + std::string(600'000, 'x') + "\"}"),
            "200 600001");
  world_.run_for(45s);
  for (ServerId id = 1; id <= 3; ++id) start(id, first_);  // from snapshots
  EXPECT_EQ(ask(3, "POST /note", note_, key), "200 1");
  world_.run_for(91s);
  EXPECT_EQ(ask(3, "POST /note", note_, key), "200 600002");
}

TEST_F(ServiceApi, ContinuesEventsOnAnotherServer) {
  ask(1, "POST /note", note_);
  ask(1, "GET /tasks?key=a");
  const std::string events = "GET /events?prefix=b&after=" + word_after("Watch-Position: ");
  for (const std::string key : {"b1", "c", "b2"}) ask(1, "POST /note", R"({"key":")" + key + "\"}");
  EXPECT_HAS(ask(1, events), R"(data: {"key":"b1","value":{"key":"b1","text":""}})");
  hosts_[1]->crash();
  ask(2, events, "", "Last-Event-ID: " + word_after("id: "));
  EXPECT_HAS(word_after("data: "), "b2");
  EXPECT_HAS(ask(2, "GET /events"), "200 event: position\nid: ");
  EXPECT_HAS(ask(2, "GET /events?after=1-1-0"), "410 ");
  EXPECT_HAS(ask(2, "GET /events?after=x"), "400 ");
}

TEST_F(ServiceApi, JoinsSmallEventsAndKeepsTheirOrderAroundLargeOnes) {
  ask(1, "POST /note", note_);
  ask(1, "GET /tasks?key=a");
  const std::string after = word_after("Watch-Position: ");
  std::vector<std::string> expected;
  for (int each = 0; each < 40; ++each) {
    const Note note{"key" + std::to_string(each), std::string(each == 20 ? 40'000 : 1, 'x') + "\n"};
    ask(1, "POST /note", net::print_json(note));
    expected.push_back(
        fmt::format("data: {{\"key\":\"{}\",\"value\":{}}}\n\n", note.key, net::print_json(note)));
  }
  const std::string stream = ask(1, "GET /events?after=" + after) + "\n";
  std::size_t at = 0;
  for (const std::string& event : expected)
    ASSERT_NE(at = stream.find(event, at), stream.npos) << stream.substr(0, 300);
  version_ = "1.1";
  EXPECT_HAS(ask(1, "GET /events?after=" + after, "", "Host: localhost"), "\n\n\r\n");
  EXPECT_HAS(raw_, expected[0] + "id: ");  // in the same chunk as the next event
  EXPECT_HAS(raw_, expected[38] + "id: ");
}

TEST_F(ServiceApi, OffersEventsOverAWebSocket) {
  int code = 0;
  const auto watch = [&](ServerId id, const std::string& after) {
    raw_.clear();
    const auto read = [&](net::WebSocket& socket) -> Task<> {
      while (const auto message = co_await socket.receive()) raw_ += message->data();
      code = socket.close_code();
    };
    run_client([&]() -> Task<> {
      net::HttpClient client;
      co_await try_for(1min, client.websocket(fmt::format("ws://{}/events?prefix=a&after={}",
                                                          api(id).to_string(), after),
                                              read));
    });
    return raw_;
  };
  const auto first = net::parse_json<std::map<std::string, std::string>>(watch(1, ""));
  ask(1, "POST /note", note_);
  EXPECT_HAS(watch(2, first.at("id")), R"(","key":"a","value":)" + note_ + "}");
  EXPECT_EQ(code, 0);
  const Note large{"a", std::string(100'000, 'x')};
  for (int each = 0; each < 5; ++each) ask(1, "POST /note", net::print_json(large));
  for (ServerId id = 1; id <= 3; ++id) start(id, first_);
  watch(2, first.at("id"));
  EXPECT_EQ(code, 4410);
  hosts_[1]->crash();
  hosts_[2]->crash();
  watch(3, "");
  EXPECT_EQ(code, 1013);
}

TEST_F(ServiceApi, RefusesANewCommandUntilAllServersKnowIt) {
  ask(1, "POST /note", note_);
  start(1, second_);
  start(2, second_);
  EXPECT_HAS(ask(1, "POST /clear"), R"(501 {"error":"unknown_command")");
  EXPECT_HAS(ask(1, "POST /clear", "", "Idempotency-Key: k"), "501 ");
  for (ServerId id = 1; id <= 3; ++id) EXPECT_EQ(ask(id, "GET /tasks?key=a"), "200 1");
  start(3, second_);
  EXPECT_EQ(ask(1, "POST /clear", "", "Idempotency-Key: k"), "200 null");
  EXPECT_EQ(ask(3, "POST /note", note_), "200 1");
}

TEST_F(ServiceApi, StopsRatherThanSkipACommandThatOthersApply) {
  Service<Notes> careless = notes_service(1);
  careless.command<Clear>("clear");
  start(1, careless);
  ask(1, "POST /clear");
  world_.run_for(5s);
  hosts_[1]->crash();
  ASSERT_NE(hosts_[2]->failure(), nullptr);
  EXPECT_HAS(describe_exception(hosts_[2]->failure()), "added without since()");
}

// Released with 0.3. tests/releases/ records the errors that are easier to cause.
TEST_F(ServiceApi, KeepsItsCodesForTheErrorsOfProposals) {
  int error = 0;
  Service<Notes> failing = notes_service(1);
  failing.on_start([&](ServiceServer& server) {
    server.api().post("/fail", [&](net::HttpRequest&) -> net::HttpResponse {
      throw Error(error, "propose", "");
    });
  });
  start(1, failing);
  for (const auto& [code, answer] : {std::pair(EAGAIN, R"(503 {"error":"try_again")"),
                                     std::pair(EMSGSIZE, R"(500 {"error":"reply_too_large")"),
                                     std::pair(ENOSPC, R"(507 {"error":"disk_full")")}) {
    error = code;
    EXPECT_HAS(ask(1, "POST /fail"), answer);
  }
  hosts_[1]->end_all();
}

TEST_F(ServiceApi, LetsTheLeaderCallInItsTerm) {
  Service<Notes> busy = notes_service(1);
  busy.on_start([](ServiceServer& server) {
    server.tasks().spawn("lead", [&server] {
      return server.node().while_leading([&server](Leadership leadership) -> Task<> {
        const Note note{"led", "x"};
        co_await server.call(note, leadership);
      });
    });
  });
  for (ServerId id = 1; id <= 3; ++id) hosts_[id]->crash();
  for (ServerId id = 1; id <= 3; ++id) start(id, busy);
  EXPECT_EQ(ask(1, "GET /tasks?key=led"), "200 1");
  for (ServerId id = 1; id <= 3; ++id) hosts_[id]->crash();
}

TEST_F(ServiceApi, AnswersRequestsInProgressWhenItStops) {
  for (ServerId id = 1; id <= 3; ++id) {
    run_client([&]() -> Task<> {
      net::TcpStream stream = co_await net::TcpStream::connect(api(id));
      co_await stream.write(
          fmt::format("POST /note HTTP/1.0\r\nContent-Length: {}\r\n\r\n", note_.size()));
      co_await sleep_for(100ms);
      hosts_[id]->signal(SIGTERM);
      co_await sleep_for(1s);
      co_await stream.write(note_);
      raw_.resize(12);
      co_await stream.read(std::as_writable_bytes(std::span(raw_)));
    });
    EXPECT_EQ(raw_, "HTTP/1.1 200");
    world_.run_for(1s);
    EXPECT_FALSE(hosts_[id]->running());
    start(id, first_);
  }
}

TEST_F(ServiceApi, TakesOptionsForItsLog) {
  Service<Notes> quick = notes_service(1);
  quick.configure_log(
      [](DiskLogOptions& log) { log = {.segment_bytes = 1 << 16, .quick_start = true}; });
  quick.configure([](Options& options) { options = Options(); });
  quick.on_start([](ServiceServer& server) {
    server.api().get("/log/{path...}", net::HttpFiles("/data/log"));
  });
  start(1, quick);
  const Note large{"a", std::string(1'000'000, 'x')};
  for (int each = 0; each < 20; ++each) ask(1, "POST /note", net::print_json(large));
  EXPECT_HAS(ask(1, "GET /log/summary"), "200 ");
  hosts_[1]->crash();
}

TEST_F(ServiceApi, DescribesItself) {
  using Object = std::map<std::string, net::Packed>;
  const auto document = net::parse_json<Object>(ask(1, "GET /openapi.json").substr(4));
  std::string paths;
  const auto routes = unpack<Object>(document.at("paths").bytes);
  for (const auto& [path, operations] : routes.value()) paths += path;
  EXPECT_EQ(paths, "/events/note/tasks");
  EXPECT_EQ(net::print_json(document.at("servers")), R"([{"url":"."}])");
  EXPECT_HAS(
      net::print_json(document.at("components")),
      R"("Count":{"type":"object","properties":{"key":{"type":"string"},"plus":)"
      R"({"anyOf":[{"type":"string","format":"date-time","x-unit":"seconds","description":"In whole )");
  EXPECT_HAS(net::print_json(document.at("paths")), "- `not_leader`: the key is `no`");
  const auto schemas =
      unpack<Object>(unpack<Object>(document.at("components").bytes).value().at("schemas").bytes);
  const std::string fields = R"("properties":{"key":{"type":"string"},"text":{"type":"string"}})";
  EXPECT_EQ(net::print_json(schemas.value().at("Note")),
            R"({"type":"object","required":["key","text"],)" + fields + "}");
  EXPECT_EQ(net::print_json(schemas.value().at("NoteInput")),
            R"({"type":"object",)" + fields + R"(,"additionalProperties":false})");
}

// Logs and snapshots outlive every binary.
TEST(ServiceData, KeepsItsFormat) {
  const Service<Notes> notes = notes_service(1);
  CommandEffects effects;
  Step step(notes, {.effects = &effects});
  Notes state;
  state.apply(Note{"brief", "x"}, step);
  EXPECT_EQ(effects.timers.at(0).command, pack(std::tuple("forget", 1, std::tuple("brief"))));
  EXPECT_EQ(effects.events.at(0).data, pack(std::tuple("brief", "x")));
  EXPECT_THROW(step.publish("key", Count()), std::logic_error);
  EXPECT_THROW(step.set_timer("key", 1s, Count()), std::logic_error);
}

TEST(ServiceDeathTest, RefusesNamesThatAreTaken) {
  Service<Notes> notes = notes_service(1);
  EXPECT_DEATH(notes.command<Clear>("events"), "another name");
  EXPECT_DEATH(notes.command<Clear>("note"), "only once");
  EXPECT_DEATH(notes.command<Note>("other"), "a struct of its own");
}

}  // namespace
}  // namespace coracle::raft
