// Connections that end at any byte of the handshake, or of a message, on virtual time.
#include <coracle/net/tls.h>

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>

#include <coracle/runtime/combinators.h>
#include "tests/net/tls/tls_world.h"

namespace coracle::net {
namespace {

// Forwards a number of bytes, one chunk at a time, and ends when there are no more.
struct Cutter {
  std::size_t left = 0;  // bytes until the cut
  std::size_t chunk_bytes = 4096;
  std::size_t forwarded = 0;

  Task<> forward(Stream& from, Stream& to) {
    std::array<std::byte, 4096> buffer;
    while (left > 0) {
      const std::size_t most = std::min({buffer.size(), left, chunk_bytes});
      const std::size_t bytes = co_await from.read(std::span(buffer).first(most));
      if (bytes == 0) co_return;
      co_await to.write(std::span(buffer).first(bytes));
      forwarded += bytes;
      left -= bytes;
    }
  }
};

// A relay in front of the server. Ends both connections when one direction is cut.
Task<> relay(Address own, Address server, Cutter& up, Cutter& down, bool with_reset) {
  TcpListener listener = TcpListener::listen(own);
  Stream client = co_await listener.accept();
  Stream onward = co_await TcpStream::connect(server);
  try {
    co_await when_any(up.forward(client, onward), down.forward(onward, client));
  } catch (const Error&) {  // one end has given up
  }
  if (with_reset) {
    client.reset();
    onward.reset();
  }
}

// Like say_hello(), but reads the certificates only once, which takes longer than a handshake.
Task<> say_hello_again(Address address, TlsOptions options, std::unique_ptr<Tls>& tls,
                       Outcome& outcome) {
  if (tls == nullptr) tls = std::make_unique<Tls>(std::move(options));
  try {
    TcpStream plain = co_await TcpStream::connect(address);
    Stream stream = co_await tls->connect(std::move(plain), "db.test");
    co_await stream.write("hello");
    outcome.answer = co_await read_once(stream);
  } catch (const Error& error) {
    outcome.error = error.what();
  }
}

struct CutWorld : TlsWorld {
  CutWorld() : relay_host(world.add_host("relay")) {
    server_options = certificates.options("server");
    server_options.clients_need_certificates = true;
    server_options.handshake_timeout = 5s;
    client_options = certificates.options("client");
    client_options.handshake_timeout = 5s;
    b.start(serve_echo, at_b, server_options);
  }

  Outcome say_through(Cutter& up, Cutter& down, bool with_reset) {
    const Address at_relay = sim::Network::address_of(relay_host, 7000);
    relay_host.start(relay, at_relay, at_b, std::ref(up), std::ref(down), with_reset);
    Outcome outcome;
    a.start(say_hello_again, at_relay, client_options, std::ref(tls), std::ref(outcome));
    world.run_for(30s);
    EXPECT_FALSE(a.running());
    EXPECT_FALSE(relay_host.running());
    EXPECT_TRUE(b.running());
    return outcome;
  }

  Host& relay_host;
  TlsOptions server_options;
  TlsOptions client_options;
  std::unique_ptr<Tls> tls;
};

constexpr std::size_t kEverything = std::size_t{1} << 30;

// Both sides must notice each cut, and neither may hang, crash, or mistake it for an end.
void cut_handshakes(std::size_t every) {
  CutWorld world;
  Cutter all_up{.left = kEverything};
  Cutter all_down{.left = kEverything};
  const Outcome whole = world.say_through(all_up, all_down, false);
  ASSERT_EQ(whole.answer, "hello") << whole.error;
  ASSERT_GT(all_up.forwarded, 500U);
  ASSERT_GT(all_down.forwarded, 500U);
  for (const bool cuts_client : {true, false}) {
    const std::size_t last = cuts_client ? all_up.forwarded : all_down.forwarded;
    // The end marks, of 24 bytes each, come after the answer. ECDSA signatures vary in length, so
    // another handshake may be a few bytes shorter: the last cut is inside the record with "hello".
    for (std::size_t bytes = 0; bytes + 24 + 12 < last; bytes += every) {
      Cutter up{.left = cuts_client ? bytes : kEverything};
      Cutter down{.left = cuts_client ? kEverything : bytes};
      const Outcome outcome = world.say_through(up, down, /*with_reset=*/bytes % 2 == 1);
      ASSERT_EQ(outcome.answer, "") << bytes;
      ASSERT_FALSE(outcome.error.empty()) << "a cut after " << bytes << " bytes looks like an end";
    }
  }
  EXPECT_EQ(world.network.sockets_of(world.b), 1U) << "only the listener must remain";
}

// A handshake takes milliseconds of processor time.
TEST(TlsCut, AtSomeBytesOfTheHandshake) { cut_handshakes(/*every=*/29); }
TEST(LongTlsCut, AtEachByteOfTheHandshake) { cut_handshakes(/*every=*/1); }

TEST(TlsCut, WorksWithAnySplitOfTheBytes) {
  CutWorld world;
  for (const std::size_t chunk : {1U, 2U, 3U, 5U, 7U, 100U, 1000U}) {
    Cutter up{.left = kEverything, .chunk_bytes = chunk};
    Cutter down{.left = kEverything, .chunk_bytes = chunk};
    const Outcome outcome = world.say_through(up, down, false);
    EXPECT_EQ(outcome.answer, "hello") << chunk << ": " << outcome.error;
  }
}

Task<> accept_tls_and_read(Address address, TlsOptions options, Reader& reader) {
  const Tls tls(std::move(options));
  TcpStream plain = co_await accept_at(address);
  Stream stream = co_await tls.accept(std::move(plain));
  co_await reader.read_from(stream);
}

Task<> connect_and_send(Address address, TlsOptions options, bool finishes) {
  const Tls tls(std::move(options));
  TcpStream plain = co_await TcpStream::connect(address);
  Stream stream = co_await tls.connect(std::move(plain), "db.test");
  co_await stream.write("pay 100");
  if (finishes) co_await stream.finish();
  co_await sleep_for(1h);
}

// An attacker, or a machine that fails, can end a TCP connection, but cannot make it look complete.
TEST(TlsCut, AnEndWithoutItsMarkIsAnError) {
  for (const bool finishes : {true, false}) {
    TlsWorld world;
    Reader reader;
    world.b.start(accept_tls_and_read, world.at_b, world.certificates.options("server"),
                  std::ref(reader));
    world.a.start(connect_and_send, world.at_b, world.certificates.options(), finishes);
    world.world.run_for(10s);
    world.a.crash();  // its kernel ends the connection
    world.world.run_for(10s);
    EXPECT_EQ(reader.text, "pay 100");
    EXPECT_TRUE(reader.ended);
    EXPECT_EQ(reader.code, finishes ? std::error_code() : make_error_code(TlsError::cut_off));
  }
}

}  // namespace
}  // namespace coracle::net
