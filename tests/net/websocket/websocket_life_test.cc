// What handlers see of slow, silent and vanished peers, of cancellation, and of a server that
// stops.
#include <csignal>

#include <coracle/runtime/combinators.h>
#include "tests/net/http/turns.h"
#include "tests/net/websocket/websocket_world.h"

namespace coracle::net {
namespace {

Task<> only_wait(WebSocket& /*socket*/) { co_await sleep_for(1000h); }

Task<> expect_close(WebSocket& socket, int code) {
  while (co_await socket.receive()) continue;
  EXPECT_EQ(socket.close_code(), code);
}

TEST(WebSockets, PassFiltersAndHooksAndKeepTheirRequest) {
  std::vector<int> statuses;
  HttpWorld world([&](HttpServer& server) {
    server.on_request([](HttpRequest& request) {
      return request.cookie("user")
                 ? std::nullopt
                 : std::optional(HttpResponse(401, "log in").set_header("X", "y"));
    });
    server.on_response(
        [&](const HttpRequest&, HttpResponse& response) { statuses.push_back(response.status()); });
    server.websocket("/{room}", [](HttpRequest& request, WebSocket& socket) -> Task<> {
      co_await socket.receive();
      co_await socket.send(request.parameter("room") + *request.cookie("user"));
    });
  });
  EXPECT_EQ(summary_of(body_of(world.ask(handshake("Cookie: user=1\r\n") +
                                         frame(0x82, pattern(99'999)) + close_frame()))),
            "81:ws1 1000");
  world.run_client([&](HttpClient& client) -> Task<> {
    try {
      co_await client.websocket(world.url("/ws"), echo_messages);
      ADD_FAILURE();
    } catch (const WebSocketRefused& refused) {
      EXPECT_EQ(refused.status(), 401);
      EXPECT_EQ(refused.headers().find("X"), "y");
      EXPECT_EQ(count_of(refused.what(), "log in"), 1);
    }
  });
  EXPECT_EQ(statuses, (std::vector{101, 401}));
}

TEST(WebSockets, NeedNoCodeForPingsAndClosing) {
  WebSocketWorld world({}, only_wait);
  EXPECT_EQ(world.reply_to(frame(0x81, "unread") + frame(0x89, "p")), "8a:p 1000");
  world.world.run_for(6s);
  EXPECT_EQ(world.handlers, 0);
  EXPECT_EQ(world.logged, "");
}

TEST(WebSockets, LoopsThatNeverWaitYield) {
  WebSocketWorld world({}, [](WebSocket& socket) -> Task<> {
    co_await sleep_for(1s);
    co_await expect_to_yield([&] { return socket.send("a"); });
    co_await expect_to_yield([&] { return socket.receive(); });
  });
  world.talk([](WebSocket& socket) -> Task<> {
    for (int i = 0; i < 300; ++i) co_await socket.send("b");
    co_await expect_close(socket, 1000);
  });
}

TEST(WebSockets, CloseWith1011IfTheHandlerThrows) {
  WebSocketWorld world({}, [](WebSocket&) -> Task<> { throw std::out_of_range("a bug"); });
  world.talk([](WebSocket& socket) { return expect_close(socket, 1011); });
  world.world.run_for(1s);
  EXPECT_TRUE(world.has_logged("a bug"));
}

TEST(WebSockets, CloseWith1001WhenTheServerStops) {
  for (const auto handler : {echo_messages, only_wait}) {
    WebSocketWorld world({}, handler);
    world.talk([&](WebSocket& socket) {
      world.b.signal(SIGTERM);
      return expect_close(socket, 1001);
    });
    world.world.run_for(6s);
    EXPECT_FALSE(world.b.running());
  }
  HttpWorld abrupt([](HttpServer& server) {
    server.websocket("/", [](HttpRequest&, WebSocket& socket) { return only_wait(socket); });
  });
  abrupt.run_client([&](HttpClient& client) {
    return client.websocket(abrupt.url("/"), [&](WebSocket& socket) {
      abrupt.b.signal(SIGTERM);
      return expect_close(socket, 1001);
    });
  });
}

TEST(WebSockets, LoseNothingToCanceledReceivesOrConcurrentSends) {
  for (const bool compresses : {false, true}) {
    WebSocketWorld world({.compresses = compresses});
    const auto send_all = [](WebSocket& socket, char letter) -> Task<> {
      for (std::size_t size = 1; size < 1'000'000; size *= 3)
        co_await socket.send(std::string(size, letter));
    };
    const auto receive_all = [](WebSocket& socket) -> Task<> {
      for (std::array<std::size_t, 2> next{1, 1}; std::min(next[0], next[1]) < 1'000'000;) {
        const auto message = co_await try_for(10us, socket.receive());
        if (!message) continue;
        const std::string& text = message->value().data();
        EXPECT_TRUE(text == std::string(next.at(text[0] == 'a' ? 0 : 1), text[0]));
        next[text[0] == 'a' ? 0 : 1] *= 3;
      }
    };
    world.talk(
        [&](WebSocket& socket) -> Task<> {
          co_await when_all(send_all(socket, 'a'), send_all(socket, 'b'), receive_all(socket));
        },
        {.compresses = compresses});
  }
}

TEST(WebSockets, WakeOnlyTheNextOfManySenders) {
  constexpr std::uint64_t kSenders = 500;
  WebSocketWorld world({}, [](WebSocket& socket) { return expect_close(socket, 1000); });
  world.talk([](WebSocket& socket) -> Task<> {
    const std::string message(100'000, 'x');
    std::vector<Task<>> sends;
    sends.reserve(kSenders);
    while (sends.size() < kSenders) sends.push_back(socket.send(message));
    co_await when_all(std::move(sends));
    EXPECT_LT(Loop::current().resumptions(), 30 * kSenders);
  });
}

TEST(WebSockets, SendInTheRoomThatTheyHaveReserved) {
  constexpr std::size_t kBytes = 2'000'000;
  for (const bool broadcasts : {false, true}) {
    const auto handler = [&](HttpRequest& request, WebSocket& socket) -> Task<> {
      co_await request.reserve_response(kBytes);
      const std::string text(kBytes, 'x');
      const WebSocketBroadcast message(text);
      co_await socket.send("heartbeat");
      Task<> sending = broadcasts ? socket.send(message) : socket.send(text);
      co_await std::move(sending);
      co_await socket.receive();
    };
    HttpWorld world([&](HttpServer& server) { server.websocket("/", handler); },
                    {.held_bytes_max = 1'000'000});
    int whole = 0;
    const WebSocketHandler read = [&](WebSocket& socket) -> Task<> {
      co_await socket.receive();
      const auto message = co_await socket.receive();
      whole += static_cast<int>(message.has_value());
      co_await sleep_for(10s);
      EXPECT_EQ(whole, 6);
    };
    world.run_client([&](HttpClient& client) -> Task<> {
      const std::string address = "ws://" + world.at_b.to_string() + "/";
      std::vector<Task<>> all;
      for (int i = 0; i < 6; ++i)
        all.push_back(client.websocket(address, read, {.message_bytes_max = kBytes}));
      co_await with_timeout(20s, when_all(std::move(all)));
    });
  }
}

// For AddressSanitizer.
TEST(WebSockets, MayGoBeforeTheirSendersInACrash) {
  WebSocket* newer = nullptr;
  int senders = 0;
  WebSocketWorld world({}, [&](WebSocket& socket) -> Task<> {
    const bool is_older = std::exchange(newer, &socket) == nullptr;
    co_await sleep_for(is_older ? 1s : 1h);
    const std::string message(10'000'000, 'x');
    ++senders;
    for (;;) co_await newer->send(message);
  });
  const auto stall = [&]() -> Task<> {
    TcpStream stream = co_await TcpStream::connect(world.at_b);
    const std::string request = handshake();
    co_await stream.write(request);
    co_await sleep_for(1h);
  };
  world.a.start([&]() -> Task<> { co_await when_all(stall(), stall()); });
  world.world.run_for(5s);
  EXPECT_EQ(senders, 1);
  EXPECT_EQ(world.handlers, 2);
  world.b.crash();
}

TEST(WebSockets, StayOpenWhileIdleAndNoticeACutNetwork) {
  WebSocketWorld world;
  world.talk([&](WebSocket& socket) -> Task<> {
    co_await sleep_for(1h);
    EXPECT_EQ(world.handlers, 1);
    world.network.partition({&world.a}, {&world.b});
    const std::error_code code = co_await code_of(socket.receive());
    EXPECT_EQ(code, std::errc::timed_out);
    EXPECT_EQ(socket.close_code(), 1006);
    EXPECT_LT(since_begin(), 1h + 61s);
  });
  world.world.run_for(30s);
  EXPECT_EQ(world.handlers, 0);
}

TEST(WebSockets, GiveUpOnAPeerThatDoesNotAnswerTheCloseFrame) {
  WebSocketWorld world({}, [](WebSocket& socket) { return socket.send("bye"); });
  const HttpAnswer answer = world.send({handshake()});
  EXPECT_EQ(summary_of(body_of(answer.text)), "81:bye 1000");
  EXPECT_LT(answer.ended, 6s);
}

TEST(WebSockets, DeliverEverythingToASlowHandler) {
  int received = 0;
  WebSocketWorld world({}, [&](WebSocket& socket) -> Task<> {
    while (co_await socket.receive()) {
      co_await sleep_for(20s);
      ++received;
    }
  });
  world.talk([](WebSocket& socket) -> Task<> {
    for (int each = 0; each < 100; ++each) co_await socket.send(std::string(2000, 'x'));
  });
  world.world.run_for(1h);
  EXPECT_EQ(received, 100);
}

TEST(WebSockets, DeliverEverythingToASlowClient) {
  for (const int count : {12, 40, 1000}) {
    WebSocketWorld world({}, [&](WebSocket& socket) -> Task<> {
      for (int each = 0; each < count; ++each) co_await socket.send(std::string(10'000, 'x'));
    });
    int received = 0;
    world.talk([&](WebSocket& socket) -> Task<> {
      co_await sleep_for(22s);
      for (; co_await socket.receive(); ++received) co_await sleep_for(1s);
    });
    EXPECT_EQ(received, count);
  }
}

TEST(WebSockets, WaitForTheAnswerToACloseFrameWhileEitherSideIsBusy) {
  int received = 0;
  const auto send_all = [](WebSocket& socket) -> Task<> {
    for (int each = 0; each < 200; ++each) co_await socket.send(std::string(1000, 'x'));
  };
  WebSocketWorld closes({}, [&](WebSocket& socket) -> Task<> {
    co_await sleep_for(1s);
    socket.close();
    for (; co_await socket.receive(); ++received) co_await sleep_for(200ms);
  });
  closes.talk(send_all);
  closes.world.run_for(1min);
  EXPECT_EQ(received, 200);
  const HttpAnswer answer =
      WebSocketWorld({}, send_all)
          .send({handshake(), frame(0x81, ""), frame(0x81, ""), frame(0x81, ""), close_frame()},
                3s);
  EXPECT_GE(answer.ended, 12s);
}

TEST(WebSockets, GiveAFastClientABurstOfAnySize) {
  WebSocketWorld world({.backlog_bytes_max = 1000}, [](WebSocket& socket) -> Task<> {
    for (int each = 0; each < 1000; ++each) socket.post(WebSocketBroadcast("a"));
    co_return;
  });
  EXPECT_EQ(count_of(world.reply_to(""), "81:a"), 1000);
}

TEST(WebSockets, LogAFailureEvenIfTheServerStopsMeanwhile) {
  HttpWorld world([](HttpServer& server) {
    server.websocket("/ws",
                     [](HttpRequest&, WebSocket&) -> Task<> { throw std::out_of_range("a bug"); });
  });
  HttpAnswer answer;
  world.a.start(send_parts, world.at_b, std::vector{handshake()}, 0s, std::ref(answer));
  world.world.run_for(1s);
  world.b.signal(SIGTERM);
  run_to_the_end(world.world);
  EXPECT_TRUE(world.has_logged("a bug"));
}

TEST(WebSockets, DoNotPileUpCanceledSends) {
  WebSocketWorld world({}, [](WebSocket& socket) -> Task<> {
    for (int each = 0; each < 300; ++each)
      co_await try_for(10ms, socket.send(std::string(100'000, 'x')));
  });
  world.talk([](WebSocket& socket) -> Task<> {
    co_await sleep_for(5s);
    int received = 0;
    while (co_await socket.receive()) ++received;
    EXPECT_LT(received, 100);
  });
}

TEST(WebSockets, EndTheCallsOfOtherTasks) {
  for (const bool compresses : {false, true}) {
    WebSocketWorld world({.compresses = compresses}, only_wait);
    int ended = 0;
    WebSocket* shared = nullptr;  // as in a list of members
    const auto send = [&]() -> Task<> {
      try {
        for (;;) co_await shared->send(std::string(100'000, 'x'));
      } catch (const Error&) {
        ++ended;
      }
    };
    const auto receive = [&]() -> Task<> {
      co_await shared->receive();
      ++ended;
    };
    world.run_client([&](HttpClient& client) {
      return task_group([&](TaskGroup& others) -> Task<> {
        co_await try_for(5ms, client.websocket(world.address,
                                               [&](WebSocket& socket) {
                                                 shared = &socket;
                                                 others.spawn("send", send);
                                                 others.spawn("receive", receive);
                                                 return only_wait(socket);
                                               },
                                               {.compresses = true}));
      });
    });
    EXPECT_EQ(ended, 2);
  }
}

TEST(WebSockets, KeepUnreadMessagesOnlyWhileMemoryIsPlenty) {
  for (const std::size_t size : {100'000U, 900'000U}) {
    WebSocketWorld world({}, only_wait, {.held_bytes_max = 1'000'000});
    world.talk([&](WebSocket& socket) -> Task<> {
      co_await socket.send(std::string(size, 'x'));
      co_await sleep_for(15s);
      EXPECT_EQ(world.handlers, size < 500'000 ? 1 : 0);
    });
  }
}

TEST(WebSockets, MakeSendersWaitAndThenDropAPeerThatDoesNotRead) {
  int sent = 0;
  WebSocketWorld world({}, [&](WebSocket& socket) -> Task<> {
    for (; sent < 1000; ++sent) co_await socket.send(std::string(100'000, 'x'));
  });
  world.talk([&](WebSocket&) -> Task<> {
    co_await sleep_for(30s);
    EXPECT_EQ(world.handlers, 1);
    co_await sleep_for(50s);
    EXPECT_EQ(world.handlers, 0);
  });
  EXPECT_LT(sent, 100);
}

TEST(WebSockets, BroadcastPastASlowClient) {
  WebSocketGroup members;
  WebSocketWorld world({.backlog_bytes_max = 100'000}, [&](WebSocket& socket) -> Task<> {
    members.add(socket);
    members.add(socket);
    WebSocketGroup().add(socket);
    while (const auto message = co_await socket.receive())
      members.post(WebSocketBroadcast(*message));
  });
  const auto slow = [](WebSocket& socket) -> Task<> {
    co_await sleep_for(20s);
    int next = 0;
    while (const auto message = co_await socket.receive())
      EXPECT_EQ(std::stoi(message->data()), next++);
    EXPECT_EQ(socket.close_code(), 1008);
  };
  const auto fast = [](WebSocket& socket) -> Task<> {
    for (int next = 0; next < 500; ++next) {
      co_await socket.send(fmt::format("{:<20000}", next));
      co_await socket.receive();
    }
    EXPECT_LT(since_begin(), 2s);
  };
  world.run_client([&](HttpClient& client) -> Task<> {
    co_await when_all(client.websocket(world.address, slow), client.websocket(world.address, fast));
  });
  EXPECT_EQ(members.size(), 0U);
}

TEST(WebSockets, LeaveAGroupInAnyOrder) {
  WebSocketGroup room;
  WebSocketWorld world({}, [&](WebSocket& socket) -> Task<> {
    room.add(socket);
    const auto message = co_await socket.receive();
    for (int burst = 0; burst < 3; ++burst) room.post(WebSocketBroadcast(*message), &socket);
  });
  const auto leave = [&](HttpClient& client, std::size_t turn) -> Task<> {
    std::string heard;
    co_await client.websocket(world.address, [&](WebSocket& socket) -> Task<> {
      co_await sleep_for(std::chrono::seconds(turn + 1));
      co_await socket.send(std::to_string(turn));
      while (const auto message = co_await socket.receive()) heard += message->data();
    });
    EXPECT_EQ(heard, std::string("000111222333444", 3 * turn));
  };
  world.run_client([&](HttpClient& client) {
    return task_group([&](TaskGroup& group) -> Task<> {
      for (const unsigned turn : {2U, 0U, 5U, 3U, 4U, 1U})
        group.spawn("client", leave, std::ref(client), turn);
      co_return;
    });
  });
}

TEST(WebSockets, TakeTurnsWhenMemoryIsScarce) {
  WebSocketWorld world({}, echo_messages, {.held_bytes_max = 200'000});
  int echoed = 0;
  const auto large = [&](WebSocket& socket) -> Task<> {
    co_await socket.send(std::string(1'000'000, 'x'));
    const auto message = co_await socket.receive();
    echoed += message.value().data().size() == 1'000'000 ? 1 : 0;
  };
  world.run_client([&](HttpClient& client) {
    return task_group([&](TaskGroup& group) -> Task<> {
      for (int each = 0; each < 10; ++each)
        group.spawn("client", [&] { return client.websocket(world.address, large); });
      co_return;
    });
  });
  EXPECT_EQ(echoed, 10);
}

// Ten clients get a large message each, of which the server has room for three.
TEST(WebSockets, WaitShareOrCloseWhenMemoryIsShort) {
  const std::string large(1'000'000, 'x');
  const WebSocketBroadcast common(large);
  for (const std::string_view how : {"send", "own", "post", "common"}) {
    const auto serve = [&](WebSocket& socket) -> Task<> {
      co_await sleep_for(1s);
      if (how == "send") co_await socket.send(large);
      if (how == "own") co_await socket.send(std::string(large));
      if (how == "post" || how == "common")
        socket.post(how == "post" ? WebSocketBroadcast(large) : common);
    };
    WebSocketWorld world({}, serve, {.held_bytes_max = 200'000});
    world.network.link(world.a, world.b, {.bytes_per_second = 1'000'000});
    int whole = 0;
    const auto read = [&](WebSocket& socket) -> Task<> {
      const auto message = co_await socket.receive();
      whole += message ? 1 : 0;
      EXPECT_TRUE(message || socket.close_code() == 1013);
    };
    world.run_client([&](HttpClient& client) {
      return task_group([&](TaskGroup& group) -> Task<> {
        for (int each = 0; each < 10; ++each)
          group.spawn("client", [&] { return client.websocket(world.address, read); });
        co_return;
      });
    });
    EXPECT_EQ(whole, how == "post" ? 3 : how == "own" ? 5 : 10);
    EXPECT_TRUE(world.has_logged("limit_delays") || how != "send");
  }
}

TEST(WebSockets, LeaveTheRequestToTheirHandler) {
  HttpWorld world([&](HttpServer& server) {
    server.websocket("/{room}", [&](HttpRequest& request, WebSocket& socket) -> Task<> {
      const std::string body = co_await request.body();
      EXPECT_FALSE(request.trailers().find("Any"));
      const std::string text = body + std::string(request.target());
      co_await socket.send(text);
    });
  });
  std::string text;
  world.run_client([&](HttpClient& client) {
    return client.websocket(world.url("/hall"), [&](WebSocket& socket) -> Task<> {
      const auto message = co_await socket.receive();
      text = message.value().data();
    });
  });
  EXPECT_EQ(text, "/hall");
}

TEST(WebSockets, SendTheSameBytesForTheSameSeed) {
  const auto run = [] {
    std::string key;
    HttpWorld world([&](HttpServer& server) {
      server.websocket("/", [&](HttpRequest& request, WebSocket& socket) {
        return socket.send(key = *request.header("Sec-WebSocket-Key"));
      });
    });
    world.run_client([&](HttpClient& client) {
      return client.websocket(world.url("/"),
                              [](WebSocket& socket) { return expect_close(socket, 1000); });
    });
    return key;
  };
  EXPECT_EQ(run(), run());
}

}  // namespace
}  // namespace coracle::net
