// Asks udp_time for the time: udp_ask HOST:PORT [TEXT] [--count 1] [--timeout 1s] [--tries 3].
#include <iostream>

#include <coracle/net/resolve.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/flags.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/standard_output.h>
#include "apps/examples/time_service.h"

using namespace coracle;

void print(const TimeAnswer& answer) {
  const auto in_ms = [](Duration span) {
    return std::chrono::duration<double, std::milli>(span).count();
  };
  std::cout << "answer=" << quote(answer.text) << " tries=" << answer.tries
            << " round_trip_ms=" << in_ms(answer.round_trip);
  if (answer.ahead) std::cout << " clock_ahead_ms=" << in_ms(*answer.ahead);
  std::cout << std::endl;
}

Task<> ask(std::string where, std::string text, int count, AskOptions options) {
  const auto addresses = co_await net::resolve(where);
  auto socket = net::UdpSocket::connect(addresses.front());
  for (int number = 1; number <= count; ++number) {
    const std::string question = std::to_string(number) + " " + text;
    const auto answer = co_await ask_time(socket, question, options);
    if (!answer) throw TimedOut("ask", where);
    print(*answer);
  }
}

int main(int argc, char** argv) try {
  Flags flags("Asks a udp_time server for the time, and prints how far its clock is ahead.");
  std::string where;
  std::string text = "hello";
  int count = 1;
  AskOptions options;
  flags.add("address", where, "HOST:PORT of the server").required();
  flags.add("text", text, "Text to send, after a number");
  flags.add("--count", count, "Number of questions to ask").at_least(1);
  flags.add("--timeout", options.timeout, "How long to wait for an answer before a retry");
  flags.add("--tries", options.tries, "How often to send a question before giving up").at_least(1);
  if (const auto exit_code = flags.parse(argc, argv)) return *exit_code;
  run_to_end(ask(where, text, count, options));
  return finish_output(0);
} catch (const Error& error) {
  std::cerr << "udp_ask: " << error.what() << '\n';
  return 1;
}
