// Structs with tables or in a database: their snapshots, long reads, and the kind of a cluster.
#include <gtest/gtest.h>

#include <coracle/net/json.h>
#include <coracle/net/sim/network.h>
#include <coracle/raft/client_codec.h>
#include <coracle/raft/database_state.h>
#include <coracle/raft/identity/cluster_version.h>
#include <coracle/raft/node/internals.h>
#include <coracle/raft/peers/leading.h>
#include <coracle/raft/peers/peers.h>
#include <coracle/raft/replicated_map.h>
#include <coracle/raft/service/server/interfaces.h>
#include <coracle/raft/service/sim/replica.h>
#include <coracle/raft/service/typed/struct_pieces.h>
#include <coracle/raft/service_server.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/core/loop.h>
#include <coracle/runtime/sleep.h>
#include "tests/raft/disk/memory_blocks.h"

namespace coracle::raft::large_state_test {
namespace {

using namespace std::chrono_literals;
using service_detail::mistake_found_by;
using service_detail::Replica;
using service_detail::SavedState;

// In a simulation, that is what tells the work of a thread from that of a task.
bool is_on_loop() { return Loop::current_or_null() != nullptr; }

struct Seen {
  int alive = 0;
  int alive_max = 0;
  int views = 0;
  int packed = 0;
  int packed_on_loop = 0;
  int freed_on_loop = 0;
} seen;

// A text that counts what happens to it.
struct Traced {
  Traced() = default;
  explicit Traced(std::string_view from)
      : text(new std::string(from), [](const std::string* own) {
          --seen.alive;
          seen.freed_on_loop += is_on_loop() ? 1 : 0;
          delete own;
        }) {
    seen.alive_max = std::max(seen.alive_max, ++seen.alive);
  }
  std::shared_ptr<const std::string> text;
};

}  // namespace
}  // namespace coracle::raft::large_state_test

template <>
struct coracle::net::Codec<coracle::raft::large_state_test::Traced> {
  using Traced = raft::large_state_test::Traced;
  static void pack(Packer& out, const Traced& value) {
    using namespace raft::large_state_test;
    ++(is_on_loop() ? seen.packed_on_loop : seen.packed);
    out.string(*value.text);
  }
  static bool unpack(Unpacker& in, Traced& value) {
    std::string_view text;
    if (!in.string(text)) return false;
    value = Traced(text);
    return true;
  }
};

namespace coracle::raft::large_state_test {
namespace {

// ---- Pieces ----

template <class Key, class Value>
using StdMap = std::map<Key, Value>;
template <class Key, class Value>
using AnyTable = StateTable<Key, Value>;

template <template <class, class> class Map>
struct Nested {
  struct Choice {
    static constexpr std::string_view kTag = "choice";
    Map<int, bool> flags;
    static auto fields(auto& self) { return std::tie(self.flags); }
  };
  std::string padding;
  Map<std::string, Map<int, std::string>> deep;
  std::optional<Map<int, double>> maybe;
  std::vector<Map<int, int>> several;
  std::variant<int, Choice> choice;
  static auto fields(auto& self) {
    return std::tie(self.padding, self.deep, self.maybe, self.several, self.choice);
  }

