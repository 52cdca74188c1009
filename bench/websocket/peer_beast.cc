// An echo and a broadcast with Boost.Beast: callbacks on one thread, without locks or timeouts.
#include <deque>
#include <iostream>
#include <list>
#include <memory>
#include <utility>

#include <boost/asio/ip/tcp.hpp>
#include <boost/beast/core.hpp>
#include <boost/beast/websocket.hpp>

namespace {

namespace asio = boost::asio;
namespace beast = boost::beast;
using Socket = asio::basic_stream_socket<asio::ip::tcp, asio::io_context::executor_type>;

// Sessions last as long as the process.
struct Session {
  explicit Session(Socket socket, std::list<Session>& sessions)
      : stream(std::move(socket)), all(sessions) {
    beast::http::request<beast::http::empty_body> request;
    stream.next_layer().set_option(asio::ip::tcp::no_delay(true));
    beast::http::read(stream.next_layer(), buffer, request);
    is_echo = request.target() == "/echo";
    stream.auto_fragment(false);
    stream.accept(request);
    read();
  }

  void read() {
    buffer.clear();
    stream.async_read(buffer, [this](beast::error_code failed, std::size_t) {
      if (failed) return;
      if (is_echo) {
        stream.text(stream.got_text());
        return stream.async_write(buffer.data(),
                                  [this](beast::error_code, std::size_t) { read(); });
      }
      const auto message = std::make_shared<std::string>(beast::buffers_to_string(buffer.data()));
      for (Session& each : all) {
        each.queue.push_back(message);
        if (each.queue.size() == 1) each.write();
      }
      read();
    });
  }

  void write() {
    stream.async_write(asio::buffer(*queue.front()), [this](beast::error_code, std::size_t) {
      queue.pop_front();
      if (!queue.empty()) write();
    });
  }

  beast::websocket::stream<Socket, /*deflateSupported=*/false> stream;
  std::list<Session>& all;
  beast::flat_buffer buffer;
  std::deque<std::shared_ptr<std::string>> queue;
  bool is_echo = false;
};

}  // namespace

int main(int count, char**) {
  if (count > 1)
    return !(std::cout << BOOST_VERSION / 100000 << "." << BOOST_VERSION / 100 % 1000 << "\n");
  asio::io_context loop(BOOST_ASIO_CONCURRENCY_HINT_UNSAFE);
  asio::ip::tcp::acceptor listener(loop, {asio::ip::address_v4::loopback(), 0});
  std::list<Session> sessions;
  const std::function<void()> accept = [&] {
    listener.async_accept(loop, [&](beast::error_code failed, Socket socket) {
      if (!failed) sessions.emplace_back(std::move(socket), sessions);
      accept();
    });
  };
  accept();
  std::cout << "port=" << listener.local_endpoint().port() << std::endl;
  loop.run();
}
