// Making and deleting the files of the log takes long on some disks. Writes go on meanwhile.
#include <gtest/gtest.h>

#include <algorithm>
#include <span>
#include <string>
#include <vector>

#include <coracle/raft/disk_storage.h>
#include <coracle/raft/node.h>
#include <coracle/raft/replicated_map.h>
#include <coracle/runtime/sim/simulation.h>
#include <coracle/runtime/task_group.h>
#include "tests/raft/node/scripted_transport.h"
#include "tests/raft/state/server.h"

namespace coracle::raft {
namespace {

using namespace std::chrono_literals;

Task<> put(Node& node, std::string value) {
  const MapCommand command{.kind = MapCommand::Kind::put, .key = "key", .value = std::move(value)};
  const SharedBytes bytes = encode(command);
  co_await node.propose(bytes);
}

// A cluster of one. Each of the first writes fills a segment; a snapshot makes them useless.
Task<> lead_and_measure(sim::Host& host, Duration& longest) {
  const Membership members = members_of({1});
  const DiskLogOptions small{.segment_bytes = 8 << 10};
  DiskStorage storage = co_await DiskStorage::open_founded("/data", 1, members, small);
  ScriptedTransport transport;
  ReplicatedMap map;
  Node node(storage, {}, transport, map);
  co_await task_group([&](TaskGroup& group) -> Task<> {
    group.spawn("node", &Node::run, &node);
    while (node.status().role != "leader") co_await sleep_for(10ms);
    for (int i = 0; i < 20; ++i) co_await put(node, std::string(5000, 'x'));
    co_await node.take_snapshot();
    const std::size_t before = host.disk().list("/data/log").size();
    EXPECT_GT(before, 10U);

    host.disk().observe([&host](std::uint64_t, const FileCall& call) {
      const bool slow = call.action == FileAction::remove && call.path->ends_with(".log");
      sim::DiskDelays delays;
      if (slow) delays.other = {.min = 1s, .max = 1s};
      host.disk().set_delays(delays);
    });
    co_await put(node, "x");
    co_await node.take_snapshot();  // now the log begins at the first one
    for (int i = 0; i < 100; ++i) {
      const TimePoint begin = now();
      co_await put(node, "x");
      longest = std::max(longest, now() - begin);
      co_await sleep_for(600ms);
    }
    EXPECT_LT(host.disk().list("/data/log").size(), 4U);
    group.cancel();
  });
}

TEST(NodeDiskSpace, OldSegmentsAreDeletedBesideTheWrites) {
  sim::Simulation world(1);
  sim::Host& host = world.add_host("one");
  Duration longest{};
  host.start(lead_and_measure, std::ref(host), std::ref(longest));
  world.run();
  if (host.failure() != nullptr) ADD_FAILURE() << describe_exception(host.failure());
  EXPECT_LT(longest, 100ms) << "each deletion takes a second";
}

// reserve() takes a second longer after it has looked at the space.
class SlowToReserve final : public Storage {
 public:
  explicit SlowToReserve(Storage& inner) : inner_(inner) {}

  Task<> reserve() override {
    ++reservations;
    co_await inner_.reserve();
    co_await sleep_for(1s);
  }

  std::string name() const override { return inner_.name(); }
  Identity identity() const override { return inner_.identity(); }
  const Recovered& recovered() const override { return inner_.recovered(); }
  const std::vector<std::string>& repairs() const override { return inner_.repairs(); }
  Task<> write(std::span<const Change> changes) override { return inner_.write(changes); }
  Task<std::vector<Entry>> read(LogIndex first, LogIndex last, std::size_t bytes_max) override {
    return inner_.read(first, last, bytes_max);
  }

  int reservations = 0;

 private:
  Storage& inner_;
};

Task<> write_during_a_reservation(int& reservations) {
  const Membership members = members_of({1});
  DiskStorage disk = co_await DiskStorage::open_founded("/data", 1, members);
  SlowToReserve storage(disk);
  ScriptedTransport transport;
  ReplicatedMap map;
  Node node(storage, {}, transport, map);
  co_await task_group([&](TaskGroup& group) -> Task<> {
    group.spawn("node", &Node::run, &node);
    co_await sleep_for(5s);
    storage.reservations = 0;
    co_await put(node, "starts a reservation");
    co_await sleep_for(500ms);
    co_await put(node, "ends during it");
    co_await sleep_for(5s);
    reservations = storage.reservations;
    group.cancel();
  });
}

TEST(NodeDiskSpace, AWriteThatEndsDuringAReservationStartsTheNextOne) {
  sim::Simulation world(1);
  sim::Host& host = world.add_host("one");
  int reservations = 0;
  host.start(write_during_a_reservation, std::ref(reservations));
  world.run();
  if (host.failure() != nullptr) ADD_FAILURE() << describe_exception(host.failure());
  EXPECT_EQ(reservations, 2);
}

}  // namespace
}  // namespace coracle::raft
