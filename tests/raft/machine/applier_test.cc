// Committed entries are applied to the state machine, each command of a session once: R3, B61.
#include <coracle/raft/machine/applier.h>

#include <gtest/gtest.h>

#include <stdexcept>
#include <string>
#include <vector>

#include <coracle/runtime/error.h>
#include "tests/raft/disk/memory_blocks.h"
#include "tests/raft/machine/recording_machine.h"
#include "tests/raft/state/server.h"

namespace coracle::raft {
namespace {

using namespace std::chrono_literals;
using Texts = std::vector<std::string>;

// One outcome per entry: the result, or "expired".
Texts texts_of(const std::vector<Applied>& applied) {
  Texts texts;
  for (const Applied& one : applied) {
    texts.emplace_back(one.expired ? "expired" : one.result.text());
  }
  return texts;
}

// A state machine to which a log is applied, batch by batch.
struct AppliedLog {
  RecordingMachine machine;
  Applier applier{machine};
  LogIndex last = 0;

  Texts apply(const std::vector<Entry>& entries) {
    const LogIndex first = last + 1;
    last += entries.size();
    return texts_of(raft::apply(applier, first, entries));
  }
};

TEST(TheApplier, GivesCommandsToTheMachineAndNothingElse) {
  AppliedLog log;
  EXPECT_EQ(log.apply({{.term = 1, .kind = EntryKind::no_op},
                       command_entry("x", 70),
                       {.term = 1, .kind = EntryKind::configuration},
                       command_entry("y", 80)}),
            (Texts{"", "x@2", "", "y@4"}));
  EXPECT_EQ(log.machine.calls, 1) << "commands are applied in one call";
  EXPECT_EQ(log.machine.log_times, (std::vector<std::int64_t>{70, 80}));
  EXPECT_EQ(log.apply({{.term = 2, .kind = EntryKind::no_op}}), Texts{""});
  EXPECT_EQ(log.machine.calls, 1) << "without a command there must be no call";
  EXPECT_EQ(log.apply({}), Texts());
}

// R3, B61: the client proposed it again after the answer was lost.
TEST(TheApplier, AppliesACommandOfASessionOnce) {
  AppliedLog log;
  log.apply({session_entry(OpenSession{.idle_max = 1s})});
  const Entry entry = session_command_entry({.session = 1, .sequence = 1}, "x");
  EXPECT_EQ(log.apply({entry}), Texts{"x@2"});
  EXPECT_EQ(log.apply({entry}), Texts{"x@2"}) << "the result of the first application";
  EXPECT_EQ(log.machine.applied, Texts{"x"});
}

// B61: the duplicate comes before there is a result to repeat.
TEST(TheApplier, AppliesACommandOnceThatStandsTwiceInOneBatch) {
  AppliedLog log;
  const Entry once = session_command_entry({.session = 1, .sequence = 1}, "x");
  EXPECT_EQ(log.apply({session_entry(OpenSession{.idle_max = 1s}), command_entry("a"), once,
                       command_entry("b"), once, once, command_entry("c")}),
            (Texts{"", "a@2", "x@3", "b@4", "x@3", "x@3", "c@7"}));
  EXPECT_EQ(log.machine.applied, (Texts{"a", "x", "b", "c"}));
  EXPECT_EQ(log.machine.calls, 2);
}

TEST(TheApplier, KnowsNoSessionThatWasNotOpened) {
  AppliedLog log;
  EXPECT_EQ(log.apply({session_command_entry({.session = 9, .sequence = 1}, "x"),
                       session_entry(KeepSession{.session = 9}),
                       session_entry(CloseSession{.session = 9})}),
            (Texts{"expired", "expired", "expired"}));
  EXPECT_TRUE(log.machine.applied.empty());
}

// R3: the log time of any entry counts, including that of the command itself.
TEST(TheApplier, NeverAppliesACommandOfAnExpiredSession) {
  const Entry command = session_command_entry({.session = 1, .sequence = 1}, "x", 101);
  const std::vector<std::vector<Entry>> batches = {
      {command},
      {{.term = 1, .kind = EntryKind::no_op, .log_time = 101}, command},
      {command_entry("y", 101), command},
  };
  for (const std::vector<Entry>& entries : batches) {
    AppliedLog log;
    log.apply({session_entry(OpenSession{.idle_max = 100ns})});
    EXPECT_EQ(log.apply(entries).back(), "expired");
    EXPECT_EQ(log.applier.sessions().size(), 0U);
  }
  AppliedLog log;
  log.apply({session_entry(OpenSession{.idle_max = 100ns})});
  EXPECT_EQ(log.apply({session_command_entry({.session = 1, .sequence = 1}, "x", 100)}),
            Texts{"x@2"})
      << "just in time";
}

// R3
TEST(TheApplier, KeepsASessionThatSaysItIsAlive) {
  AppliedLog log;
  log.apply({session_entry(OpenSession{.idle_max = 100ns})});
  EXPECT_EQ(log.apply({session_entry(KeepSession{.session = 1}, 100)}), Texts{""});
  EXPECT_EQ(log.apply({session_command_entry({.session = 1, .sequence = 1}, "x", 200)}),
            Texts{"x@3"});
  EXPECT_EQ(log.apply({session_entry(KeepSession{.session = 1}, 301)}), Texts{"expired"});
}

// R3: also a command that was proposed before the session was closed, but appended after it.
TEST(TheApplier, AppliesNothingOfAClosedSession) {
  AppliedLog log;
  EXPECT_EQ(log.apply({session_entry(OpenSession{.idle_max = 1s}),
                       session_command_entry({.session = 1, .sequence = 1}, "x"),
                       session_entry(CloseSession{.session = 1}),
                       session_command_entry({.session = 1, .sequence = 1}, "x"),
                       session_command_entry({.session = 1, .sequence = 2}, "y")}),
            (Texts{"", "x@2", "", "expired", "expired"}));
  EXPECT_EQ(log.machine.applied, Texts{"x"});
  EXPECT_EQ(log.apply({session_entry(OpenSession{.idle_max = 1s})}), Texts{""});
  EXPECT_EQ(log.applier.sessions().results_of(6), 0U) << "a separate session";
}

// R3: the result is discarded in the same batch in which the command is applied.
TEST(TheApplier, DropsResultsThatNobodyWaitsFor) {
  AppliedLog log;
  log.apply({session_entry(OpenSession{.idle_max = 1s}),
             session_command_entry({.session = 1, .sequence = 1}, "x"),
             session_command_entry({.session = 1, .sequence = 2, .lowest_unanswered = 2}, "y")});
  EXPECT_EQ(log.applier.sessions().results_of(1), 1U);
  EXPECT_EQ(log.apply({session_command_entry({.session = 1, .sequence = 1}, "x"),
                       session_command_entry({.session = 1, .sequence = 2}, "y")}),
            (Texts{"expired", "y@3"}));
}

// A cluster that was restored must not give out the numbers of the one before.
TEST(TheApplier, OpensTheSessionThatAnEntryNames) {
  AppliedLog log;
  const Entry entry = session_entry(OpenSession{.idle_max = 1s, .session = 4711});
  EXPECT_EQ(log.apply({entry, session_command_entry({.session = 4711, .sequence = 1}, "x"),
                       session_command_entry({.session = 1, .sequence = 1}, "y")}),
            (Texts{std::string(entry.data.text()), "x@2", "expired"}));
}

// R3: the clock of the second leader is two minutes ahead.
TEST(TheApplier, KeepsSessionsIfTheNextLeadersClockIsAhead) {
  const std::int64_t ahead = Duration(2min).count();
  const Entry open = session_entry(OpenSession{.idle_max = 100ns});
  Entry later = session_command_entry({.session = 1, .sequence = 1}, "x", ahead);
  later.term = 2;
  Entry late = session_command_entry({.session = 1, .sequence = 2}, "y", ahead + 101);
  late.term = 2;
  AppliedLog log;
  EXPECT_EQ(log.apply({open, later, late}), (Texts{"", "x@2", "expired"}));

  RecordingMachine machine;
  Applier earlier(machine);
  EXPECT_TRUE(apply(earlier, 1, std::vector{open, later}, kUnnamedRelease).back().expired)
      << "until release 2 it was log time that counted (U1)";
}

// U2: not only from the next batch on, which may begin elsewhere on other servers.
TEST(TheApplier, WorksByANewReleaseFromTheNextCommandOn) {
  RecordingMachine machine;
  Applier applier(machine);
  const Release next{.number = 2, .behaviour = 3};
  const Entry change{.term = 1,
                     .kind = EntryKind::configuration,
                     .data = encode(with_release(members_of({1, 2, 3}), next))};
  const std::vector<Entry> entries{command_entry("x"), change, command_entry("y")};
  apply(applier, 1, entries, kUnnamedRelease);
  EXPECT_EQ(machine.behaviours, (std::vector<std::uint64_t>{1, 3}));
}

// Two results reach the limit, and a third one exceeds it.
class WordyMachine final : public StateMachine {
 public:
  [[nodiscard]] Task<std::vector<SharedBytes>> apply(std::span<const Command> commands) override {
    static const SharedBytes kResult(std::string(Sessions::kResultBytesMax / 2, 'r'));
    co_return std::vector<SharedBytes>(commands.size(), kResult);
  }
};

// U1: the first release had no limit, and each start may apply its entries again.
TEST(TheApplier, KeepsAllResultsByTheRulesOfTheFirstRelease) {
  for (const std::uint64_t release : {0U, 1U}) {
    WordyMachine machine;
    Applier applier(machine);
    std::vector<Entry> entries{session_entry(OpenSession{.idle_max = 1s})};
    for (std::uint64_t sequence = 1; sequence <= 3; ++sequence) {
      entries.push_back(session_command_entry({.session = 1, .sequence = sequence}, "x"));
    }
    entries.resize(20, {.term = 1, .kind = EntryKind::no_op});  // the limit is checked now and then
    apply(applier, 1, entries, {.number = release, .behaviour = release});
    EXPECT_EQ(applier.sessions().size(), release == 0 ? 1U : 0U);
  }
}

class BrokenMachine final : public StateMachine {
 public:
  explicit BrokenMachine(bool throws) : throws_(throws) {}
  [[nodiscard]] Task<std::vector<SharedBytes>> apply(std::span<const Command>) override {
    if (throws_) throw std::runtime_error("broken");
    co_return std::vector<SharedBytes>();
  }

