// Replicas that differ, honestly or not; commands that a restore leaves out; a trial period.
#include <gtest/gtest.h>

#include <coracle/net/sim/network.h>
#include <coracle/raft/client_codec.h>
#include <coracle/raft/disk/stored_log.h>
#include <coracle/raft/disk_storage.h>
#include <coracle/raft/restore.h>
#include <coracle/raft/service_server.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/sleep.h>

namespace coracle::raft::bugs_test {
namespace {

using namespace std::chrono_literals;

// Of one server.
struct Quirks {
  std::string reply{};
  std::string event{};
  Duration delay = 1min;
  std::uint64_t version = 1;
  Duration image_time{};
  bool image_throws = false;
  Options options{};
  std::string directory = "/data";
  int images = 0;
  bool notes_entries = false;
  bool repeats_record = false;
};

// Collects its commands. One that begins with `@` sets a timer for the rest.
struct Diary final : StateMachine {
  struct Image final : StateImage {
    Image(Quirks& own, std::string all) : quirks(own), text(std::move(all)) {
      EXPECT_EQ(++quirks.images, 1);
    }
    ~Image() override { --quirks.images; }
    Task<> write(SnapshotWriter& out) override {
      co_await sleep_for(quirks.image_time);
      if (quirks.image_throws) throw std::runtime_error("no ink");
      co_await out.write(text);
      if (quirks.repeats_record) co_await out.write(text);
    }
    Quirks& quirks;
    std::string text;
  };

  Task<std::vector<SharedBytes>> apply(std::span<const Command> commands) override {
    std::vector<SharedBytes> results;
    for (const Command& command : commands) {
      const std::string word(SharedBytes(command.data).text());
      if (word.starts_with('@'))
        command.set_timer(word, quirks->delay, SharedBytes(word.substr(1)));
      command.publish(word, SharedBytes(quirks->event));
      text += word;
      if (quirks->notes_entries) {
        text += fmt::format("{},{},{},{}", command.index, command.cluster_version,
                            command.steady_time.count(), command.fencing_token);
      }
      text += " ";
      last = command.index;
      token = command.fencing_token;
      results.emplace_back(quirks->reply);
    }
    co_return results;
  }
  Task<std::unique_ptr<StateImage>> image() override {
    co_return std::make_unique<Image>(*quirks, text);
  }
  Task<> restore(SnapshotReader& in) override {
    const std::optional<std::string> record = co_await in.read<std::string>();
    text = record.value();
  }
  [[nodiscard]] std::uint64_t newest_behaviour() const override { return quirks->version; }

  Quirks* quirks = nullptr;
  std::string text;
  LogIndex last = 0;
  std::uint64_t token = 0;
};

class Bugs : public testing::Test {
 protected:
  using Work = std::function<Task<>(Node&)>;

  explicit Bugs(std::uint64_t seed = 1) : world_(seed) {
    service_.on_start([this](ServiceServer& server) {
      const ServerId id = server.node().status().id;
      servers_[id] = &server;
      server.tasks().spawn("test", &Bugs::serve_test, this, id);
    });
    for (ServerId id = 1; id <= 3; ++id) {
      hosts_[id] = &world_.add_host("s" + std::to_string(id));
      hosts_[id]->options().log_sink = [this](std::string_view line) { logged_ += line; };
      members_.emplace(id, net::sim::Network::address_of(*hosts_[id], 7000));
      quirks_[id].options.priority = id == 1 ? 1 : 0;
    }
  }
  ~Bugs() override {
    for (const auto& host : world_.hosts()) host->end_all();
  }

  void start(const std::vector<ServerId>& ids = {1, 2, 3}) {
    for (const ServerId id : ids) {
      if (hosts_[id]->running()) hosts_[id]->crash();
      hosts_[id]->start([this, id] {
        ServerSetup setup{.id = id, .members = members_, .data = directory(id), .insecure = true};
        setup.options = quirks_[id].options;
        return service_.serve(setup);
      });
    }
    world_.run_for(8s);
  }
  std::string directory(ServerId id) { return quirks_[id].directory + std::to_string(id); }
  Diary& diary(ServerId id) { return static_cast<Diary&>(servers_[id]->machine()); }
  bool has_logged(const std::string& text) const { return logged_.find(text) != logged_.npos; }

