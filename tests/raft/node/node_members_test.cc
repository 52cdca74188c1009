// How a node handles changes of the membership beside everything else: S1, M3.
#include <gtest/gtest.h>

#include <coracle/raft/disk/snapshot_folder.h>
#include <coracle/raft/node/internals.h>
#include <coracle/raft/transport/wire.h>
#include "tests/raft/node/lone_node.h"

namespace coracle::raft {
namespace {

using namespace std::chrono_literals;

// S1, B45: a change after it may never be committed.
TEST(NodeMembersTest, ASnapshotHasTheConfigurationOfItsPosition) {
  with_node(kFrozen, [](Lone& server, TaskGroup&) -> Task<> {
    MessageHandler* service = co_await server.transport.service();
    AppendEntries request = append_request(2, 1, {}, {1, 1}, /*commit=*/1);
    request.entries.back().kind = EntryKind::configuration;
    request.entries.back().data = encode(members_of({1, 2, 3}).without(3));
    co_await service->answer(request);
    EXPECT_EQ(NodeInternals::of(*server.node).members().version, 1U);
    while (server.node->status().applied_index == 0) co_await sleep_for(1ms);
    const Snapshot taken = co_await server.node->take_snapshot();
    EXPECT_EQ(taken.header.position.index, 1U);
    const std::string path = NodeInternals::of(*server.node).snapshots()->path_of(taken);
    SnapshotFileReader file = co_await SnapshotFileReader::open(path);
    SnapshotReader in(file);
    const auto begin = co_await in.read<SharedBytes, std::uint64_t>();
    EXPECT_EQ(decode_membership(std::get<0>(*begin)), members_of({1, 2, 3}));
  });
}

}  // namespace
}  // namespace coracle::raft
