// One of three processes, each with one server of every Raft group, all on one event loop. Prints
// `leads GROUP` when a leadership begins, and `resigns GROUP` when it ends.
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <string>
#include <utility>
#include <vector>

#include <coracle/net/tcp.h>
#include <coracle/raft/disk_storage.h>
#include <coracle/raft/node.h>
#include <coracle/raft/replicated_map.h>
#include <coracle/raft/rpc_transport.h>
#include <coracle/runtime/canceled.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task_group.h>

namespace {

namespace net = coracle::net;
namespace raft = coracle::raft;
using coracle::Task;

constexpr raft::ServerId kProcesses = 3;
// Each log reserves a whole segment: by default, 1,000 groups would take 47 GiB of the disk.
constexpr raft::DiskLogOptions kSmallSegments{.segment_bytes = 256 << 10};

struct Group {
  int number = 0;
  net::TcpListener listener;
  raft::Addresses members{};
};

void report(const char* what, int group) {
  std::printf("%s %d\n", what, group);
  std::fflush(stdout);
}

Task<> report_leadership(int group) {
  coracle::Event never;
  report("leads", group);
  try {
    co_await never.wait();
  } catch (const coracle::Canceled&) {
    report("resigns", group);
    throw;
  }
}

Task<> serve_group(raft::ServerId id, Group group, raft::Options options) {
  const std::string directory = std::to_string(id) + "-" + std::to_string(group.number);
  raft::DiskStorage storage = co_await raft::DiskStorage::open(directory, id, kSmallSegments);
  raft::RpcTransport transport(std::move(group.listener));
  raft::ReplicatedMap map;
  raft::Node node(storage, group.members, transport, map, options);
  const auto lead = [&](const raft::Leadership&) { return report_leadership(group.number); };
  co_await coracle::when_all(node.run(), node.while_leading(lead));
}

// The kernel chooses the ports, so the processes tell each other their addresses in files.
Task<> exchange_addresses(raft::ServerId id, std::vector<Group>& groups) {
  const auto path = [](raft::ServerId server) { return std::to_string(server) + ".addresses"; };
  std::ofstream own(path(id) + ".new");
  for (const Group& group : groups) own << group.listener.local_address().to_string() << '\n';
  own.close();
  std::filesystem::rename(path(id) + ".new", path(id));
  for (raft::ServerId server = 1; server <= kProcesses; ++server) {
    while (!std::filesystem::exists(path(server))) {
      co_await coracle::sleep_for(std::chrono::milliseconds(5));
    }
    std::ifstream file(path(server));
    for (Group& group : groups) file >> group.members[server];
  }
}

Task<> serve_groups(raft::ServerId id, int count, raft::Options options) {
  std::vector<Group> groups;
  for (int number = 1; number <= count; ++number) {
    groups.push_back({number, net::TcpListener::listen(net::Address::loopback(0))});
  }
  co_await exchange_addresses(id, groups);
  co_await coracle::task_group([&](coracle::TaskGroup& tasks) -> Task<> {
    for (Group& group : groups) tasks.spawn("group", serve_group, id, std::move(group), options);
    co_return;
  });
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 4) {
    std::fputs("usage: groups_server ID GROUPS TIMEOUT_FACTOR, in a shared directory\n", stderr);
    return 2;
  }
  const int factor = std::stoi(argv[3]);
  raft::Options options;
  options.timing.heartbeat *= factor;
  options.timing.timeout_min *= factor;
  options.timing.timeout_max *= factor;
  coracle::RunOptions quiet;
  quiet.log_level = coracle::LogLevel::error;
  coracle::run(serve_groups(std::stoull(argv[1]), std::stoi(argv[2]), options), quiet);
  return 0;
}