  Task<> serve_test(ServerId id) {
    for (;;) {
      co_await sleep_for(10ms);
      if (!work_[id]) continue;
      failure_ = nullptr;
      try {
        co_await work_[id](servers_[id]->node());
      } catch (const Error&) {
        failure_ = std::current_exception();
      }
      work_[id] = nullptr;
    }
  }
  void on(ServerId id, Work work) {
    work_[id] = std::move(work);
    EXPECT_TRUE(world_.run_until([&] { return !work_[id]; }, 20min));
    if (failure_ != nullptr) std::rethrow_exception(failure_);
  }
  LogIndex write(const std::string& word, const std::string& key = {},
                 std::optional<SessionCommand> once = {}) {
    on(1, [&](Node& node) -> Task<> {
      const SharedBytes command(word);
      const IdempotencyKey named(key);
      if (once) co_await node.propose(command, *once);
      if (!key.empty()) co_await node.propose_once(command, named);
      if (!once && key.empty()) co_await node.propose(command);
    });
    world_.run_for(100ms);
    return diary(1).last;
  }
  SessionCommand session() {
    SessionCommand once{.sequence = 1, .lowest_unanswered = 1};
    on(1, [&](Node& node) -> Task<> { once.session = co_await node.open_session(1h); });
    return once;
  }
  static Task<> snapshot(Node& node) { co_await node.take_snapshot(); }
  Status status(ServerId id) {
    Status found;
    on(id, [&](Node& node) -> Task<> { co_return void(found = node.status()); });
    return found;
  }
  StateVerification verify(Duration patience = 10min) {
    StateVerification found;
    on(status(1).leader, [&](Node& node) -> Task<> { found = co_await node.verify(patience); });
    return found;
  }

  // Ends the cluster, and makes a new one from the directory of server 1.
  Restored restore(const std::vector<LogIndex>& skipped, std::optional<LogIndex> until = {}) {
    const Restored made = copy(quirks_[1].directory + "+1", skipped, until);
    for (auto& [id, quirks] : quirks_) quirks.directory += "+";
    start();
    return made;
  }
  Restored copy(const std::string& to, const std::vector<LogIndex>& skipped,
                std::optional<LogIndex> until) {
    for (const auto& [id, host] : hosts_) {
      if (host->running()) host->crash();
    }
    NewServer server(to);
    for (const LogIndex entry : skipped) server.skip(entry);
    if (until) server.stop_at(*until);
    Restored made;
    hosts_[1]->start([&]() -> Task<> {
      made = co_await restore_directory(directory(1), server);
      const DiskStorage storage = co_await DiskStorage::open(to, 1);
      sources_.insert(storage.recovered().configurations.source());
    });
    world_.run_for(5s);
    if (hosts_[1]->failure() != nullptr) std::rethrow_exception(hosts_[1]->failure());
    return made;
  }

  // Returns    the entries with a command, in the log of server 1.
  std::map<LogIndex, Entry> stored_commands() {
    std::map<LogIndex, Entry> found;
    on(1, [&](Node&) -> Task<> {
      StoredLog log = co_await StoredLog::open(directory(1));
      const TermRuns& terms = log.scan().terms();
      for (LogIndex index = terms.beginning().index + 1; index <= terms.last_index(); ++index) {
        const Entry entry = co_await log.read(index);
        if (entry.kind != EntryKind::skipped && entry.data.text().ends_with('>'))
          found.emplace(index, entry);
      }
    });
    return found;
  }

  void expect_found_at(LogIndex first) {
    write("@later");
    world_.run_for(3s);
    const std::vector<ReplicaComparison> found = status(1).comparisons;
    EXPECT_FALSE(found.at(0).differs());
    EXPECT_GT(found.at(0).last, first);
    EXPECT_TRUE(has_logged("event=results_differ peer=3 entry=" + std::to_string(first) + " "));
    EXPECT_EQ(found.at(1).first, first);
    EXPECT_EQ(status(3).comparisons.at(0).first, first);
    EXPECT_TRUE(status(2).comparisons.empty());
    EXPECT_TRUE(hosts_[3]->running());
  }

