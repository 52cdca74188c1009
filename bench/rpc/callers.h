// What Coracle's clients for both protocols do: see load.h.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <exception>
#include <stdexcept>
#include <string>

#include <coracle/runtime/run.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task_group.h>
#include "bench/rpc/load.h"

namespace bench::rpc {

// Keeps the calls in flight, and prints the figures. `echo(connection, message)` makes one call,
// and returns the answer.
template <class Echo>
coracle::Task<> measure_calls(const LoadOptions& options, Echo echo) {
  const std::string message(options.bytes, 'x');
  std::uint64_t answered = 0;
  bool is_over = false;
  const auto keep_calling = [&](std::size_t connection) -> coracle::Task<> {
    while (!is_over) {
      const std::string answer = co_await echo(connection, message);
      if (answer != message) throw std::runtime_error("the server did not echo what was sent");
      ++answered;
    }
  };
  co_await coracle::task_group([&](coracle::TaskGroup& group) -> coracle::Task<> {
    for (std::size_t i = 0; i < options.in_flight; ++i)
      group.spawn("call", keep_calling, i % options.connections);
    co_await coracle::sleep_for(std::chrono::duration<double>(options.warmup));
    const Progress begin(options.server_pid, answered);
    co_await coracle::sleep_for(std::chrono::duration<double>(options.seconds));
    Progress(options.server_pid, answered).print_since(begin);
    is_over = true;
  });
}

// Returns    the exit status of the client.
inline int run_client(int argc, char** argv, coracle::Task<> (*measure)(const LoadOptions&)) {
  const LoadOptions options = parse_options(argc, argv);
  try {
    coracle::run_to_end(measure(options));
  } catch (const std::exception& error) {
    std::fprintf(stderr, "load: %s\n", error.what());
    return 1;
  }
  return 0;
}

}  // namespace bench::rpc