 private:
  bool throws_;
};

std::string why_it_ends(const std::vector<Entry>& entries) {
  BrokenMachine machine(/*throws=*/true);
  Applier applier(machine);
  try {
    apply(applier, 17, entries);
  } catch (const Error& error) {
    return error.what();
  }
  return "it does not";
}

// The message must help a developer to find the command in the log.
TEST(TheApplier, NamesTheEntriesAtWhichTheMachineThrows) {
  const std::string one = why_it_ends({command_entry("x")});
  EXPECT_TRUE(one.starts_with("apply entry 17 of term 1 (the state machine threw \"broken\""))
      << one;
  Entry later = command_entry("y");
  later.term = 3;
  const std::string two =
      why_it_ends({{.term = 1, .kind = EntryKind::no_op}, command_entry("x"), later});
  EXPECT_TRUE(two.starts_with("apply entry 18 of term 1 up to entry 19 of term 3 (the ")) << two;
}

TEST(TheApplier, RefusesWhatCannotBe) {
  BrokenMachine silent(/*throws=*/false);
  Applier applier(silent);
  const std::vector one = {command_entry("x")};
  EXPECT_DEATH(apply(applier, 1, one), "must answer each command");
}

// An entry of a later version that got past the wire checks is skipped, and crashes no server.
TEST(TheApplier, PassesOverWhatItCannotRead) {
  AppliedLog log;
  const Entry no_change{.term = 1, .kind = EntryKind::session, .data = SharedBytes("?")};
  EXPECT_EQ(log.apply({no_change}), Texts{"expired"});
  const Entry no_command{.term = 1, .kind = EntryKind::session_command, .data = SharedBytes("?")};
  EXPECT_EQ(log.apply({no_command, command_entry("y")}), (Texts{"expired", "y@3"}));
}

Entry keyed_entry(const std::string& key, std::string_view text, std::int64_t time = 0) {
  Entry entry = command_entry("", time);
  entry.kind = EntryKind::keyed_command;
  entry.data = encode_keyed(IdempotencyKey(key, 100ns), SharedBytes(text));
  return entry;
}

// R13
TEST(TheApplier, AppliesACommandOnceWhileItsKeyLives) {
  using namespace std::string_literals;
  AppliedLog log;
  EXPECT_EQ(
      log.apply({keyed_entry("a", "x"), keyed_entry("b", "x"), keyed_entry("a", "x"),
                 keyed_entry("a", "y"), keyed_entry("a", "x", 99), keyed_entry("a", "y", 100)}),
      (Texts{"\0x@1"s, "\0x@2"s, "\0x@1"s, "\1", "\0x@1"s, "\0y@6"s}));
  EXPECT_EQ(log.machine.calls, 2);
}

// R13: a client's retry arrives just within the lifetime, and a server delays or repeats it.
TEST(TheApplier, NeverAppliesALateAttemptOfARetry) {
  const auto attempt = [](Duration since, Duration time) {
    const SharedBytes command("x");
    Entry entry = keyed_entry("", "", time.count());
    entry.data = encode(
        KeyedCommand{.key = "a", .lifetime = 60s, .command = command, .since = since.count()});
    return entry;
  };
  AppliedLog log;
  log.apply({attempt(0s, 0s)});
  for (Duration time = 59s; time < 200s; time += 1s) log.apply({attempt(59s, time)});
  EXPECT_EQ(log.machine.applied.size(), 1U);
  log.apply({attempt(200s, 201s)});
  EXPECT_EQ(log.machine.applied.size(), 2U);
}

// R14: small results are followed by large ones, which alone have 48 kB.
TEST(TheApplier, StopsAfterTheCallWhoseResultsExceedItsLimit) {
  AppliedLog log;
  std::vector<Entry> entries(32, command_entry("x"));
  entries.resize(80, command_entry(std::string(1000, 'x')));
  std::vector<Applied> applied;
  const auto apply_some = [&]() -> Task<> {
    applied = co_await log.applier.apply(1, entries, Release(), /*bytes_max=*/5000);
  };
  run(apply_some());
  EXPECT_EQ(applied.size(), 48U);
  EXPECT_EQ(log.machine.applied.size(), 48U);
  EXPECT_EQ(log.machine.calls, 3);
}

}  // namespace
}  // namespace coracle::raft
