// A shared library with Coracle in it. Its function echoes a byte over TCP, and doubles it on a
// worker thread.
#include <array>

#include <coracle/net/tcp.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/run_blocking.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/timeout.h>

namespace {

namespace net = coracle::net;
using namespace std::chrono_literals;

coracle::Task<int> send_and_double(int number) {
  net::TcpListener listener = net::TcpListener::listen(net::Address::loopback(0));
  net::TcpStream client = co_await net::TcpStream::connect(listener.local_address());
  net::TcpStream server = co_await listener.accept();
  const std::array sent{static_cast<std::byte>(number)};
  std::array<std::byte, 1> received{};
  co_await client.write(sent);
  co_await server.read(received);
  const bool has_slept = co_await coracle::try_for(1ms, coracle::sleep_for(1h));  // which throws
  if (has_slept) co_return -1;
  co_return co_await coracle::run_blocking([&] { return 2 * static_cast<int>(received[0]); });
}

}  // namespace

extern "C" int doubled(int number) { return coracle::run(send_and_double(number)).value_or(-1); }
