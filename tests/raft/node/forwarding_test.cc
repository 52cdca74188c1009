// Commands that are proposed on a server that does not lead: R4.
#include <gtest/gtest.h>

#include "tests/raft/state/server.h"
#include "tests/raft/transport/encoded.h"

namespace coracle::raft {
namespace {

using namespace std::chrono_literals;

Propose forwarded(ServerId sender, RequestId request, Term term = 1) {
  return {.header = from(sender, 1, request),
          .term = term,
          .commands = {{.kind = EntryKind::command, .data = SharedBytes("x")}}};
}

TEST(ForwardedCommands, AreForTheLeaderOnly) {
  Server server;
  EXPECT_EQ(server.state.handle(forwarded(2, 1), at({})), std::optional(false));
  const TimePoint now = become_leader(server);
  EXPECT_EQ(server.state.handle(forwarded(2, 2), now), std::optional(true));
}

// A later term deposes a leader, as with every other message. (T1)
TEST(ForwardedCommands, OfALaterTermFindNoLeader) {
  Server server;
  const TimePoint now = become_leader(server);
  EXPECT_EQ(server.state.handle(forwarded(2, 1, 5), now), std::optional(false));
  EXPECT_EQ(server.state.term(), 5U);
}

TEST(ForwardedCommands, AreTakenOnce) {
  Server server;
  const TimePoint now = become_leader(server);
  EXPECT_TRUE(server.state.handle(forwarded(2, 7), now));
  EXPECT_FALSE(server.state.handle(forwarded(2, 7), now)) << "a copy";
  EXPECT_TRUE(server.state.handle(forwarded(3, 6), now)) << "of another server";
  Propose restarted = forwarded(2, 1);
  restarted.header.incarnation = life(2, 2);
  EXPECT_TRUE(server.state.handle(restarted, now)) << "a restarted server counts from 1 again";
}

// A busy follower sends several requests at once, each in a task of its own.
TEST(ForwardedCommands, MayOvertakeEachOther) {
  Server server;
  const TimePoint now = become_leader(server);
  EXPECT_TRUE(server.state.handle(forwarded(2, 7), now));
  EXPECT_TRUE(server.state.handle(forwarded(2, 6), now));
  for (RequestId later = 8; later < 1000; ++later) {
    ASSERT_TRUE(server.state.handle(forwarded(2, later), now));
    ASSERT_FALSE(server.state.handle(forwarded(2, 6), now)) << "a copy";
    ASSERT_FALSE(server.state.handle(forwarded(2, 7), now)) << "a copy";
  }
  EXPECT_FALSE(server.state.handle(forwarded(2, 5), now)) << "too old to tell";
}

// Otherwise anything that a peer sends would get into the log.
TEST(ForwardedCommands, AreCommandsOfClients) {
  Propose request = forwarded(2, 1);
  EXPECT_TRUE(decoded<Propose>(encoded(request)).message);
  for (const EntryKind kind : {EntryKind::no_op, EntryKind::configuration, EntryKind::session}) {
    request.commands.front().kind = kind;
    EXPECT_FALSE(decoded<Propose>(encoded(request)).message) << to_string(kind);
  }
}

TEST(ForwardedCommands, NeedAResultForEach) {
  Server server;
  (void)server.state.handle(heartbeat(2, 1), at({}));
  const auto asked = server.state.compose_propose(forwarded(2, 1).commands);
  ProposeReply reply{.header = answer(asked.message.header), .term = 1};
  EXPECT_FALSE(server.state.handle(asked, reply, at({})));
  reply.results.resize(1);
  EXPECT_TRUE(server.state.handle(asked, reply, at({})));
}

}  // namespace
}  // namespace coracle::raft
