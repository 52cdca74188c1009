// The simulator names mistakes in the types of a service, and says so early and completely.
#include <gtest/gtest.h>

#include <coracle/raft/service.h>
#include <coracle/raft/service/sim/baseline.h>
#include <coracle/raft/service/sim/simulated_program.h>
#include <coracle/raft/service/sim/simulated_service.h>
#include <coracle/raft/service_simulation.h>

#include "tests/raft/service/typed_world.h"
#include "tests/raft/service/verdicts.h"

namespace coracle::raft::modeling {

using Patch = std::optional<net::Packed>;  // loses nil
using Precise = std::chrono::sys_time<std::chrono::duration<std::int64_t, std::deci>>;

struct Incomparable {
  int value = 0;
};
// Its == does not compile.
struct Opaque {
  std::vector<Incomparable> values;
  bool operator==(const Opaque&) const = default;
};
template <class T, std::size_t size>
struct Fixed {
  std::array<T, size> values;
  bool operator==(const Fixed& other) const { return values == other.values; }
};
static_assert(!service_detail::SafelyComparable<Fixed<Incomparable, 2>>);
struct Ratio {
  double value = 0;
  bool operator==(const Ratio&) const = default;
};

}  // namespace coracle::raft::modeling

template <>
struct coracle::net::Codec<coracle::raft::modeling::Precise> {  // drops the fraction
  using Date = raft::modeling::Precise;
  static void pack(Packer& out, Date date) { out.integer(date.time_since_epoch().count() / 10); }
  static bool unpack(Unpacker& in, Date& date) {
    std::chrono::seconds whole{};
    return unpack_value(in, whole) && (date = Date(whole), true);
  }
};
template <>
struct coracle::net::Codec<coracle::raft::modeling::Opaque> {
  static void pack(Packer& out, const raft::modeling::Opaque& /*value*/) { out.boolean(true); }
  static bool unpack(Unpacker& in, raft::modeling::Opaque& /*value*/) { return in.skip(); }
};
template <>
struct coracle::net::Codec<coracle::raft::modeling::Ratio> {
  static void pack(Packer& out, raft::modeling::Ratio ratio) { out.real(ratio.value); }
  static bool unpack(Unpacker& in, raft::modeling::Ratio& ratio) { return in.real(ratio.value); }
};

namespace coracle::raft::modeling {
namespace {

using namespace std::chrono_literals;

struct Fields {
  Patch due{};
  Precise at{};
  Opaque opaque{};
  Ratio ratio{std::numeric_limits<double>::quiet_NaN()};
};
CORACLE_FIELDS(Fields, due, at, opaque, ratio)

// clang-format off
struct Edit { Fields fields{}; };   CORACLE_FIELDS(Edit, fields)
struct Later { Fields fields{}; };  CORACLE_FIELDS(Later, fields)
struct Read {};                     CORACLE_FIELDS(Read)
// clang-format on

enum class Place : std::uint8_t { none, request, state, reply, event, timer, query };
Place lossy_place = Place::none;
Fields lossy_fields;
Fields fields_in(Place place) { return place == lossy_place ? lossy_fields : Fields{}; }

struct Notes {
  StateTable<int, std::vector<Fields>> notes;

