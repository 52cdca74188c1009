// A chat room: chat_server HOST:PORT [--queue 256] [--page HOST:PORT]. Ctrl-C stops it.
#include <iostream>

#include <coracle/net/resolve.h>
#include <coracle/runtime/flags.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/task_group.h>
#include "apps/examples/chat_page.h"
#include "apps/examples/chat_room.h"

using namespace coracle;

Task<> chat(std::string where, std::size_t queue, std::string page) {
  const auto addresses = co_await net::resolve(where);
  auto listener = net::TcpListener::listen(addresses.front());
  log_info("listening address={}", listener.local_address().to_string());
  co_await task_group([&](TaskGroup& group) -> Task<> {
    if (!page.empty()) {
      const auto found = co_await net::resolve(page);
      auto browsers = net::TcpListener::listen(found.front());
      log_info("page url=http://{}/", browsers.local_address().to_string());
      group.spawn("page", serve_chat_page, std::move(browsers), listener.local_address());
    }
    co_await serve_chat(listener, queue);
  });
}

int main(int argc, char** argv) try {
  Flags flags("Runs a chat room that people join with `nc`. Ctrl-C stops it.");
  std::string where;
  std::string page;
  std::size_t queue = 256;
  flags.add("address", where, "HOST:PORT to listen on").required();
  flags.add("--queue", queue, "Lines that may wait for a member; one more disconnects it")
      .between(1, 1'000'000);
  flags.add("--page", page, "HOST:PORT of a page with which browsers join");
  if (const auto exit_code = flags.parse(argc, argv)) return *exit_code;
  run(chat(where, queue, page));
} catch (const Error& error) {
  std::cerr << "chat_server: " << error.what() << '\n';
  return 1;
}
