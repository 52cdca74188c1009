// A chat room: chat_server HOST:PORT [--queue 256]. Ctrl-C stops it.
#include <iostream>

#include <coracle/net/resolve.h>
#include <coracle/runtime/flags.h>
#include <coracle/runtime/run.h>
#include "apps/examples/chat_room.h"

using namespace coracle;

Task<> chat(std::string where, std::size_t queue) {
  const auto addresses = co_await net::resolve(where);
  auto listener = net::TcpListener::listen(addresses.front());
  log_info("listening address={}", listener.local_address().to_string());
  co_await serve_chat(listener, queue);
}

int main(int argc, char** argv) try {
  Flags flags("Runs a chat room that people join with `nc`. Ctrl-C stops it.");
  std::string where;
  std::size_t queue = 256;
  flags.add("address", where, "HOST:PORT to listen on").required();
  flags.add("--queue", queue, "Lines that may wait for a member; one more disconnects it")
      .between(1, 1'000'000);
  if (const auto exit_code = flags.parse(argc, argv)) return *exit_code;
  run(chat(where, queue));
} catch (const Error& error) {
  std::cerr << "chat_server: " << error.what() << '\n';
  return 1;
}