  Fields apply(const Edit& /*edit*/, Step& step) {
    notes[1] = {fields_in(Place::state)};
    step.publish("", fields_in(Place::event));
    step.set_timer("", 1h, Later{fields_in(Place::timer)});
    return fields_in(Place::reply);
  }
  void apply(const Later& /*later*/, Step& /*step*/) {}
  [[nodiscard]] Fields query(Read) const { return fields_in(Place::query); }
};
CORACLE_FIELDS(Notes, notes)

std::string simulate_loss(Place place, Fields fields) {
  lossy_place = place;
  lossy_fields = std::move(fields);
  Service<Notes> notes("notes");
  notes.command<Edit>("edit");
  notes.timer<Later>("later");
  notes.query<Read>("read");
  notes.events<Fields>();
  notes.random_request([](const Notes&, Random& random) -> ServiceRequest {
    if (random.chance(0.5)) return Read();
    return Edit{fields_in(Place::request)};
  });
  return notes.simulate({.seed = 3, .time = 5s, .faults = "none"});
}

TEST(LostField, IsNamedWhereverItIs) {
  const Fields cleared{.due = Patch(std::in_place)};
  EXPECT_EQ(simulate_loss(Place::none, cleared), "");
  for (const auto& [place, pattern] : std::map<Place, const char*>{
           {Place::request, "`Edit.fields.due` does not survive .* random_request"},
           {Place::state, "`Notes.notes.due` does not survive .* entry .*edit"},
           {Place::reply, "`Fields.due` does not survive .* entry"},
           {Place::event, "`Fields.due` does not survive .* entry"},
           {Place::timer, "`Later.fields.due` does not survive"},
           {Place::query, "`Fields.due` does not survive .* query read"}})
    EXPECT_TRUE(says(simulate_loss(place, cleared), pattern));
}

TEST(LostField, MayHaveACodecOfTheUser) {
  EXPECT_EQ(simulate_loss(Place::state, {.at = Precise(3s)}), "");
  const std::string mistake = simulate_loss(Place::state, {.at = Precise(Precise::duration(35))});
  EXPECT_TRUE(says(mistake, "`Notes.notes.at` does not survive"));
  EXPECT_PRED_FORMAT2(testing::IsSubstring, "Its Codec reads another value", mistake);
}

// ---- Callers ----

// clang-format off
struct Hold {};   CORACLE_FIELDS(Hold)
struct Renew {};  CORACLE_FIELDS(Renew)
// clang-format on

struct Seat {
  std::string owner;
  int timers = 0;

  void apply(Hold, Step& step) {
    if (!owner.empty() && owner != step.caller.to_string()) throw Refused("taken");
    owner = step.caller.to_string();
  }
  void apply(Renew, Step& step) {
    if (step.caller == Caller::timer()) {
      ++timers;
    } else {
      step.set_timer("", 10ms, Renew());
    }
  }
};
CORACLE_FIELDS(Seat, owner, timers)

Service<Seat> seats_with(const ServiceRequest& request) {
  Service<Seat> seats("seats");
  seats.command<Hold>("hold");
  seats.command<Renew>("renew");
  seats.random_request([request](const Seat&, Random&) { return request; });
  return seats;
}

TEST(UnrecordedCaller, MustMakeNoDifference) {
  Service<Seat> seats = seats_with(Hold());
  EXPECT_EQ(seats.simulate({.time = 5s}), "");
  seats.record_callers(false);
  EXPECT_TRUE(finds(seats, "hold.* depends on step.caller, but the log does not record callers"));
}

TEST(UnrecordedCaller, IsNotThatOfATimer) {
  Service<Seat> seats = seats_with(Renew());
  seats.record_callers(false);
  EXPECT_EQ(seats.simulate({.time = 5s}), "");
}

// ---- Reports ----

// clang-format off
struct Append { std::string text; };  CORACLE_FIELDS(Append, text)
// clang-format on

struct Journal {
  std::vector<std::string> lines;
  void apply(const Append& append, Step& /*step*/) { lines.push_back(append.text); }
};
CORACLE_FIELDS(Journal, lines)

TEST(BrokenInvariant, EndsTheRunAndHasItsWholeStatesInTheHistory) {
  const std::string line(400, 'x');
  Service<Journal> journal("journal");
  journal.command<Append>("append");
  journal.random_request([&](const Journal&, Random&) { return Append{line}; });
  journal.invariant("one line", [](const Journal& state) { return state.lines.size() < 2; });
  service_detail::SimulatedService load(journal.definition());
  const std::string mistake = play_here(1, "cluster 3\nclients 2 rate=20\nrun 60s\n", load);
  EXPECT_TRUE(says(mistake, "\"one line\" is broken"));
  EXPECT_PRED_FORMAT2(testing::IsSubstring, "--history FILE` writes the whole state", mistake);
  EXPECT_LT(load.log().size(), 10U);
  EXPECT_PRED_FORMAT2(
      testing::IsSubstring,
      fmt::format(R"("state_before":{{"lines":["{0}"]}},"state_after":{{"lines":["{0}","{0}"]}}}})",
                  line),
      load.history_lines());
}

// clang-format off
struct Card { std::string title, owner; };                   CORACLE_FIELDS(Card, title, owner)
struct WithNumber { std::string title; int rank = 0; std::string owner; };
CORACLE_FIELDS(WithNumber, title, rank, owner)
struct WithText { std::string title, note, owner; };         CORACLE_FIELDS(WithText, title, note, owner)
struct Swapped { std::string owner, title; };                CORACLE_FIELDS(Swapped, owner, title)
struct Renamed { std::string title, author, owner; };        CORACLE_FIELDS(Renamed, title, author, owner)
struct DueOnDay { std::string title, owner; std::chrono::sys_days due; };
CORACLE_FIELDS(DueOnDay, title, owner, due)
struct DueAtSecond { std::string title, owner; std::chrono::sys_seconds due; };
CORACLE_FIELDS(DueAtSecond, title, owner, due)
// clang-format on

template <class Each>
struct Board {
  std::map<int, Each> cards;

