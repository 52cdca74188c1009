// The log and the hard state: each shows if a part of the other is lost. (D4, D8, B55)
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include <coracle/raft/disk/hard_state.h>
#include <coracle/raft/disk/log_scan.h>
#include "tests/raft/disk/segment_writer.h"

namespace coracle::raft {
namespace {

HardStateRecord server_with(Term term, ChangeNumber change, LogMark log) {
  HardStateRecord server = kServer;
  server.hard_state.term = term;
  server.change = change;
  server.log = log;
  return server;
}

// Returns why a scan of these files refuses this hard state; empty if it does not.
std::string beside(const HardStateRecord& server, const std::vector<Bytes>& files) {
  LogScan scan(server);
  std::uint64_t number = 0;
  for (const Bytes& file : files) {
    if (!scan.add(segment_name(++number), file)) return scan.refusal();
  }
  return scan.finish(server) ? "" : scan.refusal();
}

// Changes 1 and 2 of the log, change 3 of the hard state, changes 4 and 5 of the log.
Bytes log_of_two_terms() {
  SegmentWriter writer(1);
  writer.entry(1, 1).entry(2, 1);
  writer.begin_batch();
  writer.set_change(3);
  writer.set_hard_state(3);
  writer.entry(3, 2).entry(4, 2);
  return writer.file();
}

TEST(LogBesideHardState, WhatBelongsTogetherIsTaken) {
  const Bytes log = log_of_two_terms();
  EXPECT_EQ(beside(server_with(2, 3, {.made = true}), {log}), "");
  EXPECT_EQ(beside(server_with(2, 3, {.made = true, .change = 5}), {log}), "");
  EXPECT_EQ(beside(server_with(9, 77, {.made = true, .change = 2}), {log}), "") << "more votes";
  EXPECT_EQ(beside(server_with(0, 0, {}), {}), "") << "a new server";
  EXPECT_EQ(beside(server_with(0, 0, {}), {SegmentWriter(1).file()}), "") << "its first start";
}

// D8: in each case one of the two is missing, or was replaced by an older state.
TEST(LogBesideHardState, WhatNoCrashLeavesIsRefused) {
  const Bytes log = log_of_two_terms();
  const std::size_t third = kSegmentHeaderBytes + 2 * record_bytes(1);
  const std::string at = "byte " + std::to_string(third) + " of 000000000000001.log ";
  const auto starts = [&](const HardStateRecord& server, const std::string& with) {
    const std::string said = beside(server, {log});
    EXPECT_TRUE(said.starts_with(with)) << said;
  };
  starts(
      server_with(1, 3, {.made = true}),
      at +
          "is of term 2, but hard_state only of term 1: hard_state is older than the log. With it");
  starts(server_with(2, 2, {.made = true}),
         at + "was written after change 3 of hard_state, which ends with change 2: hard_state "
              "is older than the log. With it");
  starts(server_with(2, 3, {}),
         "byte 4096 of 000000000000001.log is a record, but hard_state says that there was no log "
         "yet: hard_state is older than the log. With it");
  const std::string gone = beside(server_with(2, 3, {.made = true}), {});
  EXPECT_TRUE(gone.starts_with("the log is missing. Without it")) << gone;
  const std::string cut = beside(server_with(2, 6, {.made = true, .change = 6}), {log});
  EXPECT_TRUE(cut.starts_with("byte " + std::to_string(third + 2 * record_bytes(1)) +
                              " of 000000000000001.log is where the log ends, with change 5; "
                              "hard_state says that change 6 of the log was durable"))
      << cut;
}

// D4, B55: if hard_state shows that a record was durable, its loss does not count as a torn
// write.
TEST(LogBesideHardState, ALostLastBatchIsRefusedOnceItIsKnownToBeDurable) {
  Bytes log = log_of_two_terms();
  std::ranges::fill(std::span(log).subspan(kSegmentHeaderBytes + 2 * record_bytes(1)),
                    std::byte{0});
  EXPECT_EQ(beside(server_with(2, 3, {.made = true, .change = 2}), {log}), "");
  EXPECT_NE(beside(server_with(2, 3, {.made = true, .change = 5}), {log}), "");
}

}  // namespace
}  // namespace coracle::raft