  std::map<ServerId, Quirks> quirks_;
  Service<Diary> service_{"diary", [this](const std::string& directory) {
                            auto diary = std::make_unique<Diary>();
                            diary->quirks = &quirks_[static_cast<ServerId>(directory.back() - '0')];
                            return diary;
                          }};
  std::map<ServerId, net::HostPort> members_;
  std::string logged_;
  std::map<ServerId, ServiceServer*> servers_;
  std::map<ServerId, Work> work_;
  std::exception_ptr failure_;
  std::set<std::uint64_t> sources_;
  coracle::sim::Simulation world_;
  net::sim::Network network_{world_};
  std::map<ServerId, coracle::sim::Host*> hosts_;
};

// ---- Results (R16) ----

TEST_F(Bugs, InAReplyAreFoundAtTheirFirstEntry) {
  start();
  write("a");
  quirks_[3].reply = "other";
  expect_found_at(write("b"));
}

TEST_F(Bugs, InAnEventAreFound) {
  quirks_[3].event = "other";
  start();
  expect_found_at(write("a", "key"));
}

TEST_F(Bugs, InATimerAreFound) {
  quirks_[3].delay += 1ns;
  start();
  write("a");
  expect_found_at(write("@b"));
  const StateVerification found = verify();
  EXPECT_EQ(found.replicas[0].digest.value().state, found.replicas[2].digest.value().state);
  EXPECT_TRUE(found.differs());
}

TEST_F(Bugs, OfANewBinaryAreFoundWhileItReplaysAndReportedUntilItRestarts) {
  start();
  const LogIndex first = write("a");
  quirks_[3].reply = "other";
  start({3});
  expect_found_at(first);
  on(1, [](Node& node) -> Task<> { co_await node.transfer_leadership(2); });
  world_.run_for(3s);
  EXPECT_EQ(status(1).comparisons.size(), 1U);
  EXPECT_EQ(status(3).comparisons.size(), 2U);
  quirks_[3].reply = "";
  start({3});
  EXPECT_TRUE(status(1).comparisons.empty());
  EXPECT_EQ(status(2).comparisons.at(1).first, 1U);
}

TEST_F(Bugs, AreNotSuspectedInAnUpgradeWithLongerReplies) {
  start();
  const SessionCommand once = session();
  write("a", "key");
  write("b", "", once);
  on(2, snapshot);  // with the short replies
  for (const ServerId id : {3U, 2U, 1U}) {
    quirks_[id].version = 2;
    quirks_[id].reply = std::string(100, 'r');
    start({id});
    write("a", "key");
    write("b", "", once);
    write("c");
    world_.run_for(2s);
    EXPECT_EQ(status(1).comparisons.at(1).not_compared.empty(), id == 1);
    EXPECT_EQ(verify().passed(), id == 1);
  }
  EXPECT_FALSE(has_logged("_differ"));
}

TEST_F(Bugs, AreNotLookedForIfAStateMachineDeclines) {
  quirks_[3].reply = "other";
  quirks_[3].options.compares_results = quirks_[3].options.compares_state = false;
  start();
  write("a");
  world_.run_for(3s);
  EXPECT_NE(status(1).comparisons.at(1).not_compared, "");
  EXPECT_FALSE(verify().passed());
  EXPECT_FALSE(has_logged("_differ"));
}

// ---- The whole state (R16) ----

TEST_F(Bugs, InTheStateAreFoundOnRequestAndReportedUntilAllAgree) {
  start();
  diary(2).text = "by hand";
  const StateVerification found = verify();
  EXPECT_TRUE(found.differs());
  world_.run_for(2s);
  EXPECT_EQ(status(2).comparisons.at(0).states_differ_at, found.index);
  diary(2).text = "";
  EXPECT_TRUE(verify().passed());
  world_.run_for(2s);
  EXPECT_TRUE(status(2).comparisons.empty());
  EXPECT_FALSE(status(1).comparisons.at(0).differs());
}

TEST_F(Bugs, InTwoEqualRecordsDoNotCancelEachOtherOut) {
  for (auto& [id, quirks] : quirks_) quirks.repeats_record = true;
  start();
  diary(2).text = "by hand";
  EXPECT_TRUE(verify().differs());
}

TEST_F(Bugs, InIdempotencyKeysWouldShowInTheDigest) {
  start();
  const auto digest_of_keys = [this] { return verify().replicas.at(0).digest.value().keys; };
  write("first", "one key");
  const std::uint64_t before = digest_of_keys();
  write("without a key");
  EXPECT_EQ(digest_of_keys(), before);
  write("second", "another key");
  EXPECT_NE(digest_of_keys(), before);
}

TEST_F(Bugs, AreNotSuspectedAmidWritesAndSnapshots) {
  for (auto& [id, quirks] : quirks_) {
    quirks.image_time = static_cast<int>(id) * 700ms;
    quirks.options.snapshot_log_bytes = 400;
  }
  start();
  bool writes = true;
  const auto keep_writing = [&](Node& node) -> Task<> {
    const SharedBytes command("w");
    while (writes) co_await node.propose(command);
  };
  work_[2] = [&](Node& node) -> Task<> {
    co_await when_all(keep_writing(node), keep_writing(node));
  };
  for (int round = 0; round < 4; ++round) {
    world_.run_for(200ms);
    EXPECT_TRUE(verify().passed());
  }
  writes = false;
  world_.run_for(1s);
}

TEST_F(Bugs, AreNeverRuledOutByACheckThatCouldNotRun) {
  start();
  const auto why_not = [&] {
    const StateVerification found = verify(1min);
    EXPECT_FALSE(found.passed() || found.differs());
    return found.replicas.at(2).not_compared;
  };
  quirks_[3].image_throws = true;
  EXPECT_EQ(why_not(), "its image has thrown \"no ink\"");
  quirks_[3].image_time = 1h;
  EXPECT_EQ(why_not(), "it has not applied and hashed its state in time");
  world_.run_for(2s);
  EXPECT_EQ(quirks_[3].images, 0);
  hosts_[3]->crash();
  EXPECT_EQ(why_not(), "it does not answer");
  EXPECT_EQ(status(1).comparisons.at(1).not_compared, "it does not answer");
  start({3});  // it replays the entries, and takes no image
  EXPECT_EQ(quirks_[3].images, 0);
}

TEST_F(Bugs, InTheStateAreReportedAlthoughTheCheckIsCutShort) {
  start();
  diary(2).text = "by hand";
  quirks_[3].image_time = 1h;
  StateVerification found;
  on(1, [&](Node& node) -> Task<> {
    const auto check = [&]() -> Task<> { found = co_await node.verify(); };
    const auto disturb = [&]() -> Task<> {
      co_await sleep_for(3s);
      EXPECT_TRUE(has_logged("states_differ peer=2"));
      co_await node.transfer_leadership(2);
    };
    co_await when_all(check(), disturb());
  });
  EXPECT_TRUE(found.differs());
  EXPECT_EQ(found.replicas.at(2).not_compared, "the leader has changed");
}

// ---- Leaving entries out (R17) ----

TEST_F(Bugs, AreSkippedOnAllServersAndStayRefused) {
  for (auto& [id, quirks] : quirks_) quirks.options.keep_release = 3;
  start();
  EXPECT_EQ(verify().index, 0U);
  const SessionCommand once = session();
  write("@timer");
  on(1, snapshot);
  std::vector<LogIndex> bad{write("plain"), write("keyed", "key")};
  write("between");
  bad.push_back(write("once", "", once));
  world_.run_for(61s);
  bad.push_back(diary(1).last);
  on(1, snapshot);
  const LogIndex after = write("after");
  EXPECT_TRUE(restore(bad).was_upgraded);
  EXPECT_EQ(diary(3).token, after);
  for (int life = 0; life < 2; ++life) {
    EXPECT_THROW(write("keyed", "key"), CommandSkipped);
    EXPECT_THROW(write("once", "", once), CommandSkipped);
    for (const ServerId id : {1U, 2U, 3U}) EXPECT_EQ(diary(id).text, "@timer between after ");
    EXPECT_TRUE(verify().passed());
    on(1, snapshot);
    start();
  }
}

TEST_F(Bugs, ThatWereSkippedKeepEarlierBinariesOutAlsoAfterAFurtherRestore) {
  for (auto& [id, quirks] : quirks_) quirks.options.keep_release = 3;
  start();
  const LogIndex bad = write("a");
  const LogIndex after = write("b");
  restore({bad});
  EXPECT_TRUE(restore({}, after).was_upgraded);
  EXPECT_EQ(status(2).release.number, 4U);
  EXPECT_EQ(diary(2).text, "b ");
}

// After half a minute without entries, the first attempt of a keyed command is too late.
TEST_F(Bugs, AreSkippedWithAllAttemptsButNotWithALaterUseOfTheirKey) {
  start();
  write("a");
  for (const Duration pause : {40s, 100s}) {
    world_.run_for(pause);
    on(1, [](Node& node) -> Task<> {
      const SharedBytes command("<bad>");
      const IdempotencyKey key("key", 1min);
      for (int attempt = 0; attempt < 2; ++attempt) co_await node.propose_once(command, key);
    });
  }
  std::vector<LogIndex> entries;
  for (const auto& [index, entry] : stored_commands()) entries.push_back(index);
  ASSERT_EQ(entries.size(), 6U);
  const std::vector<LogIndex> first(entries.begin(), entries.begin() + 3);
  const std::vector<LogIndex> second(entries.begin() + 3, entries.end());
  for (std::size_t i = 0; i < entries.size(); ++i)
    EXPECT_EQ(copy("/" + std::to_string(i), {entries[i]}, {}).skipped, i < 3 ? first : second);
  EXPECT_EQ(sources_.size(), 2U);
  EXPECT_THROW(copy("/early", {entries[0]}, entries[0]), Error);  // no attempt is applied by then
  restore({entries[0]});
  EXPECT_EQ(diary(2).text, "a <bad> ");
  EXPECT_EQ(diary(2).last, entries[4]);
}

class RandomBugs : public Bugs, public testing::WithParamInterface<std::uint64_t> {
 protected:
  RandomBugs() : Bugs(GetParam()) {}

