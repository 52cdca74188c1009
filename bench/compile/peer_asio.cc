// An echo server, as a user of Asio's coroutines would write it. Does less than the one in
// echo_coracle.cc, which also has an idle timeout.
#include <array>
#include <asio.hpp>
#include <cstddef>
#include <system_error>
#include <utility>

using asio::ip::tcp;

asio::awaitable<void> echo(tcp::socket peer) {
  std::array<std::byte, 16 * 1024> buffer;
  try {
    for (;;) {
      const std::size_t bytes =
          co_await peer.async_read_some(asio::buffer(buffer), asio::use_awaitable);
      co_await asio::async_write(peer, asio::buffer(buffer, bytes), asio::use_awaitable);
    }
  } catch (const std::system_error&) {  // the end of the stream, too, arrives as an exception
  }
}

asio::awaitable<void> serve_echo(tcp::acceptor& acceptor) {
  for (;;) {
    tcp::socket peer = co_await acceptor.async_accept(asio::use_awaitable);
    asio::co_spawn(acceptor.get_executor(), echo(std::move(peer)), asio::detached);
  }
}

int main() {
  asio::io_context context(1);
  tcp::acceptor acceptor(context, {asio::ip::address_v4::loopback(), 7000});
  asio::signal_set stop(context, SIGINT, SIGTERM);
  stop.async_wait([&](std::error_code, int) { context.stop(); });
  asio::co_spawn(context, serve_echo(acceptor), asio::detached);
  context.run();
}
