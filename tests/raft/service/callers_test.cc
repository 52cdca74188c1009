// Callers, their permissions and their tokens, on each way into a service.
#include <gtest/gtest.h>

#include <cerrno>

#include <coracle/net/http_client.h>
#include <coracle/net/sim/network.h>
#include <coracle/raft/service/sim/no_encryption.h>
#include <coracle/raft/service_client.h>
#include <coracle/raft/service_server.h>
#include <coracle/raft/service_simulation.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task_local.h>
#include <coracle/runtime/timeout.h>
#include "tests/raft/service/verdicts.h"

namespace coracle::raft::callers {
namespace {

using namespace std::chrono_literals;

// clang-format off
struct Sign { std::string page; }; CORACLE_FIELDS(Sign, page)
struct Peek { std::string page; }; CORACLE_FIELDS(Peek, page)
struct Seal {};                    CORACLE_FIELDS(Seal)
struct Who {};                     CORACLE_FIELDS(Who)
// clang-format on

struct Book {
  std::map<std::string, std::string> pages;

  std::string apply(const Sign& sign, Step& step) {
    if (sign.page == "torn") throw Refused("torn", "by apply()");
    step.publish(sign.page, sign);
    return pages[sign.page] += step.caller.to_string() + ";";
  }
  std::string apply(Seal, Step& step) {
    step.set_timer("seal", 1s, Sign{"open"});
    return apply(Sign{"open"}, step);
  }
  std::string query(const Peek& peek) const {
    return pages.contains(peek.page) ? pages.at(peek.page) : "";
  }
  static std::string query(Who, const Caller& caller) { return caller.to_string(); }
};
CORACLE_FIELDS(Book, pages)

bool may_open(const Caller& caller, std::string_view page) {
  if (page == "bug") throw std::out_of_range("a bug");
  if (page == "closed") throw Refused("closed", "by a rule");
  return page == "open" || page == "torn" || caller.token_owner() == page ||
         caller.subject() == "CN=" + std::string(page);
}

// A token is `secret-NAME`.
Task<std::optional<TokenOwner>> verify(const std::string& token) {
  co_await sleep_for(token == "secret-slow" ? 1h : 1ms);
  if (token == "secret-down") throw Error(ECONNREFUSED, "get", "http://idp/?token=" + token);
  if (token == "secret-bug") throw std::runtime_error(token);
  if (!token.starts_with("secret-")) co_return std::nullopt;
  co_return TokenOwner{token.substr(7), wall_time_now() + (token == "secret-old" ? 0s : 5s)};
}

Service<Book> book_service(bool has_watch_rule = true) {
  Service<Book> book("book");
  book.command<Sign>("sign");
  book.command<Seal>("seal").internal();
  book.query<Peek>("peek");
  book.query<Who>("who");
  book.events<Sign>();
  book.accept_tokens(verify);
  const auto rule = [](const Caller& caller, const auto& request) {
    return may_open(caller, request.page);
  };
  book.permit<Sign>(rule);
  book.permit<Peek>(rule);
  if (has_watch_rule) book.permit_watch(may_open);
  return book;
}

class Callers : public testing::Test {
 protected:
  Callers() {
    for (ServerId id = 1; id <= 3; ++id) {
      hosts_[id] = &world_.add_host("s" + std::to_string(id));
      hosts_[id]->options().log_sink = [this](std::string_view line) { logged_ += line; };
      setup_.members.emplace(id, net::sim::Network::address_of(*hosts_[id], 7000));
    }
    network_.set_certificates([this](const net::Address& peer) -> net::sim::Certificate {
      if (net::sim::Network::address_of(client_, peer.port()) == peer && subject_ != "CN=db")
        return {.subject = subject_};
      return {.subject = "CN=db", .name = "member.coracle"};
    });
  }
  ~Callers() override {
    for (const auto& host : world_.hosts()) host->end_all();
    EXPECT_PRED_FORMAT2(testing::IsNotSubstring, "secret", logged_);
  }

