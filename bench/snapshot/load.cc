// Writes to a cluster of `coracle serve` at a constant rate, and takes snapshots.
//
//   snapshot_load ADDRESS fill KEYS VALUE_BYTES
//     writes every key once
//   snapshot_load ADDRESS write KEYS VALUE_BYTES RATE MILLISECONDS
//     writes random keys, RATE of them per second; SIGUSR1 ends it early
//   snapshot_load ADDRESS snapshot
//     has this server take a snapshot
//
// `fill_typed` and `write_typed` do the same to a cluster of scheduler.cc. Prints one line of JSON.
#include <algorithm>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include <coracle/net/rpc.h>
#include <coracle/raft/client_backup.h>
#include <coracle/raft/tls_flag.h>
#include <coracle/runtime/random.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task_group.h>
#include "apps/cli/map/map_client.h"
#include "bench/commit/latencies.h"

namespace {

using namespace coracle;
using Shared = std::shared_ptr<raft::Client>;
using bench::commit::Latencies;

struct Settings {
  net::HostPort address{"", 0};
  std::string what;
  bool is_typed = false;
  std::vector<std::uint64_t> numbers;
};

// A server works on 64 calls of one connection at a time.
constexpr std::uint64_t kClients = 16;
constexpr std::uint64_t kWriters = 64 * kClients;

constexpr Duration kWarmUp = std::chrono::seconds(1);

struct Written {
  Latencies took;
  Duration longest{};
};

volatile std::sig_atomic_t ends_early = 0;

Task<> put(const Shared& client, const Settings& settings, std::uint64_t key) {
  const std::pair pair(std::to_string(key), std::string(settings.numbers[1], 'x'));
  if (settings.is_typed) {
    co_await client->write<std::uint64_t>("put", pair);
  } else {
    app::MapClient map(client);
    co_await map.put(pair.first, pair.second);
  }
}

Task<> fill(const Shared& client, const Settings& settings, std::uint64_t first) {
  for (std::uint64_t key = first; key < settings.numbers[0]; key += kWriters) {
    co_await put(client, settings, key);
  }
}

// A write that is late counts from when it was due, so that a pause of the server shows in all
// writes that it delayed. The first ones do not count, because the clients are still connecting.
Task<> write(const Shared& client, const Settings& settings, std::uint64_t writer,
             Written& written) {
  const Duration pause = std::chrono::nanoseconds(std::chrono::seconds(kWriters)) /
                         static_cast<std::int64_t>(settings.numbers[2]);
  TimePoint due = now() + pause * static_cast<std::int64_t>(writer) / kWriters;
  const TimePoint begin = now() + kWarmUp;
  const TimePoint end = begin + std::chrono::milliseconds(settings.numbers[3]);
  for (; due < end && ends_early == 0; due += pause) {
    co_await sleep_until(due);
    co_await put(client, settings, rng().below(settings.numbers[0]));
    if (due < begin) continue;
    const Duration took = now() - due;
    written.took.add(took);
    written.longest = std::max(written.longest, took);
  }
}

Task<> load(const Settings& settings) {
  const raft::TlsFlag tls = raft::TlsFlag::from_environment();
  raft::ClientOptions options{.encryption = tls.encryption()};
  options.timeout = std::chrono::minutes(5);
  options.attempt_timeout = std::chrono::seconds(30);
  std::vector<Shared> clients;
  while (clients.size() < kClients) {
    clients.push_back(
        std::make_shared<raft::Client>(std::vector<net::HostPort>{settings.address}, options));
  }
  Written written;
  const TimePoint begin = now();
  co_await task_group([&](TaskGroup& group) -> Task<> {
    for (std::uint64_t writer = 0; writer < kWriters; ++writer) {
      const Shared& client = clients[writer % kClients];
      if (settings.what == "fill") {
        group.spawn("fill", fill, std::cref(client), std::cref(settings), writer);
      } else {
        group.spawn("write", write, std::cref(client), std::cref(settings), writer,
                    std::ref(written));
      }
    }
    co_return;
  });
  const double seconds = std::chrono::duration<double>(now() - begin - kWarmUp).count();
  const double longest = std::chrono::duration<double, std::milli>(written.longest).count();
  std::printf(
      "{\"seconds\": %.3f, \"writes\": %llu, \"p50_ms\": %.3f, \"p99_ms\": %.3f, "
      "\"longest_ms\": %.3f}\n",
      seconds, static_cast<unsigned long long>(written.took.total()),
      written.took.percentile(0.5) / 1000, written.took.percentile(0.99) / 1000, longest);
}

Task<> take_snapshot(const Settings& settings) {
  net::RpcClientOptions patient;
  patient.call_timeout = std::chrono::minutes(30);
  net::RpcClient client = co_await net::RpcClient::connect(settings.address, patient);
  const TimePoint begin = now();
  const auto taken = co_await client.call_reserved<raft::BackupInfo>("take_backup");
  std::printf("{\"seconds\": %.3f, \"bytes\": %llu}\n",
              std::chrono::duration<double>(now() - begin).count(),
              static_cast<unsigned long long>(taken.bytes));
}

}  // namespace

int main(int argc, char** argv) {
  Settings settings;
  const auto address = argc > 2 ? net::HostPort::parse(argv[1]) : std::nullopt;
  if (address) settings.address = *address;
  settings.what = argc > 2 ? argv[2] : "";
  settings.is_typed = settings.what.ends_with("_typed");
  if (settings.is_typed) settings.what.erase(settings.what.rfind('_'));
  std::signal(SIGUSR1, [](int) { ends_early = 1; });
  for (int i = 3; i < argc; ++i) settings.numbers.push_back(std::strtoull(argv[i], nullptr, 10));
  const std::size_t wanted = settings.what == "fill" ? 2 : settings.what == "write" ? 4 : 0;
  const bool is_known = wanted > 0 || settings.what == "snapshot";
  const bool has_zero = std::ranges::count(settings.numbers, 0U) > 0;
  if (!address || !is_known || settings.numbers.size() != wanted || has_zero) {
    std::fputs(
        "usage: snapshot_load ADDRESS fill KEYS BYTES | write KEYS BYTES RATE MS | snapshot\n",
        stderr);
    return 2;
  }
  try {
    run_to_end(settings.what == "snapshot" ? take_snapshot(settings) : load(settings));
  } catch (const std::exception& error) {
    std::fprintf(stderr, "snapshot_load: %s\n", error.what());
    return 1;
  }
  return 0;
}
