// One server of a cluster that replicates 64-byte entries and applies nothing, or runs tally.h.
//
//   commit_server --id N --members 1=HOST:PORT,... --data DIR [--memory] [--sync-delay
//   MICROSECONDS] [--by-hand | --typed]
//
// Methods over RPC: `commit([bytes])`, which answers once the entry is committed; `role()`;
// `stored()` → [writes, entries]; and `load(in_flight, milliseconds)` → [proposals, p50, p99, p99.9
// in microseconds], which makes this server propose to itself.
#include <getopt.h>

#include <cstdio>
#include <cstdlib>
#include <map>
#include <memory>
#include <sstream>
#include <string>
#include <vector>

#include <coracle/net/tcp.h>
#include <coracle/raft/disk_storage.h>
#include <coracle/raft/node.h>
#include <coracle/raft/proposal_errors.h>
#include <coracle/raft/rpc_transport.h>
#include <coracle/raft/service_server.h>
#include <coracle/runtime/allocator.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/task_group.h>
#include "bench/commit/latencies.h"
#include "bench/commit/load_result.h"
#include "bench/commit/storages.h"
#include "bench/commit/tally.h"

namespace {

using namespace coracle;
using namespace coracle::bench::commit;
using raft::SharedBytes;

struct Settings {
  raft::ServerId id = 1;
  std::map<raft::ServerId, net::Address> members;
  std::string data;
  bool memory = false;
  bool by_hand = false;
  bool typed = false;
  Duration sync_delay{};
};

class NothingToApply final : public raft::StateMachine {
 public:
  Task<std::vector<SharedBytes>> apply(std::span<const raft::Command> commands) override {
    co_return std::vector<SharedBytes>(commands.size());
  }
};

template <class Propose>
Task<> propose_until(const Propose& propose, TimePoint end, Latencies& took) {
  while (now() < end) {
    const TimePoint begin = now();
    co_await propose();
    took.add(now() - begin);
  }
}

template <class Propose>
Task<LoadResult> load(const Propose& propose, std::uint64_t in_flight, std::uint64_t milliseconds) {
  Latencies took;
  const TimePoint end = now() + std::chrono::milliseconds(milliseconds);
  co_await task_group([&](TaskGroup& group) -> Task<> {
    for (std::uint64_t i = 0; i < in_flight; ++i) {
      group.spawn("propose", propose_until<Propose>, std::cref(propose), end, std::ref(took));
    }
    co_return;
  });
  co_return result_of(took);
}

// All methods but `commit`. Without `stored`, nothing is counted.
template <class Propose>
void add_methods(net::RpcServer& server, raft::Node& node, Propose propose,
                 const Stored* stored = nullptr) {
  server.handle("role", [&node] { return std::string(node.status().role); });
  server.handle("load", [propose](std::uint64_t in_flight, std::uint64_t milliseconds) {
    return load(propose, in_flight, milliseconds);
  });
  server.handle("stored", [stored] {
    const Stored counts = stored == nullptr ? Stored() : *stored;
    return std::vector<std::uint64_t>{counts.writes, counts.entries};
  });
}

Task<bool> commit_one(raft::Node& node, std::string entry) {
  co_await node.propose(SharedBytes(entry));
  co_return true;
}

const Commit kCommit{std::string(64, 'x')};
const raft::Options kOptions{.timing = {.heartbeat = std::chrono::milliseconds(200),
                                        .timeout_min = std::chrono::milliseconds(1000),
                                        .timeout_max = std::chrono::milliseconds(1500)}};

raft::Addresses addresses_of(const Settings& settings) {
  raft::Addresses addresses;
  for (const auto& [id, address] : settings.members) addresses[id] = address.to_string();
  return addresses;
}

Task<> serve_with(const Settings& settings, raft::Storage& inner) {
  CountingStorage storage(inner, settings.sync_delay);
  raft::RpcTransport transport(net::TcpListener::listen(settings.members.at(settings.id)));
  NothingToApply machine;
  const raft::Addresses members = addresses_of(settings);
  raft::Node node(storage, members, transport, machine, kOptions);
  const SharedBytes entry(kCommit.payload);
  add_methods(transport.server(), node, [&] { return node.propose(entry); }, &storage.stored());
  transport.server().handle(
      "commit", [&node](Commit commit) { return commit_one(node, std::move(commit.payload)); });
  co_await node.run();
}

Task<bool> decoded(Task<SharedBytes> proposal) {
  const SharedBytes result = co_await std::move(proposal);
  co_return raft::unpack<bool>(result).value();
}

Task<> serve_by_hand(const Settings& settings) {
  raft::DiskStorage storage = co_await raft::DiskStorage::open(settings.data, settings.id);
  raft::RpcTransport transport(net::TcpListener::listen(settings.members.at(settings.id)));
  TallyByHand machine;
  raft::Node node(storage, addresses_of(settings), transport, machine, kOptions);
  raft::ClientService clients(node);
  add_methods(transport.server(), node, [&] { return decoded(node.propose(raft::pack(kCommit))); });
  transport.server().handle("commit", [&](Commit commit, std::optional<raft::SessionCommand> once) {
    return decoded(clients.propose(raft::pack(commit), once));
  });
  co_await node.run();
}

Task<> serve_typed(const Settings& settings) {
  raft::Service<TypedTally> tally("tally");
  tally.command<Commit>("commit");
  tally.on_start([](raft::ServiceServer& server) {
    add_methods(server.rpc(), server.node(), [&server] { return server.call<bool>(kCommit); });
  });
  raft::ServerSetup setup{.id = settings.id, .data = settings.data, .options = kOptions};
  setup.members.insert(settings.members.begin(), settings.members.end());
  co_await tally.serve(setup);
}

Task<> serve(const Settings& settings) {
  if (settings.typed) {
    co_await serve_typed(settings);
  } else if (settings.by_hand) {
    co_await serve_by_hand(settings);
  } else if (settings.memory) {
    MemoryStorage storage(settings.id, raft::founded_by(addresses_of(settings)));
    co_await serve_with(settings, storage);
  } else {
    const raft::Membership members = raft::founded_by(addresses_of(settings));
    raft::DiskStorage storage =
        co_await raft::DiskStorage::open_founded(settings.data, settings.id, members);
    co_await serve_with(settings, storage);
  }
}

std::map<raft::ServerId, net::Address> parse_members(const std::string& text) {
  std::map<raft::ServerId, net::Address> members;
  std::istringstream all(text);
  for (std::string one; std::getline(all, one, ',');) {
    const std::size_t equals = one.find('=');
    const auto address = net::Address::parse(one.substr(equals + 1));
    if (equals == std::string::npos || !address) return {};
    members.emplace(std::stoull(one.substr(0, equals)), *address);
  }
  return members;
}

int usage() {
  std::fputs(
      "usage: commit_server --id N --members 1=HOST:PORT,... --data DIR [--memory] "
      "[--sync-delay MICROSECONDS] [--by-hand | --typed]\n",
      stderr);
  return 2;
}

}  // namespace