  void apply(const Append& append, Step& /*step*/) {
    cards[1].title = append.text;
    if constexpr (std::is_same_v<Each, Renamed>) {
      cards[1].author = "ann";
    } else {
      cards[1].owner = "ann";
    }
  }
};
CORACLE_FIELDS(Board<Card>, cards)
CORACLE_FIELDS(Board<WithNumber>, cards)
CORACLE_FIELDS(Board<WithText>, cards)
CORACLE_FIELDS(Board<Swapped>, cards)
CORACLE_FIELDS(Board<Renamed>, cards)
CORACLE_FIELDS(Board<DueOnDay>, cards)
CORACLE_FIELDS(Board<DueAtSecond>, cards)

template <class Each>
Service<Board<Each>> board_of() {
  Service<Board<Each>> board("board");
  board.template command<Append>("append");
  board.random_request([](const Board<Each>&, Random&) { return Append{"text"}; });
  return board;
}

TEST(MovedField, IsExplainedByABaseline) {
  const auto released = board_of<Card>();
  service_detail::SimulatedService load(released.definition());
  ASSERT_EQ(play_here(1, "cluster 1\nclients 2\nrun 2s\n", load), "");
  const std::string baseline = make_baseline(released.definition(), {load.log()});
  EXPECT_TRUE(
      says(check_baseline(board_of<WithNumber>().definition(), baseline),
           "^the new field `state.cards.rank` was inserted before `owner`: move it to the end"));
  EXPECT_TRUE(says(check_baseline(board_of<WithText>().definition(), baseline),
                   "^the new field `state.cards.note` was inserted before `owner`"));
  EXPECT_TRUE(says(check_baseline(board_of<Swapped>().definition(), baseline),
                   "^the field `state.cards.title` has moved"));
  auto renamed = board_of<Renamed>();
  renamed.renamed_field("owner", "author");
  EXPECT_EQ(check_baseline(renamed.definition(), baseline), "");
}

TEST(ChangedUnitOfADate, IsExplainedByABaseline) {
  const auto released = board_of<DueOnDay>();
  service_detail::SimulatedService load(released.definition());
  ASSERT_EQ(play_here(1, "cluster 1\nclients 2\nrun 2s\n", load), "");
  const std::string baseline = make_baseline(released.definition(), {load.log()});
  EXPECT_EQ(check_baseline(released.definition(), baseline), "");
  EXPECT_TRUE(says(check_baseline(board_of<DueAtSecond>().definition(), baseline),
                   "^stored data contains `state.cards.due`, .* with its unit of time"));
}

TEST(MovedField, IsExplainedByAServerThatCannotReadItsSnapshot) {
  const auto released = board_of<Card>();
  const auto changed = board_of<WithNumber>();
  TypedWorld cluster;
  cluster.options.keep_release = 4;  // which records no layout
  cluster.start_all(released);
  ASSERT_EQ(cluster.run([&]() -> Task<> {
    ServiceClient client(released, {cluster.servers[0]});
    const Append append{"text"};
    co_await client.call(append);
    co_await sleep_for(1s);
  }),
            "");
  cluster.ask<net::Packed>(1, "take_backup");
  cluster.start(1, changed);
  cluster.world.run_for(2s);
  EXPECT_TRUE(says(describe_exception(cluster.host(1).failure()),
                   "rank.* add new fields only at the end of a struct"));
}

}  // namespace
}  // namespace coracle::raft::modeling