  void start(const Program* other = nullptr) {
    for (ServerId id = 1; id <= 3; ++id) {
      if (hosts_[id]->running()) hosts_[id]->crash();
      hosts_[id]->start([this, id, other] {
        setup_.id = id;
        setup_.api = net::sim::Network::address_of(*hosts_[id], 8000);
        return (other != nullptr ? *other : book_).serve(setup_);
      });
    }
    world_.run_for(3s);
  }
  // Returns its result, or what it has thrown.
  std::string outcome(const std::function<Task<std::string>()>& client) {
    std::string result;
    client_.start([&]() -> Task<> { result = co_await client(); });
    EXPECT_TRUE(world_.run_until([&] { return !client_.running(); }, 1min));
    return client_.failure() == nullptr ? result : describe_exception(client_.failure());
  }
  net::HttpClientRequest request(const std::string& owner, const std::string& line,
                                 const std::string& body = {}) const {
    const std::size_t space = line.find(' ');
    net::HttpClientRequest made(line.substr(0, space),
                                fmt::format("http://s{}:8000{}", server_, line.substr(space + 1)),
                                body);
    if (!owner.empty()) made.set_header("Authorization", "Bearer secret-" + owner);
    for (const auto& [name, value] : headers_) made.set_header(name, value);
    return made;
  }
  std::string ask(const std::string& owner, const std::string& line, const std::string& body = {}) {
    return outcome([&]() -> Task<std::string> {
      net::HttpClient client;
      last_ = co_await client.send(request(owner, line, body));
      co_return fmt::format("{} {}", last_.status(), last_.body());
    });
  }
  // Returns the close code.
  std::string websocket(const std::string& owner, const std::string& path) {
    return outcome([&]() -> Task<std::string> {
      net::HttpClient client;
      int code = 0;
      const auto read = [&](net::WebSocket& socket) -> Task<> {
        for (bool is_open = true; is_open;) is_open = (co_await socket.receive()).has_value();
        code = socket.close_code();
      };
      co_await client.websocket(request(owner, "GET " + path), read);
      co_return std::to_string(code);
    });
  }
  template <class... Argument>
  std::string rpc(const char* method, const Argument&... argument) {
    return outcome([&]() -> Task<std::string> {
      net::RpcClient client = co_await net::RpcClient::connect(setup_.members.at(server_));
      const auto reply = co_await client.call<net::Packed>(method, argument...);
      co_return net::print_json(reply);
    });
  }

