// The echo server, as a user of Asio's coroutines would write it, on one thread.
// `peer_asio --tls DIR` encrypts the connections. With `--busy`, another task computes all the
// time.
#include <array>
#include <asio.hpp>
#include <asio/ssl.hpp>
#include <cstdio>
#include <optional>

#include "bench/echo/busy_task.h"
#include "bench/echo/tls_context.h"

namespace {

using asio::ip::tcp;

template <class Stream>
asio::awaitable<void> echo(Stream& stream) {
  std::array<char, 32768> buffer;
  for (;;) {
    const std::size_t count =
        co_await stream.async_read_some(asio::buffer(buffer), asio::use_awaitable);
    co_await asio::async_write(stream, asio::buffer(buffer, count), asio::use_awaitable);
  }
}

asio::awaitable<void> handle(tcp::socket socket, asio::ssl::context* tls) {
  socket.set_option(tcp::no_delay(true));
  try {
    if (tls == nullptr) {
      co_await echo(socket);
    } else {
      asio::ssl::stream<tcp::socket> stream(std::move(socket), *tls);
      co_await stream.async_handshake(asio::ssl::stream_base::server, asio::use_awaitable);
      co_await echo(stream);
    }
  } catch (const std::system_error&) {  // the end of the stream, too, arrives as an exception
  }
}

asio::awaitable<void> accept_clients(tcp::acceptor& acceptor, asio::ssl::context* tls) {
  for (;;) {
    tcp::socket socket = co_await acceptor.async_accept(asio::use_awaitable);
    asio::co_spawn(acceptor.get_executor(), handle(std::move(socket), tls), asio::detached);
  }
}

asio::awaitable<void> compute(asio::io_context& context) {
  for (;;) {
    compute_one_step();
    co_await asio::post(context, asio::use_awaitable);
  }
}

}  // namespace

int main(int argc, char** argv) {
  std::optional<asio::ssl::context> tls;
  if (argc == 3) tls.emplace(make_tls_context(TLS_server_method(), argv[2]));
  asio::io_context context(1);
  tcp::acceptor acceptor(context, {asio::ip::address_v4::loopback(), 0});
  std::printf("port=%d\n", static_cast<int>(acceptor.local_endpoint().port()));
  std::fflush(stdout);
  asio::signal_set stop(context, SIGTERM);
  stop.async_wait([&](std::error_code, int) { context.stop(); });
  asio::co_spawn(context, accept_clients(acceptor, tls ? &*tls : nullptr), asio::detached);
  if (argc == 2) asio::co_spawn(context, compute(context), asio::detached);
  context.run();
}