int main(int argc, char** argv) {
  Settings settings;
  const std::vector<option> known = {{"id", required_argument, nullptr, 'i'},
                                     {"members", required_argument, nullptr, 'm'},
                                     {"data", required_argument, nullptr, 'd'},
                                     {"memory", no_argument, nullptr, 'n'},
                                     {"sync-delay", required_argument, nullptr, 's'},
                                     {"by-hand", no_argument, nullptr, 'h'},
                                     {"typed", no_argument, nullptr, 't'},
                                     {nullptr, 0, nullptr, 0}};
  for (int flag = 0; (flag = getopt_long(argc, argv, "", known.data(), nullptr)) != -1;) {
    switch (flag) {
      case 'i': settings.id = std::strtoull(optarg, nullptr, 10); break;
      case 'm': settings.members = parse_members(optarg); break;
      case 'd': settings.data = optarg; break;
      case 'h': settings.by_hand = true; break;
      case 't': settings.typed = true; break;
      case 'n': settings.memory = true; break;
      case 's':
        settings.sync_delay = std::chrono::microseconds(std::strtoull(optarg, nullptr, 10));
        break;
      default: return usage();
    }
  }
  const bool has_data = settings.memory || !settings.data.empty();
  if (!settings.members.contains(settings.id) || !has_data) return usage();
  RunOptions options;
  options.log_level = LogLevel::warn;
  tune_allocator();  // as `serve` does
  run(serve(settings), options);
  return 0;
}