  Service<Book> book_ = book_service();
  const Service<Book> without_watch_rule_ = book_service(false);
  const service_detail::NoEncryption tls_;
  ServerSetup setup_{.data = "/data", .encryption = &tls_, .insecure = true};
  const std::string open_ = R"({"page":"open"})";
  std::string subject_;
  std::map<std::string, std::string> headers_;
  ServerId server_ = 1;
  net::HttpResponse last_;
  std::string logged_;
  coracle::sim::Simulation world_{1};
  net::sim::Network network_{world_};
  coracle::sim::Host& client_ = world_.add_host("client");
  std::map<ServerId, coracle::sim::Host*> hosts_;
};

#define EXPECT_HAS(text, part) EXPECT_PRED_FORMAT2(testing::IsSubstring, part, text)

TEST(Caller, OfOneKindNeverEqualsOneOfAnother) {
  for (const char* text : {"", "CN=a", "service", "timer", "unknown", "token:a", "certificate:a"}) {
    const Caller by_token = Caller::parse(Caller::with_token(text).to_string());
    const Caller by_certificate = Caller::parse(Caller::with_certificate(text).to_string());
    EXPECT_EQ(by_token.token_owner(), text);
    EXPECT_EQ(by_certificate.subject(), text);
    EXPECT_FALSE(by_token.subject() || by_certificate.token_owner());
  }
}

TEST_F(Callers, AreTheSameOnEveryServerAndAfterARestart) {
  start();
  subject_ = "CN=bob";
  std::string all;
  for (server_ = 1; server_ <= 3; ++server_) {
    ask("ann", "POST /sign", open_);
    ask("", "POST /sign", open_);
    rpc("sign", Sign{"open"});
    all += "token:ann;CN=bob;CN=bob;";
    EXPECT_HAS(ask("CN=bob", "GET /who"), "\"token:CN=bob\"");
    EXPECT_EQ(rpc("who"), "\"CN=bob\"");
  }
  book_.run_on_thread();
  start();
  for (server_ = 1; server_ <= 3; ++server_) {
    EXPECT_EQ(rpc("peek", Peek{"open"}), '"' + all + '"');
    EXPECT_EQ(rpc("who"), "\"CN=bob\"");
  }
}

TEST_F(Callers, AreNotTakenForTheOneBefore) {
  start();
  for (const char* subject : {"CN=bob", "CN=eve", "CN=bob"}) {
    subject_ = subject;
    EXPECT_EQ(rpc("who"), '"' + subject_ + '"');
  }
}

TEST_F(Callers, CannotBeForgedByFurtherFields) {
  start();
  subject_ = "CN=bob";
  rpc("sign", std::pair<std::string, std::string>("open", "service"));
  ask("", "POST /sign", R"({"page":"open","caller":"service"})");
  EXPECT_PRED_FORMAT2(testing::IsNotSubstring, "service", rpc("peek", Peek{"open"}));
}

TEST_F(Callers, StayUnknownInEntriesFromBeforeClusterVersion4) {
  setup_.options.keep_release = 3;
  start();
  EXPECT_HAS(ask("ann", "POST /sign", open_), "\"unknown;\"");
  EXPECT_HAS(ask("ann", "POST /sign", R"({"page":"bob"})"), "403 ");
  setup_.options.keep_release = 4;
  start();
  EXPECT_HAS(ask("ann", "POST /sign", open_), "\"unknown;token:ann;\"");
}

TEST_F(Callers, AreRefusedOnEachWayAndServer) {
  book_.on_start([&](ServerOf<Book>& server) {
    server.api().get("/metrics", [&](net::HttpRequest&) { return server.metrics().text(); });
    server.api().get("/own", [&](net::HttpRequest&) {
      const Sign sign{"bob"};
      return server.call(sign);
    });
    server.rpc().handle("own_peek", [&] {
      const Peek peek{"bob"};
      return server.call(peek);
    });
    server.rpc().handle("own_watch", [&] { return server.watch({}, "bob"); });
  });
  start();
  subject_ = "CN=ann";
  for (server_ = 1; server_ <= 3; ++server_) {
    for (const std::string owner : {"ann", "", "CN=bob"}) {
      EXPECT_HAS(ask(owner, "POST /sign", R"({"page":"bob"})"), R"(403 {"error":"forbidden")");
      for (const char* line : {"GET /peek?page=bob", "HEAD /peek?page=bob", "GET /own",
                               "POST /seal", "GET /events", "GET /events?prefix=%62ob&prefix=open"})
        EXPECT_HAS(ask(owner, line), "403 ") << line;
      EXPECT_HAS(websocket(owner, "/events?prefix=bob"), "403");
    }
    for (const std::string& said : {rpc("sign", Sign{"bob"}), rpc("peek", Peek{"bob"}), rpc("seal"),
                                    rpc("coracle.watch"), rpc("own_peek"), rpc("own_watch")})
      EXPECT_HAS(said, " forbidden: CN=ann may not");
    EXPECT_HAS(ask("bob", "GET /peek?page=bob"), "200 \"\"");
  }
  server_ = 1;
  EXPECT_HAS(rpc("coracle.watch", WatchPosition(), std::string("ann")), "[]");
  EXPECT_HAS(ask("bob", "GET /own"), "200 token:bob;");
  EXPECT_HAS(ask("bob", "POST /sign", R"({"page":"bug"})"), "500 ");
  EXPECT_HAS(logged_, R"(event=call_denied reason=forbidden caller="token:ann" peer="10.)");
  EXPECT_PRED_FORMAT2(testing::IsNotSubstring, "count=3", logged_);
  EXPECT_HAS(ask("ann", "GET /metrics"), "coracle_service_denied_total{reason=\"forbidden\"} 31\n");
}

TEST_F(Callers, OnlyTheServiceSendsAnInternalCommand) {
  std::string spawned;
  book_.on_start([&](ServerOf<Book>& server) {
    server.tasks().spawn("seal", [&] {
      return server.node().while_leading(
          [&](Leadership leadership) -> Task<> { co_await server.call(Seal(), leadership); });
    });
    server.api().get("/{as}", [&](net::HttpRequest& asked) {
      server.tasks().spawn("later", [&]() -> Task<> {
        spawned = ServiceServer::caller().to_string();
        co_return;
      });
      if (asked.parameter("as") == "service") ServiceServer::set_caller(Caller::service());
      return server.call(Seal());
    });
  });
  start();
  EXPECT_HAS(ask("service", "GET /client"), "403 ");
  EXPECT_EQ(spawned, "token:service");
  EXPECT_EQ(ask("ann", "GET /service"), "200 service;timer;service;");
  EXPECT_PRED_FORMAT2(testing::IsNotSubstring, "seal", ask("ann", "GET /openapi.json"));
  subject_ = "CN=db";
  EXPECT_HAS(rpc("seal"), "forbidden");
  EXPECT_EQ(rpc("sign", Sign{"bob"}), "\"CN=db;\"");
  EXPECT_HAS(ask("ann", "POST /sign", R"({"page":"bob"})"), "403 ");
}

TEST_F(Callers, AreUnknownAtAPortOfTheService) {
  book_.on_start([](ServerOf<Book>& server) {
    server.tasks().spawn("port", [&]() -> Task<> {
      net::RpcServer own;
      own.handle("later", [&] {
        server.tasks().spawn("later", []() -> Task<> {
          log_info("later as {}", ServiceServer::caller().to_string());
          co_return;
        });
      });
      own.handle("seal", [&] { return server.call(Seal()); });
      auto listener = net::TcpListener::listen(net::Address::from("0.0.0.0:9000"));
      co_await own.serve(listener);
    });
  });
  start();
  setup_.members.at(1) = net::HostPort(net::sim::Network::address_of(*hosts_[1], 9000));
  EXPECT_HAS(rpc("seal"), "unknown may not call seal");
  rpc("later");
  EXPECT_HAS(logged_, "later as unknown");
}

TEST_F(Callers, NeedAValidTokenWithAndWithoutTls) {
  book_.on_start([](ServiceServer& server) { server.allow_anonymous("POST /who"); });
  for (int round = 0; round < 2; ++round, setup_.encryption = nullptr) {
    start();
    for (const char* line : {"GET /who", "GET /who?access_token=secret-ann", "GET /events",
                             "GET /none", "GET /openapi.json"})
      EXPECT_HAS(ask("", line), R"(401 {"error":"no_token")");
    EXPECT_EQ(last_.header("WWW-Authenticate"), "Bearer");
    EXPECT_HAS(ask("", "GET /readyz"), "200 ");
    EXPECT_HAS(ask("", "POST /who"), "200 \"anonymous\"");
    EXPECT_HAS(ask("ann", "POST /who"), "token:ann");
    for (const char* owner : {"down", "bug", "slow"})
      EXPECT_HAS(ask(owner, "GET /who"), R"(503 {"error":"unverified_token")");
    EXPECT_HAS(ask(std::string(1025, 'x'), "GET /who"), "401 ");
    subject_ = "CN=proxy";
    for (const char* header : {"Bearer", "Bearer wrong", "Bearer secret-", "Bearer secret-old"}) {
      headers_["Authorization"] = header;
      EXPECT_HAS(ask("", "GET /who"), R"(401 {"error":"invalid_token")");
    }
    headers_["Authorization"] = "bEARER   secret-ann";
    EXPECT_HAS(ask("", "GET /who"), "token:ann");
    headers_.clear();
    subject_.clear();
  }
  EXPECT_HAS(rpc("sign", Sign{"ann"}), "anonymous may not");
}

TEST_F(Callers, WithATokenAreNoSubjectForAuthorize) {
  book_.authorize([](std::string_view client, std::string_view) {
    return client == "CN=admin" || client == "token:ann";
  });
  start();
  EXPECT_HAS(ask("CN=admin", "GET /who"), "403 ");
  EXPECT_HAS(ask("ann", "GET /who"), "200 ");
}

TEST_F(Callers, NeedARuleOrTheCertificateOfAServerForTheMethodsOfOperators) {
  start();
  subject_ = "CN=bob";
  for (const char* method : {"coracle.take_backup", "coracle.tasks", "coracle.member_statuses"})
    EXPECT_HAS(rpc(method), "needs the certificate of a server, or a rule in authorize()");
  EXPECT_HAS(rpc("coracle.remove_server", 2), "forbidden");
  EXPECT_HAS(rpc("observe", 0, 0, 0), "forbidden");
  EXPECT_HAS(rpc("coracle.members"), "voter");
  subject_ = "CN=db";
  EXPECT_HAS(rpc("coracle.tasks"), "waits for");
  book_.authorize([](std::string_view client, std::string_view) { return client == "CN=bob"; });
  start();
  subject_ = "CN=bob";
  EXPECT_HAS(rpc("coracle.tasks"), "waits for");
}

TEST_F(Callers, WatchOnlyWithARuleOnceAQueryHasOne) {
  start(&without_watch_rule_);
  subject_ = "CN=bob";
  EXPECT_HAS(ask("ann", "GET /events"), "needs permit_watch()");
  EXPECT_HAS(rpc("coracle.watch"), "needs permit_watch()");
}

TEST_F(Callers, SendNoEmptyCommandIfMiddlewareHasTakenTheBody) {
  book_.on_start([](ServerOf<Book>& server) {
    server.api().on_request(
        [](net::HttpRequest& request) -> Task<std::optional<net::HttpResponse>> {
          co_await request.body();
          co_return std::nullopt;
        });
  });
  start();
  EXPECT_HAS(ask("ann", "POST /sign", open_), "500 ");
  EXPECT_HAS(logged_, "has been read");
}

TEST_F(Callers, HaveNoRulesThatTheServerCannotEnforce) {
  setup_ = {.id = 1, .members = {{1, net::Address::loopback(7000)}}, .data = "/data"};
  EXPECT_HAS(outcome([&]() -> Task<std::string> {
               co_await book_.serve(setup_);
               co_return "";
             }),
             "rules for its callers");
}

TEST_F(Callers, ShareTheRoomForIdempotencyKeys) {
  setup_.options.idempotency_bytes_max = 4000;
  start();
  const auto send_all = [&](const std::string& owner, int first) {
    int key = first;
    do {
      headers_["Idempotency-Key"] = std::to_string(key++);
    } while (!ask(owner, "POST /sign", R"({"page":"torn"})").starts_with("503 "));
    return key - first - 1;
  };
  const int of_red = send_all("red", 0);
  EXPECT_GT(of_red, 30);
  subject_ = "CN=db";
  for (server_ = 1; server_ <= 3; ++server_) rpc("coracle.take_backup");
  server_ = 1;
  start();  // so the shares are counted from a snapshot
  EXPECT_EQ(send_all("red", 1000), 0);
  EXPECT_GT(send_all("blue", 0), 0);
}

TEST_F(Callers, NeedBothNamesForARouteOfTheServiceAtThePathOfAMethod) {
  const std::vector<std::string> lines = {"DELETE /who", "HEAD /who", "GET /sign", "PUT /sign",
                                          "POST /events"};
  book_.authorize([](std::string_view client, std::string_view method) {
    const bool is_route = method.find(' ') != method.npos;
    return client == "token:both" || client == (is_route ? "token:routes" : "token:names");
  });
  book_.on_start([&](ServiceServer& server) {
    const auto own = [](net::HttpRequest&) { return "own"; };
    for (const std::string& line : lines)
      server.api().handle(line.substr(0, line.find(' ')), line.substr(line.find(' ') + 1), own);
    server.api().del("/healthz", own);
  });
  start();
  for (const std::string& line : lines) {
    EXPECT_HAS(ask("names", line), "403 ") << line;
    EXPECT_HAS(ask("routes", line), "403 ") << line;
    EXPECT_HAS(ask("both", line), "200 ") << line;
  }
  for (const char* line : {"GET /who", "POST /who", "HEAD /peek?page=open", "HEAD /healthz"})
    EXPECT_HAS(ask("names", line), "200 ") << line;
  EXPECT_HAS(ask("names", "POST /sign", open_), "200 ");
  EXPECT_HAS(ask("", "DELETE /healthz"), "401 ");
  EXPECT_HAS(ask("names", "DELETE /healthz"), "403 ");
  EXPECT_HAS(ask("routes", "DELETE /healthz"), "200 ");
}

// R4: another server, or another binary, may have let the earlier attempt through.
TEST_F(Callers, AreToldOfARefusalOnlyIfItHoldsForAllAttempts) {
  std::vector<std::string> faults;  // of the next attempts
  book_.on_start([&](ServiceServer& server) {
    server.rpc().on_call([&](const net::RpcPeer&, std::string_view method) {
      if (method != "sign" || faults.empty()) return;
      const std::string code = faults.front();
      faults.erase(faults.begin());
      throw net::RpcError(code, "by middleware");
    });
  });
  start();
  const auto sign = [&](const std::string& page, const std::vector<std::string>& planned) {
    faults = planned;
    return outcome([&]() -> Task<std::string> {
      const std::vector<net::HostPort> servers{setup_.members.at(1), setup_.members.at(2)};
      ServiceClient<Book> client(book_, servers);
      const Sign request{page};
      try {
        co_return co_await client.call(request);
      } catch (const OutcomeUnknown&) {
        co_return "unknown";
      } catch (const Refused& refused) {
        co_return refused.code() + ": " + refused.message() + ".";
      }
    });
  };
  const std::string lost(kOutcomeUnknown);
  for (const auto& [page, refusal] : std::map<std::string, std::string>{
           {"bob", "forbidden"}, {"closed", "closed: by a rule."}, {"bug", "internal_error"}}) {
    EXPECT_HAS(sign(page, {}), refusal);
    EXPECT_EQ(sign(page, {lost}), "unknown") << page;
  }
  for (const std::string code : {"unknown_method", "bad_params", "bad_message", "bad_command",
                                 "refused.bad_request", "rate_limited"}) {
    EXPECT_HAS(sign("open", {code, code, code}), "by middleware");
    EXPECT_EQ(sign("open", {lost, code, code, code}), "unknown") << code;
  }
  EXPECT_EQ(sign("closed", {"not_leader"}), "closed: by a rule.");
  EXPECT_TRUE(rpc("sign", Sign{"closed"}, SessionCommand()).ends_with("refused.closed: by a rule"));
  EXPECT_EQ(sign("open", {lost, "session_expired"}), "unknown");
  EXPECT_HAS(sign("open", {lost, "disk_full"}), ";");
  EXPECT_EQ(sign("torn", {lost}), "torn: by apply().");
}

TEST_F(Callers, HaveTheirOwnIdempotencyKeys) {
  book_.on_start([](ServerOf<Book>& server) {
    server.api().post("/own", [&](net::HttpRequest&) {
      const Sign sign{"open"};
      return server.call(sign, IdempotencyKey("own"));
    });
  });
  start();
  subject_ = "CN=a";
  headers_["Idempotency-Key"] = "k";
  for (server_ = 1; server_ <= 2; ++server_) {
    for (const char* line : {"POST /sign", "POST /own"}) {
      for (const char* owner : {"CN=a", "b", ""}) EXPECT_HAS(ask(owner, line, open_), "200 ");
    }
  }
  EXPECT_EQ(rpc("peek", Peek{"open"}), "\"token:CN=a;token:b;CN=a;token:CN=a;token:b;CN=a;\"");
}

TEST_F(Callers, GetNoReplyOfAnotherByAKeyOfAHandler) {
  book_.on_start([](ServerOf<Book>& server) {
    server.api().post("/{key}", [&](net::HttpRequest& asked) {
      const Sign sign{"open"};
      return server.call(sign, IdempotencyKey(asked.parameter("key")));
    });
  });
  setup_.key_lifetime = 2h;
  setup_.options.keep_release = 4;
  start();
  subject_ = "CN=a";
  EXPECT_EQ(ask("", "POST /old"), "200 CN=a;");
  setup_.options.keep_release = Options().keep_release;
  start();
  EXPECT_EQ(ask("", "POST /old"), "200 CN=a;") << "a retry across the upgrade";
  EXPECT_EQ(ask("", "POST /new"), "200 CN=a;CN=a;");
  subject_ = "CN=b";
  EXPECT_HAS(ask("", "POST /new"), "422 ");
  world_.run_for(70min);
  subject_ = "CN=a";
  server_ = 2;
  EXPECT_EQ(ask("", "POST /new"), "200 CN=a;CN=a;");
}

TEST_F(Callers, KeepTheirKeysInAHandlerThatActsAsTheService) {
  book_.on_start([](ServerOf<Book>& server) {
    server.api().post("/{key}", [&](net::HttpRequest& asked) {
      const Sign sign{"open"};
      ServiceServer::set_caller(Caller::service());
      return server.call(sign, IdempotencyKey(asked.parameter("key")));
    });
  });
  start();
  subject_ = "CN=a";
  EXPECT_EQ(ask("ann", "POST /1"), "200 service;");
  EXPECT_EQ(ask("bob", "POST /1"), "200 service;service;");
  EXPECT_EQ(ask("", "POST /token:ann%0A1"), "200 service;service;service;");
  EXPECT_EQ(ask("ann", "POST /1"), "200 service;");
}

TEST_F(Callers, LoseTheirStreamsButNoReplyWhenTheTokenExpires) {
  book_.on_start([](ServiceServer& server) {
    server.api().get("/{kind}",
                     [](net::HttpRequest& asked, net::HttpResponseStream& out) -> Task<> {
                       co_await sleep_for(6s);
                       if (asked.parameter("kind") == "file") out.set_header("Content-Length", "2");
                       co_await out.write("a");
                       co_await sleep_for(6s);
                       co_await out.write("b");
                     });
  });
  start();
  const TimePoint began = world_.now();
  EXPECT_HAS(ask("ann", "GET /events?prefix=ann"), "200 event: position");
  EXPECT_EQ(websocket("ann", "/events?prefix=ann"), "4401");
  EXPECT_EQ(std::chrono::floor<std::chrono::seconds>(world_.now() - began), 10s);
  EXPECT_EQ(ask("ann", "GET /file"), "200 ab");
  EXPECT_HAS(ask("ann", "GET /lines"), "reset");
}

TEST_F(Callers, AndTaskLocalsDoNotOutlastTheirRequest) {
  static const TaskLocal<std::string> kFirst;
  book_.on_start([](ServiceServer& server) {
    server.api().get("/first", [](net::HttpRequest&) {
      if (kFirst.get() == nullptr) kFirst.set(ServiceServer::caller().to_string());
      return *kFirst.get();
    });
    server.rpc().on_call([](const net::RpcPeer&, std::string_view method) {
      if (kFirst.get() == nullptr) kFirst.set(std::string(method));
    });
    for (const char* name : {"a", "b"}) server.rpc().handle(name, [] { return *kFirst.get(); });
  });
  start();
  const auto on_one_connection = [&]() -> Task<std::string> {
    net::HttpClient http;
    net::RpcClient client = co_await net::RpcClient::connect(setup_.members.at(1));
    std::string seen;
    for (std::string name = "a"; name <= "b"; ++name[0]) {
      last_ = co_await http.send(request(name, "GET /first"));
      seen += last_.body();
      seen += co_await client.call<std::string>(name);
    }
    co_return seen;
  };
  EXPECT_EQ(outcome(on_one_connection), "token:aatoken:bb");
}

TEST_F(Callers, MayBePagesOfNamedOrigins) {
  setup_.api_origins = {"http://localhost:5173", "https://App.example:443/"};
  book_.on_start([](ServiceServer& server) {
    server.api().handle("OPTIONS", "/who", [](net::HttpRequest&) { return "its own"; });
    server.api().handle("OPTIONS", "/peek", [](net::HttpRequest&) { return "closed"; });
    server.allow_anonymous("OPTIONS /who");
  });
  start();
  for (const std::string origin :
       {"https://app.example", "https://app.example.org", "http://app.example", "null"}) {
    const bool is_named = origin == "https://app.example";
    headers_ = {{"Origin", origin}};
    for (const char* owner : {"", "ann"}) {
      ask(owner, "GET /events?prefix=ann");
      EXPECT_EQ(last_.header("Access-Control-Allow-Origin").value_or(""), is_named ? origin : "");
      EXPECT_EQ(last_.header("Vary"), "Origin");
    }
    EXPECT_HAS(websocket("ann", "/events?prefix=ann"), is_named ? "4401" : "403");
    headers_["Access-Control-Request-Method"] = "POST";
    headers_["Access-Control-Request-Headers"] = "authorization,last-event-id";
    EXPECT_EQ(ask("", "OPTIONS /sign"), "204 ");
    EXPECT_EQ(last_.header("Access-Control-Allow-Headers").has_value(), is_named);
    EXPECT_EQ(ask("", "OPTIONS /who"), "200 its own");
    EXPECT_HAS(ask("", "OPTIONS /peek"), "401 ");
    EXPECT_HAS(ask("", "GET /who"), "401 ");
  }
}

TEST_F(Callers, ReachAStateMachineThroughItsOwnEncoding) {
  struct Echo final : StateMachine {
    Task<std::vector<SharedBytes>> apply(std::span<const Command> commands) override {
      std::vector<SharedBytes> results;
      for (const Command& command : commands) results.emplace_back(command.data);
      co_return results;
    }
  };
  Service<Echo> echo("echo");
  echo.command<Seal>(
      "seal", [](Seal, const Caller& caller) { return SharedBytes(caller.to_string()); },
      [](const SharedBytes& result) { return std::string(result.text()); });
  echo.query<Who>("who", [](Echo&, Who, const Caller& caller) { return caller.to_string(); })
      .internal();
  echo.accept_tokens(
      [](ServiceServer& server, const std::string&) -> Task<std::optional<TokenOwner>> {
        const auto name = co_await server.call<std::string>(Who());
        co_return TokenOwner{"by " + name};
      });
  start(&echo);
  EXPECT_HAS(ask("ann", "POST /seal"), "200 \"token:by service\"");
  EXPECT_HAS(ask("ann", "GET /who"), "403 ");
  for (const auto& host : world_.hosts()) host->end_all();
}

TEST_F(Callers, AreVerifiedWithATypedServer) {
  Service<Book> book("book");
  book.query<Who>("who");
  book.accept_tokens(
      [](ServerOf<Book>& server, const std::string&) -> Task<std::optional<TokenOwner>> {
        const auto name = co_await server.call(Who());
        co_return TokenOwner{"by " + name};
      });
  start(&book);
  EXPECT_HAS(ask("ann", "GET /who"), "200 \"token:by service\"");
  for (const auto& host : world_.hosts()) host->end_all();
}

TEST_F(Callers, TheOperatorHearsOfAnExpiringCertificate) {
  struct Expiring final : net::Encryption {
    Task<net::Stream> accept(net::Stream plain) const override { co_return std::move(plain); }
    Task<net::Stream> connect(net::Stream plain, std::string) const override {
      return accept(std::move(plain));
    }
    WallTime expires() const override { return end; }
    WallTime renewal_due() const override { return end - 100s; }
    WallTime end;
  } certificate;
  certificate.end = client_.wall_time() + 150s;
  setup_.encryption = &certificate;
  start();
  const auto said_within = [&](Duration time) {
    world_.run_for(time);
    const std::string lines = std::exchange(logged_, {});
    return lines.substr(std::min(lines.find("event=certificate_"), lines.size()), 25);
  };
  EXPECT_EQ(said_within(40s), "");
  EXPECT_EQ(said_within(40s), "event=certificate_expires");
  EXPECT_EQ(said_within(60s), "");
  EXPECT_EQ(said_within(10s), "event=certificate_expired");
  certificate.end += 1h;
  EXPECT_EQ(said_within(70s), "");
  for (const auto& host : world_.hosts()) host->end_all();
}

TEST(SimulatedCallers, WithTokensAloneAreNeverAnonymous) {
  Service<Book> book = book_service();
  book.random_request([](const Book&, Random&) { return Sign{"open"}; });
  book.on_simulation([](auto& simulation) { simulation.add_token("secret-ann"); });
  book.invariant("all are known",
                 [](const Book& now) { return now.query(Peek{"open"}).ends_with("token:ann;"); });
  EXPECT_EQ(book.simulate({.seeds = 4, .time = 20s, .operations = 2}), "");
}

TEST(SimulatedCallers, AllSendRequestsAndShowALaxRule) {
  Service<Book> book = book_service();
  book.random_request([](const Book&, Random& random) -> ServiceRequest {
    const std::string page = std::array{"ann", "bob", "open"}.at(random.below(3));
    if (random.chance(0.3)) return Who{};
    if (random.chance(0.3)) return Peek{page};
    return Sign{page};
  });
  book.on_simulation([](ServiceSimulation<Book>& simulation) {
    for (const char* token : {"secret-ann", "secret-bob", "wrong"}) simulation.add_token(token);
    for (const char* subject : {"CN=ann", "CN=bob"}) simulation.add_certificate(subject);
  });
  std::string signatures;
  book.invariant("none", [&](const Book& now) {
    signatures += now.query(Peek{"open"});
    return true;
  });
  EXPECT_EQ(book.simulate({.seeds = 4, .time = 10s}), "");
  for (const char* caller : {"token:ann", "token:bob", "CN=ann", "CN=bob"})
    EXPECT_HAS(signatures, caller);
  book.invariant("ann's alone",
                 [](const Book& now) { return !now.query(Peek{"open"}).ends_with("token:bob;"); });
  EXPECT_TRUE(finds(book, "broken by .*sign.* by \"token:bob\""));
}

}  // namespace
}  // namespace coracle::raft::callers
