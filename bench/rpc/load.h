// What the clients for Coracle and for gRPC share: their options, and what they print. All are
// called like this, and keep a constant number of calls in flight:
//
//   load --port P --connections N --in-flight N --bytes B --seconds S [--warmup S] --server-pid P
#pragma once

#include <getopt.h>
#include <time.h>

#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstdlib>

namespace bench::rpc {

struct LoadOptions {
  int port = 0;
  std::size_t connections = 1;
  std::size_t in_flight = 1;  // over all connections; some may be idle
  std::size_t bytes = 64;
  double seconds = 1;
  double warmup = 0.2;
  int server_pid = 0;
};

// Ends the process if the options are wrong.
inline LoadOptions parse_options(int argc, char** argv) {
  LoadOptions options;
  const option names[] = {{"port", required_argument, nullptr, 'p'},
                          {"connections", required_argument, nullptr, 'c'},
                          {"in-flight", required_argument, nullptr, 'f'},
                          {"bytes", required_argument, nullptr, 'b'},
                          {"seconds", required_argument, nullptr, 's'},
                          {"warmup", required_argument, nullptr, 'w'},
                          {"server-pid", required_argument, nullptr, 'i'},
                          {nullptr, 0, nullptr, 0}};
  for (int name; (name = getopt_long(argc, argv, "", names, nullptr)) != -1;) {
    if (name == 'p') options.port = std::atoi(optarg);
    if (name == 'c') options.connections = std::strtoul(optarg, nullptr, 10);
    if (name == 'f') options.in_flight = std::strtoul(optarg, nullptr, 10);
    if (name == 'b') options.bytes = std::strtoul(optarg, nullptr, 10);
    if (name == 's') options.seconds = std::strtod(optarg, nullptr);
    if (name == 'w') options.warmup = std::strtod(optarg, nullptr);
    if (name == 'i') options.server_pid = std::atoi(optarg);
    if (name == '?') std::exit(2);
  }
  if (options.port == 0 || options.server_pid == 0 || options.connections == 0 ||
      options.in_flight == 0) {
    std::fputs("load: --port, --server-pid, --connections >= 1 and --in-flight >= 1 are needed\n",
               stderr);
    std::exit(2);
  }
  return options;
}

// How far client and server are at one moment.
class Progress {
 public:
  Progress(int server_pid, std::uint64_t calls) : calls_(calls), now_ns_(read(CLOCK_MONOTONIC)) {
    clockid_t cpu{};
    if (clock_getcpuclockid(server_pid, &cpu) != 0) {
      std::fputs("load: there is no such server\n", stderr);
      std::exit(1);
    }
    cpu_ns_ = read(cpu);
  }

  // Prints the figures of the time since `begin`, as one line of key=value pairs.
  void print_since(const Progress& begin) const {
    const auto calls = static_cast<double>(calls_ - begin.calls_);
    std::printf("calls=%.0f per_second=%.1f cpu_ns=%.1f client_cpu_ns=%.1f\n", calls,
                calls * 1e9 / static_cast<double>(now_ns_ - begin.now_ns_),
                static_cast<double>(cpu_ns_ - begin.cpu_ns_) / calls,
                static_cast<double>(client_cpu_ns_ - begin.client_cpu_ns_) / calls);
  }

 private:
  static std::int64_t read(clockid_t clock) {
    timespec time{};
    clock_gettime(clock, &time);
    return std::int64_t{time.tv_sec} * 1'000'000'000 + time.tv_nsec;
  }

  std::uint64_t calls_;
  std::int64_t now_ns_;
  std::int64_t cpu_ns_ = 0;  // of all threads of the server
  std::int64_t client_cpu_ns_ = read(CLOCK_PROCESS_CPUTIME_ID);
};

}  // namespace bench::rpc