  static Nested with_padding(std::size_t bytes) {
    Nested made;
    made.padding.assign(bytes, 'p');
    made.deep["empty"];
    for (int key = 0; key < 17; ++key) made.deep["full"][key * 5000] = "v";
    made.maybe.emplace()[1] = 0.5;
    made.several.resize(2);
    made.several[1][2] = 3;
    made.choice.template emplace<Choice>().flags[4] = true;
    return made;
  }
};

Task<SavedState> pieces_of(service_detail::Value value) {
  service_detail::Outline outline;
  net::Packer out = outline.packer();
  value.type.pack(out, value.address);
  auto image = service_detail::image_in_pieces(std::move(outline));
  const std::optional<SavedState> saved = co_await Replica::write(std::move(image), 1);
  co_return saved.value();
}

TEST(TablePieces, AreThoseOfAMapWhereverTheyAreCut) {
  const Service<Nested<AnyTable>> service("nested");
  const std::string mistake = mistake_found_by([&]() -> Task<> {
    for (std::size_t rest = 0; rest < 150; ++rest) {
      const auto maps = Nested<StdMap>::with_padding(SnapshotWriter::kBlockBytes - rest);
      const SavedState expected = co_await pieces_of(service_detail::Value(maps));
      Replica replica = co_await Replica::open(service.definition());
      co_await replica.restore(expected);
      const std::optional<SavedState> saved = co_await replica.save(1);
      const auto text = [](const auto& record) { return std::string(SharedBytes(record).text()); };
      EXPECT_TRUE(std::ranges::equal(saved->records, expected.records, {}, text, text)) << rest;
      EXPECT_TRUE(pack(service.state_in(replica.machine())).text() == pack(maps).text()) << rest;
    }
  });
  EXPECT_EQ(mistake, "");
  EXPECT_EQ(net::print_json(Nested<AnyTable>::with_padding(1)),
            net::print_json(Nested<StdMap>::with_padding(1)));
}

struct Traces {
  StateTable<int, Traced> items;
};
CORACLE_FIELDS(Traces, items)

TEST(TablePieces, OfARestoreThatFailsAreFreedOnAThread) {
  const Service<Traces> service("traces");
  const std::string mistake = mistake_found_by([&]() -> Task<> {
    Traces traces;
    for (int key = 0; key < 100; ++key) traces.items[key] = Traced(std::string(10'000, 'x'));
    const SavedState whole = co_await pieces_of(service_detail::Value(traces));
    Replica replica = co_await Replica::open(service.definition());
    MemoryBlocks file;
    SnapshotWriter out(file);
    for (const auto& record : whole.records) co_await out.write_encoded(record);
    co_await out.finish();
    file.blocks.pop_back();
    seen = {};
    SnapshotReader in(file);
    EXPECT_THROW(co_await const_cast<StateMachine&>(replica.machine()).restore(in), Error);
    EXPECT_GT(seen.alive_max, 50);
    EXPECT_EQ(seen.alive, 0);
    EXPECT_EQ(seen.freed_on_loop, 0);
    EXPECT_TRUE(replica.machine().can_abandon_restore());
    co_await replica.restore(whole);
    EXPECT_EQ(service.state_in(replica.machine()).items.size(), 100U);
  });
  EXPECT_EQ(mistake, "");
  seen = {};
}

// ---- A service, as a struct and in a database ----

struct Put {
  int key = 0;
  std::string text;
};
CORACLE_FIELDS(Put, key, text)
struct Drop {
  int key = 0;
};
CORACLE_FIELDS(Drop, key)
struct Count {};
CORACLE_FIELDS(Count)
struct All {};
CORACLE_FIELDS(All)

std::function<void()> during_call;

struct Shelf {
  StateTable<int, Traced> items;
  int puts = 0;

  int apply(const Put& put, Step& step) {
    if (put.text.empty()) throw Refused("empty");
    items[put.key] = Traced(put.text);
    if (during_call) during_call();
    step.set_timer(std::to_string(put.key), 5min, Drop{put.key});
    return ++puts;
  }
  void apply(Drop drop, Step& /*step*/) { items.erase(drop.key); }
  LongRead<std::size_t> query(Count /*count*/) const {
    const auto count = [](const auto& view) {
      if (during_call) during_call();
      return view.size();
    };
    ++seen.views;
    return long_read(count, items);
  }
  const StateTable<int, Traced>& query(All /*all*/) const { return items; }
};
CORACLE_FIELDS(Shelf, items, puts)

struct Disk {
  Shelf shelf;
  std::vector<SharedBytes> progress;
  bool fails = false;
};

// The Shelf comes first, so that the DatabaseState has to be found within it.
struct StoredShelf final : Shelf, DatabaseState {
  explicit StoredShelf(Disk& own) : Shelf(own.shelf), disk(own) {}

  using Shelf::apply;
  int apply(const Put& put, Step& step) {
    EXPECT_TRUE(is_open && !is_on_loop());
    const int number = Shelf::apply(put, step);
    if (disk.fails) throw std::runtime_error("disk I/O error");
    return number;
  }
  void begin() override { EXPECT_FALSE(std::exchange(is_open, true)); }
  void commit(const ApplyProgress& progress) override {
    EXPECT_TRUE(std::exchange(is_open, false));
    if (progress.replaces) disk.progress.clear();
    for (const SharedBytes& record : progress.records) disk.progress.push_back(record);
    disk.shelf = *this;
  }
  std::vector<SharedBytes> load_progress() override { return disk.progress; }
  void save(SavedFields& fields) override {
    EXPECT_FALSE(is_open);
    fields.table<int, Traced>([count = items.size()] { return count; },
                              [rest = items]() mutable {
                                auto first = *rest.cbegin();
                                rest.erase(first.first);
                                return first;
                              });
    fields.value(puts);
  }
  void restore(RestoredFields& fields) override {
    items.clear();
    fields.table<int, Traced>([this](int key, Traced text) { items[key] = std::move(text); });
    fields.value<int>([this](int number) { puts = number; });
  }

  Disk& disk;
  bool is_open = false;
};

// Has the name of the struct.
struct Rewritten final : StateMachine {
  struct Image final : StateImage {
    explicit Image(bool on_thread) : asks(on_thread) {}
    Task<> write(SnapshotWriter& /*out*/) override { co_await sleep_for(1s); }
    bool is_freed_on_thread() const override { return asks; }
    bool asks;
    Traced witness{"image"};
  };
  Task<std::vector<SharedBytes>> apply(std::span<const Command> commands) override {
    co_return std::vector<SharedBytes>(commands.size());
  }
  Task<std::unique_ptr<StateImage>> image() override { co_return std::make_unique<Image>(asks); }
  std::string state_machine_name() const override { return "shelf"; }
  bool asks = true;
};

class LargeState : public testing::Test {
 protected:
  using Work = std::function<Task<>(ServiceServer&)>;

  LargeState() {
    seen = {};
    during_call = nullptr;
    add_methods(struct_);
    add_methods(database_);
    rewritten_.query<Count>("count", [](const Rewritten& machine, const Count& /*count*/) {
      return long_read([](bool asks) { return std::size_t{asks}; }, machine.asks);
    });
    for (Program* program : std::vector<Program*>{&struct_, &database_, &rewritten_}) {
      program->on_start([this](ServiceServer& server) {
        server.tasks().spawn("test", &LargeState::serve_test, this, std::ref(server));
      });
    }
    for (ServerId id = 1; id <= 3; ++id) {
      hosts_[id] = &world_.add_host("s" + std::to_string(id));
      hosts_[id]->options().log_sink = [this](std::string_view line) { logged_ += line; };
      members_.emplace(id, net::sim::Network::address_of(*hosts_[id], 7000));
    }
  }
  ~LargeState() override {
    for (const auto& host : world_.hosts()) host->end_all();
  }
  template <class Data>
  static void add_methods(Service<Data>& service) {
    service.template command<Put>("put");
    service.template timer<Drop>("drop");
    service.template query<Count>("count");
    service.template query<All>("all");
  }

  void start(const Program& program, const std::vector<ServerId>& ids = {1, 2, 3}) {
    for (const ServerId id : ids) {
      if (hosts_[id]->running()) hosts_[id]->crash();
      hosts_[id]->start([this, id, &program] {
        ServerSetup setup{
            .id = id, .members = members_, .data = "/" + std::to_string(id), .insecure = true};
        setup.options = options_;
        setup.options.priority = id == 1 ? 1 : 0;
        return program.serve(setup);
      });
    }
    world_.run_for(8s);
  }
  Task<> serve_test(ServiceServer& server) {
    for (Work& work = work_[server.node().status().id];; work = nullptr) {
      co_await sleep_for(50ms);
      try {
        if (work) co_await work(server);
      } catch (const std::runtime_error&) {
        failure_ = std::current_exception();
      }
    }
  }
  void on(ServerId id, Work work) {
    work_[id] = std::move(work);
    EXPECT_TRUE(world_.run_until([&] { return !work_[id]; }, 1min)) << logged_;
    if (failure_ != nullptr) std::rethrow_exception(std::exchange(failure_, nullptr));
  }
  template <class Reply = int>
  Reply call(const auto& request, ServerId id = 1) {
    Reply reply{};
    on(id, [&](ServiceServer& server) -> Task<> { reply = co_await server.call<Reply>(request); });
    return reply;
  }
  std::size_t count(ServerId id) { return call<std::size_t>(Count(), id); }
  static Task<> snapshot(ServiceServer& server) { co_await server.node().take_snapshot(); }
  bool is_verified() {
    StateVerification found;
    on(1, [&](ServiceServer& server) -> Task<> { found = co_await server.node().verify(30s); });
    return found.passed();
  }
  Membership configuration() {
    Membership found;
    on(1, [&](ServiceServer& server) -> Task<> {
      co_return void(found = NodeInternals::of(server.node()).members());
    });
    return found;
  }
  void expect_ending(ServerId id, std::string_view cause) {
    ASSERT_TRUE(hosts_[id]->failure() != nullptr);
    const std::string text = describe_exception(hosts_[id]->failure());
    EXPECT_NE(text.find(cause), text.npos) << text;
  }
  // Returns    why the program cannot restore this value.
  static std::string refusal_of(const Program& program, const auto& value) {
    return mistake_found_by([&]() -> Task<> {
      const SavedState saved = co_await pieces_of(service_detail::Value(value));
      Replica replica = co_await Replica::open(program.definition());
      co_await replica.restore(saved);
    });
  }

  std::map<std::string, Disk> disks_;
  Service<Shelf> struct_{"shelf"};
  Service<StoredShelf> database_{"shelf", [this](const std::string& directory) {
                                   return std::make_unique<StoredShelf>(disks_[directory]);
                                 }};
  Service<Rewritten> rewritten_{"shelf"};
  Options options_;
  std::string logged_;
  std::map<ServerId, Work> work_;
  std::exception_ptr failure_;
  coracle::sim::Simulation world_{1};
  net::sim::Network network_{world_};
  std::map<ServerId, coracle::sim::Host*> hosts_;
  decltype(ServerSetup::members) members_;
};

std::tuple<std::map<int, std::string>, int> full_shelf(int items) {
  std::map<int, std::string> texts;
  for (int key = 0; key < items; ++key) texts[key].assign(10'000, 't');
  return {texts, items};
}

TEST_F(LargeState, AnImageEncodesNoTableAndARestoreHoldsOneState) {
  const auto shelf = full_shelf(100);
  const std::string mistake = mistake_found_by([&]() -> Task<> {
    SavedState saved = co_await pieces_of(service_detail::Value(shelf));
    Replica replica = co_await Replica::open(struct_.definition());
    co_await replica.restore(saved);
    co_await replica.restore(saved);
    EXPECT_EQ(seen.alive_max, 100);
    auto image = co_await replica.image();
    EXPECT_EQ(seen.packed, 0);
    co_await Replica::write(std::move(image), 1);
    EXPECT_EQ(seen.packed, 100);
    EXPECT_EQ(seen.packed_on_loop + seen.freed_on_loop, 0);
    saved.records.pop_back();
    seen.alive_max = 0;
    co_await replica.restore(saved);
  });
  EXPECT_NE(mistake.find("it is incomplete"), mistake.npos) << mistake;
  EXPECT_EQ(seen.alive_max, 78) << "the pairs of three pieces were decoded without the fourth";
}

TEST_F(LargeState, TheStoreFreesItsOldStateFirst) {
  struct Source final : SnapshotSource {
    Task<bool> read_block(std::vector<std::byte>& /*out*/) override {
      EXPECT_TRUE(value.expired());
      co_return false;
    }
    std::weak_ptr<std::string> value;
  } source;
  const MapCommand put{.kind = MapCommand::Kind::put, .key = "k", .value = "v"};
  const SharedBytes bytes = encode(put);
  const Command command{.data = bytes};
  const std::string mistake = mistake_found_by([&]() -> Task<> {
    ReplicatedMap map;
    co_await map.apply(std::span(&command, 1));
    source.value = map.all().first()->value;
    SnapshotReader in(source);
    co_await map.restore(in);
  });
  EXPECT_EQ(mistake, "");
}

TEST_F(LargeState, SnapshotsOfOtherVersionsOpenAndThoseOfOtherTypesAreRefused) {
  const std::map<int, std::string> texts{{1, "a"}};
  const std::map<int, int> numbers{{1, 2}};
  for (const Program* program : std::vector<const Program*>{&struct_, &database_}) {
    EXPECT_EQ(refusal_of(*program, std::tuple(texts)), "");
    EXPECT_EQ(refusal_of(*program, std::tuple(texts, 1, std::map<int, int>(), 7)), "");
    EXPECT_NE(refusal_of(*program, std::tuple(numbers)).find("expected string"), std::string::npos);
    EXPECT_NE(refusal_of(*program, std::tuple(std::vector{1})).find("expected map"),
              std::string::npos);
  }
  EXPECT_NE(refusal_of(database_, std::tuple(texts, 1, numbers)).find("field 3: it is a table"),
            std::string::npos);
}

TEST_F(LargeState, APairThatACommandReplacesLivesUntilItsEnd) {
  members_ = {*members_.begin()};
  start(struct_, {1});
  call(Put{1, "old"});
  StateTable<int, Traced> image;
  on(1, [&](ServiceServer& server) -> Task<> {
    co_return void(image = struct_.state_in(server.machine()).items);
  });
  during_call = [&] {
    image.clear();
    EXPECT_EQ(seen.alive, 2);
  };
  call(Put{1, "new"});
  EXPECT_EQ(seen.alive, 1);
}

TEST_F(LargeState, ImagesAreFreedOffTheLoopOnlyIfTheyAsk) {
  start(rewritten_);
  EXPECT_EQ(count(2), 1U);
  on(1, snapshot);
  EXPECT_TRUE(is_verified());
  on(1, [](ServiceServer& server) -> Task<> { co_await server.node().verify(900ms); });
  world_.run_for(40s);
  EXPECT_EQ(seen.alive + seen.freed_on_loop, 0);
  on(1, [](ServiceServer& server) {
    static_cast<Rewritten&>(server.machine()).asks = false;
    return snapshot(server);
  });
  EXPECT_EQ(seen.freed_on_loop, 1);
}

TEST_F(LargeState, ALongReadKeepsItsViewAndDoesNotHoldUpCommands) {
  start(struct_);
  call(Put{1, "a"});
  on(1, [&](ServiceServer& server) -> Task<> {
    during_call = [&] {
      EXPECT_EQ(NodeInternals::of(server.node()).machine_call().function(), "");
    };
    co_await server.call<std::size_t>(Count());
    during_call = nullptr;
    const service_detail::Definition& service = struct_.definition();
    const Count asked;
    const All all;
    auto counting = co_await service.begin_answer(*service.find("count"), server.machine(), &asked,
                                                  Caller(), nullptr);
    auto listing = co_await service.begin_answer(*service.find("all"), server.machine(), &all,
                                                 Caller(), nullptr);
    const Put put{2, "b"};
    co_await server.call<int>(put);
    EXPECT_EQ(seen.packed + seen.packed_on_loop, 0);
    EXPECT_EQ(unpack<int>(counting.rest()), 1);
    EXPECT_EQ(listing.rest(), pack(std::map<int, std::string>{{1, "a"}}));
  });
  EXPECT_EQ(count(3), 2U);
  during_call = [] { throw std::out_of_range("a bug"); };
  EXPECT_THROW(count(3), Refused);
}

TEST_F(LargeState, WaitingLongReadsHoldNoView) {
  start(struct_);
  int done = 0;
  during_call = [&] { EXPECT_LE(seen.views - done++, 2); };
  on(2, [&](ServiceServer& server) -> Task<> {
    const service_detail::Definition& service = struct_.definition();
    const SharedBytes request = pack(Count());
    co_await task_group([&](TaskGroup& readers) -> Task<> {
      for (int pair = 0; pair < 10; ++pair) {
        readers.spawn("own", [&server] { return server.call<std::size_t>(Count()); });
        readers.spawn("client", [&] {
          return answer_within(nullptr, service, server, *service.find("count"), request);
        });
      }
      co_return;
    });
  });
  EXPECT_EQ(done, 20);
}

static_assert(service_detail::kOnlyRefers<std::string_view> &&
              service_detail::kOnlyRefers<StateTable<int, int>::const_iterator> &&
              service_detail::kOnlyRefers<std::reference_wrapper<const Shelf>>);

TEST_F(LargeState, AStructMovesIntoADatabaseServerByServerAndBack) {
  start(struct_);
  for (int key = 0; key < 3; ++key) call(Put{key, std::string(100'000, 'x')});
  on(1, snapshot);
  call(Put{3, "after the snapshot"});
  start(database_, {1, 2});
  EXPECT_TRUE(is_verified());
  EXPECT_THROW(call(Put{4, ""}), Refused);
  EXPECT_EQ(call(Put{4, "in the database"}), 5);
  on(2, snapshot);
  start(struct_, {2});
  start(database_, {1});
  EXPECT_NE(logged_.find("continues_with_database"), logged_.npos);
  EXPECT_TRUE(is_verified());
  EXPECT_EQ(count(2), 5U);
  world_.run_for(5min);
  EXPECT_EQ(count(1), 0U) << "the timers have fired";
}

TEST_F(LargeState, AnErrorOfTheDatabaseEndsItsServerAndIsNoReply) {
  start(database_);
  disks_["/2"].fails = true;
  EXPECT_EQ(call(Put{1, "a"}), 1);
  world_.run_for(5s);
  expect_ending(2, "command=put (the state machine threw \"disk I/O error");
  expect_ending(2, "free some space");
  EXPECT_EQ(disks_["/2"].shelf.puts, 0);
  disks_["/2"].fails = false;
  start(database_, {2});
  EXPECT_TRUE(is_verified());
  during_call = [] { throw std::runtime_error("disk I/O error"); };
  EXPECT_THROW(count(2), Error);
}

struct Sweep : Drop {};
CORACLE_FIELDS(Sweep, key)

TEST_F(LargeState, ANewCommandOfADatabaseWaitsForTheUpgrade) {
  database_.version(2);
  database_.command<Sweep>("sweep").since(2);
  start(struct_);
  call(Put{0, "a"});
  start(database_, {1, 2});
  EXPECT_THROW(call<std::monostate>(Sweep()), Refused);
  start(database_, {3});
  call<std::monostate>(Sweep());
  EXPECT_EQ(count(3), 0U);
}

// ---- The kind of a cluster ----

TEST_F(LargeState, AStateMachineIsRefusedOnTheDataOfAStruct) {
  start(struct_);
  call(Put{1, "a"});
  start(rewritten_, {3});
  expect_ending(3, "its data is for a struct, but this program has a StateMachine");
  start(struct_, {3});
  EXPECT_EQ(count(3), 1U);
}

TEST_F(LargeState, DifferentKindsFoundNoCluster) {
  start(struct_, {1, 2});
  start(rewritten_, {3});
  EXPECT_TRUE(configuration().empty());
  EXPECT_NE(logged_.find("another name or kind"), logged_.npos);
}

TEST_F(LargeState, AnUpgradeRecordsTheKindOnceAllHaveTheSame) {
  options_.keep_release = 3;
  start(rewritten_);
  options_ = {};
  start(struct_, {3});
  start(rewritten_, {1, 2});
  EXPECT_EQ(configuration().release.number, 3U);
  start(rewritten_, {3});
  EXPECT_EQ(configuration().state_machine_kind, StateMachineKind::custom);
  start(struct_, {3});
  expect_ending(3, "its data is for a StateMachine, but this program has a struct");
}

TEST(KindOfStateMachine, KeepsNewcomersOutAndIsAddedWhereItLacks) {
  const ClusterVersion typed({}, {.name = "shelf", .kind = StateMachineKind::typed});
  EXPECT_TRUE(why_cannot_join(typed.binary(), {}, "shelf", StateMachineKind::custom)
                  .starts_with("has a struct, but the cluster has a StateMachine"));
  EXPECT_EQ(why_cannot_join(typed.binary(), {}, "shelf", StateMachineKind::unknown), "");
  Membership members = founded_by({{1, "a:1"}});
  members.state_machine = "shelf";
  EXPECT_TRUE(typed.is_ahead_of(members));
  const Membership next = typed.finalized(members, Peers(members, 1, {}), Leading(), {}).value();
  EXPECT_EQ(decode_membership(encode(next)).value().state_machine_kind, StateMachineKind::typed);
  EXPECT_FALSE(typed.is_ahead_of(next));
}

}  // namespace
}  // namespace coracle::raft::large_state_test
