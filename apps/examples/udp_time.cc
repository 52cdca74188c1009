// Answers datagrams with the time: udp_time HOST:PORT [--echo]. Ctrl-C stops it.
#include <iostream>

#include <coracle/net/resolve.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/flags.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/run.h>
#include "apps/examples/time_service.h"

using namespace coracle;

Task<> serve(std::string where, Answer answer) {
  const auto addresses = co_await net::resolve(where);
  auto socket = net::UdpSocket::bind(addresses.front());
  log_info("listening address={}", socket.local_address().to_string());
  co_await answer_questions(std::move(socket), answer);
}

int main(int argc, char** argv) try {
  Flags flags("Sends each datagram back with the time of day added. Ctrl-C stops it.");
  std::string where;
  bool echo = false;
  flags.add("address", where, "HOST:PORT to listen on").required();
  flags.add("--echo", echo, "Sends each datagram back unchanged");
  if (const auto exit_code = flags.parse(argc, argv)) return *exit_code;
  run(serve(where, echo ? Answer::echo : Answer::time));
} catch (const Error& error) {
  std::cerr << "udp_time: " << error.what() << '\n';
  return 1;
}
