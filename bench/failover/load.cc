// Writes small values to a cluster of `coracle serve`, until standard input ends. Prints `ready`
// once it is connected. At the end it prints a line for each write: when it was sent, when it ended
// (both in nanoseconds of CLOCK_MONOTONIC), and `ok` or the error.
//
//   failover_load SERVER...     connects to the first one first; with TLS if CORACLE_TLS is set
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <functional>
#include <string>
#include <vector>

#include <coracle/net/host_port.h>
#include <coracle/raft/tls_flag.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/pipe_reader.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task_group.h>
#include "apps/cli/map/map_client.h"

namespace {

using namespace coracle;
using app::MapClient;

constexpr int kWriters = 4;
constexpr std::size_t kValueBytes = 64;
// Leaves the servers some of the machine: they share it with the clients.
constexpr Duration kPause = std::chrono::milliseconds(1);

struct Write {
  std::int64_t sent;
  std::int64_t ended;
  std::string outcome;
};

// The driver compares it with its own clock. The loop's clock is CLOCK_BOOTTIME.
std::int64_t monotonic() {
  const auto time = std::chrono::steady_clock::now().time_since_epoch();
  return std::chrono::nanoseconds(time).count();
}

Task<> write(MapClient& client, std::string key, const bool& stops, std::vector<Write>& writes) {
  const std::string value(kValueBytes, 'x');
  while (!stops) {
    const std::int64_t sent = monotonic();
    std::string outcome = "ok";
    try {
      co_await client.put(key, value);
    } catch (const Error& error) {
      outcome = error.what();
    }
    writes.push_back({.sent = sent, .ended = monotonic(), .outcome = std::move(outcome)});
    co_await sleep_for(kPause);
  }
}

Task<> load(const std::vector<net::HostPort>& servers) {
  const raft::TlsFlag tls = raft::TlsFlag::from_environment();
  MapClient client(servers, {.encryption = tls.encryption()});
  co_await client.put("ready", "");
  std::puts("ready");
  std::fflush(stdout);

  std::vector<Write> writes;
  bool stops = false;
  co_await task_group([&](TaskGroup& group) -> Task<> {
    for (int writer = 0; writer < kWriters; ++writer) {
      group.spawn("write", write, std::ref(client), "writer " + std::to_string(writer),
                  std::cref(stops), std::ref(writes));
    }
    PipeReader input = PipeReader::standard_input();
    co_await input.read_to_end();
    stops = true;
  });
  co_await client.close();
  for (const Write& each : writes) {
    std::printf("%lld %lld %s\n", static_cast<long long>(each.sent),
                static_cast<long long>(each.ended), each.outcome.c_str());
  }
  std::fflush(stdout);
  std::_Exit(0);  // run() would first wait for seconds for a server that does not answer
}

}  // namespace

int main(int argc, char** argv) {
  std::vector<net::HostPort> servers;
  for (int i = 1; i < argc; ++i) {
    const auto server = net::HostPort::parse(argv[i]);
    if (server) servers.push_back(*server);
  }
  if (servers.empty() || servers.size() + 1 != static_cast<std::size_t>(argc)) {
    std::fputs("usage: failover_load HOST:PORT...\n", stderr);
    return 2;
  }
  RunOptions options;
  options.log_level = LogLevel::warn;
  try {
    run_to_end(load(servers), options);
  } catch (const std::exception& error) {
    std::fprintf(stderr, "failover_load: %s\n", error.what());
    return 1;
  }
  return 0;
}
