// A server that stops while a client has connected, but has not begun its handshake.
#include <gtest/gtest.h>

#include <string>
#include <utility>

#include <coracle/runtime/sleep.h>
#include <coracle/runtime/timeout.h>
#include "tests/net/tls/tls_world.h"

namespace coracle::net {
namespace {

struct Stopped {
  Duration after{};
  std::string answer;
};

// The server is told to stop after one second.
Stopped stop_with_a_client_that_speaks_after(Duration silence) {
  TlsWorld net;
  Stopped stopped;
  net.b.start([&]() -> Task<> {
    const Tls tls(net.certificates.options("server"));
    TcpListener listener = TcpListener::listen(net.at_b);
    const ServeOptions options{.drain = 30s, .encryption = &tls};
    static_cast<void>(co_await try_for(1s, serve(listener, echo_back, options)));
    stopped.after = since_begin() - 1s;
  });
  net.a.start([&]() -> Task<> {
    const Tls tls(net.certificates.options());
    TcpStream plain = co_await TcpStream::connect(net.at_b);
    co_await sleep_for(silence);
    Stream stream = co_await tls.connect(std::move(plain), "db.test");
    co_await stream.write("hello");
    stopped.answer = co_await read_once(stream);
  });
  net.world.run_for(1min);
  expect_no_failure(net.b);
  return stopped;
}

// As a follower does that knocks, or a load balancer that checks the port.
TEST(TlsServer, SaysNothingOfAClientThatLeavesWithoutAWord) {
  TlsWorld net;
  std::string logged;
  net.b.options().log_level = LogLevel::info;
  net.b.options().log_sink = [&](std::string_view line) { logged.append(line); };
  net.b.start([&]() -> Task<> {
    const Tls tls(net.certificates.options("server"));
    TcpListener listener = TcpListener::listen(net.at_b);
    const ServeOptions options{.encryption = &tls};
    static_cast<void>(co_await try_for(10s, serve(listener, echo_back, options)));
  });
  net.a.start([&]() -> Task<> {
    static_cast<void>(co_await TcpStream::connect(net.at_b));
    co_await sleep_for(1s);
    EXPECT_EQ(logged, "");
    TcpStream plain = co_await TcpStream::connect(net.at_b);
    co_await plain.write("no handshake");
  });
  net.world.run_for(1min);
  EXPECT_NE(logged.find("connection_failed"), logged.npos) << logged;
}

TEST(TlsStop, WaitsASecondForASilentClient) {
  EXPECT_EQ(stop_with_a_client_that_speaks_after(1h).after / 100ms, 10);
}

TEST(TlsStop, ServesAClientThatSpeaksWithinThatSecond) {
  EXPECT_EQ(stop_with_a_client_that_speaks_after(1500ms).answer, "hello");
}

}  // namespace
}  // namespace coracle::net
