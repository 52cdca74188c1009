// The echo server, as a user of Coracle would write it. `echo_coracle --tls DIR` encrypts the
// connections. With `--busy`, another task computes all the time.
#include <array>
#include <cstdio>
#include <optional>
#include <string>
#include <utility>

#include <coracle/net/serve.h>
#include <coracle/net/tcp.h>
#include <coracle/net/tls.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/sleep.h>
#include "bench/echo/busy_task.h"

namespace {

using namespace coracle;

Task<> echo(net::TcpStream client) {
  std::array<std::byte, 32768> buffer;
  for (;;) {
    const std::size_t count = co_await client.read(buffer);
    if (count == 0) co_return;
    co_await client.write(std::span(buffer).first(count));
  }
}

Task<> compute() {
  for (;;) {
    compute_one_step();
    co_await yield();
  }
}

net::TlsOptions certificates_in(const std::string& directory) {
  net::TlsOptions options;
  options.certificate = directory + "/tls.crt";
  options.key = directory + "/tls.key";
  options.authorities = directory + "/ca.crt";
  options.clients_need_certificates = true;
  return options;
}

Task<> serve_echo(const char* certificates) {
  std::optional<net::Tls> tls;
  if (certificates != nullptr) tls.emplace(certificates_in(certificates));
  net::TcpListener listener = net::TcpListener::listen(net::Address::loopback(0));
  std::printf("port=%d\n", static_cast<int>(listener.local_address().port()));
  std::fflush(stdout);
  co_await net::serve(listener, echo, {.encryption = tls ? &*tls : nullptr});
}

}  // namespace

int main(int argc, char** argv) {
  const auto main = [](const char* certificates, bool is_busy) -> Task<> {
    co_await task_group([&](TaskGroup& group) -> Task<> {
      if (is_busy) group.spawn("compute", compute);
      co_await serve_echo(certificates);
    });
  };
  run(main(argc == 3 ? argv[2] : nullptr, /*is_busy=*/argc == 2));
}