  // Proposes a new command or repeats one, through any server. The leader may crash meanwhile.
  void send(SessionId session) {
    std::uint64_t number = ++sent_;
    if (random_.chance(0.5)) number -= random_.below(sent_);
    const ServerId through = 1 + random_.below(3);
    work_[through] = [session, number](Node& node) -> Task<> {
      const SharedBytes command(fmt::format("<{}>", number));
      const IdempotencyKey key(std::to_string(number), 24h);
      const SessionCommand once{.session = session, .sequence = number, .lowest_unanswered = 1};
      if (number % 3 == 0) co_await node.propose(command);
      if (number % 3 == 1) co_await node.propose(command, once);
      if (number % 3 == 2) co_await node.propose_once(command, key);
    };
    world_.run_for(random_.between(0ms, 15ms));
    if (random_.chance(0.15)) start({1});
    EXPECT_TRUE(world_.run_until([&] { return !work_[through]; }, 1min));
  }

  // Returns    where the diary has the command of this entry, or npos.
  std::size_t record_of(LogIndex index, const Entry& entry) {
    std::string word(entry.data.text().substr(entry.data.text().rfind('<')));
    if (entry.kind == EntryKind::command) word += std::to_string(index) + ",";
    return diary(1).text.find(word);
  }

  Random random_{GetParam()};
  std::uint64_t sent_ = 0;
};

// All other commands keep their index, cluster version, time and token.
TEST_P(RandomBugs, LoseTheSkippedCommandAndNothingElse) {
  for (auto& [id, quirks] : quirks_) {
    quirks.notes_entries = true;
    quirks.options.keep_release = GetParam() % 3 == 0 ? 4 : 3;
  }
  start();
  const SessionId id = session().session;
  for (int round = 0; round < 3; ++round) {
    for (int step = 0; step < 12; ++step) {
      if (random_.chance(0.1)) world_.run_for(31s);
      if (random_.chance(0.1)) on(1, snapshot);
      send(id);
    }
    if (GetParam() % 3 == 1) {
      for (auto& [server, quirks] : quirks_) quirks.options.keep_release = 4;
    }
    start();
    const std::map<LogIndex, Entry> stored = stored_commands();
    if (stored.empty()) continue;
    const auto& [index, entry] =
        *std::next(stored.begin(), static_cast<std::ptrdiff_t>(random_.below(stored.size())));
    std::string expected = diary(1).text;
    const std::size_t record = record_of(index, entry);
    if (record == expected.npos) continue;  // an earlier round has skipped its command
    if (std::stoull(expected.substr(expected.find('>', record) + 1)) >= status(1).first_index) {
      expected.erase(record, expected.find(' ', record) + 1 - record);
      restore({index});
    } else {
      EXPECT_THROW(copy("/refused", {index}, {}), Error);
      start();
    }
    for (const ServerId server : {1U, 2U, 3U}) ASSERT_EQ(diary(server).text, expected) << index;
  }
}

INSTANTIATE_TEST_SUITE_P(Seeds, RandomBugs, testing::Range<std::uint64_t>(1, 13));

TEST_F(Bugs, AreUndoneBackToTheOldestSnapshotWithoutReusingTokens) {
  start();
  const LogIndex oldest = write("a");
  on(1, snapshot);
  const LogIndex kept = write("b");
  write("c");
  on(1, snapshot);
  EXPECT_THROW(copy("/x", {}, oldest - 1), Error);
  EXPECT_THROW(copy("/x", {oldest}, {}), Error);
  EXPECT_THROW(copy("/x", {}, kept + 99), Error);
  const Restored made = restore({}, kept);
  EXPECT_EQ(made.source_first, oldest);
  EXPECT_GT(made.fencing_token, made.source_last + kTokenMargin);
  write("d");
  EXPECT_EQ(diary(2).text, "a b d ");
  const std::uint64_t token = diary(2).token;
  EXPECT_THROW(copy("/x", {kept + 1}, {}), Error);  // it is no command
  hosts_[1]->set_wall_time(-1h);  // back, so that the tokens come from the log, not the date
  restore({}, oldest);
  write("e");
  EXPECT_EQ(diary(2).text, "a e ");
  EXPECT_GT(diary(2).token, token);
}

TEST_F(Bugs, LeftOutDifferentlyGiveDifferentSources) {
  start();
  const LogIndex a = write("a");
  const LogIndex b = write("b");
  copy("/1", {}, {});
  copy("/2", {a}, {});
  copy("/3", {b}, {});
  copy("/4", {}, a);
  copy("/5", {a, b}, {});
  copy("/6", {b, a, a}, b);
  EXPECT_EQ(sources_.size(), 5U);
}

TEST_F(Bugs, OfANewVersionLeaveTimeForADowngrade) {
  start();
  quirks_[2].options.keep_behaviour = 1;
  for (const std::uint64_t version : {2U, 1U, 2U}) {
    for (const ServerId id : {2U, 3U, 1U}) {
      quirks_[id].version = version;
      start({id});
      write("a");
      on(id, snapshot);
    }
    EXPECT_EQ(status(1).release.behaviour, 1U);
  }
  for (const std::uint64_t kept : {0U, 1U}) {
    quirks_[2].options.keep_behaviour = kept;
    start({2});
    EXPECT_EQ(status(2).release.behaviour, 2U);
    EXPECT_EQ(has_logged("keeps_no_behaviour"), kept == 1);
  }
}

}  // namespace
}  // namespace coracle::raft::bugs_test
