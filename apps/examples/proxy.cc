// Forwards connections: proxy LISTEN TARGET [--idle-timeout 60s] [--drain 10s]. Ctrl-C stops it.
#include <iostream>

#include <coracle/net/resolve.h>
#include <coracle/runtime/flags.h>
#include <coracle/runtime/run.h>
#include "apps/examples/relay.h"

using namespace coracle;

Task<> proxy(std::string where, std::string target, ProxyOptions options) {
  const auto targets = co_await net::resolve(target);  // fails early if the name is wrong
  const auto addresses = co_await net::resolve(where);
  auto listener = net::TcpListener::listen(addresses.front());
  log_info("listening address={} target={}", listener.local_address().to_string(),
           targets.front().to_string());
  co_await serve_proxy(listener, target, options);
}

int main(int argc, char** argv) try {
  Flags flags("Forwards each connection to another address. Ctrl-C stops it.");
  std::string where;
  std::string target;
  ProxyOptions options;
  flags.add("listen", where, "HOST:PORT to listen on").required();
  flags.add("target", target, "HOST:PORT to forward connections to").required();
  flags.add("--idle-timeout", options.idle_timeout,
            "Resets idle connections after this time; 0: never");
  flags.add("--drain", options.drain, "How long open connections may continue after Ctrl-C");
  if (const auto exit_code = flags.parse(argc, argv)) return *exit_code;
  if (options.idle_timeout <= Duration::zero()) options.idle_timeout = Duration::max();
  run(proxy(where, target, options));
} catch (const Error& error) {
  std::cerr << "proxy: " << error.what() << '\n';
  return 1;
}
