// A service with three versions. Its migrations are not idempotent, so a repeated call shows.
#pragma once

#include <coracle/raft/database_state.h>
#include <coracle/raft/service.h>
#include <coracle/runtime/sleep.h>

namespace coracle::raft::prices {

// clang-format off
struct Fill { int count = 0; };          CORACLE_FIELDS(Fill, count)
struct Put { int key = 0, price = 0; };  CORACLE_FIELDS(Put, key, price)
struct Look {};                          CORACLE_FIELDS(Look)
struct Seen { int sum = 0; bool has_2 = false, has_3 = false; };
CORACLE_FIELDS(Seen, sum, has_2, has_3)
// clang-format on

constexpr int kPoison = -1;  // the migration to version 2 throws at this price, before version 4

// What the migration to version 2 does wrong.
enum class Flaw : std::uint8_t { none, random, endless, throws, skips, forgets_member };
inline Flaw flaw = Flaw::none;

template <class Self>
struct Rules {
  Seen apply(Fill fill, Step& /*step*/) {
    for (int key = 0; key < fill.count; ++key) self().prices[key] = 1;
    return query({});
  }
  Seen apply(Put put, Step& /*step*/) {
    self().prices[put.key] = put.price;
    return query({});
  }
  [[nodiscard]] Seen query(Look) const {
    const Self& state = static_cast<const Self&>(*this);
    Seen seen;
    for (const auto& [key, price] : state.prices) seen.sum += price;
    if constexpr (requires { state.migrations; }) {
      seen.has_2 = state.migrations.has_finished(2);
      seen.has_3 = state.migrations.has_finished(3);
    }
    return seen;
  }
  Self& self() { return static_cast<Self&>(*this); }
};

struct Released : Rules<Released> {
  std::map<int, int> prices;
};
CORACLE_FIELDS(Released, prices)

struct Current : Rules<Current> {
  std::map<int, int> prices;
  Migrations migrations;
};
CORACLE_FIELDS(Current, prices, migrations)

// What is committed outlives the process.
struct Disk {
  std::map<int, int> prices;
  std::vector<SharedBytes> records;
};

template <class Self>
struct InDatabase : DatabaseState, Rules<Self> {
  explicit InDatabase(std::shared_ptr<Disk> own) : disk(std::move(own)), prices(disk->prices) {}

  void begin() override {}
  void commit(const ApplyProgress& progress) override {
    if (progress.replaces) disk->records.clear();
    disk->records.insert(disk->records.end(), progress.records.begin(), progress.records.end());
    disk->prices = prices;
  }
  std::vector<SharedBytes> load_progress() override { return disk->records; }
  void save(SavedFields& fields) override { fields.value(prices); }
  void restore(RestoredFields& fields) override {
    prices.clear();
    fields.value<std::map<int, int>>([this](auto saved) { prices = std::move(saved); });
  }

  std::shared_ptr<Disk> disk;
  std::map<int, int> prices;
};

struct ReleasedDatabase final : InDatabase<ReleasedDatabase> {
  using InDatabase::InDatabase;
};

struct CurrentDatabase final : InDatabase<CurrentDatabase> {
  using InDatabase::InDatabase;

  void save(SavedFields& fields) override {
    InDatabase::save(fields);
    if (flaw != Flaw::forgets_member) fields.value(migrations);
  }
  void restore(RestoredFields& fields) override {
    InDatabase::restore(fields);
    fields.value<Migrations>([this](Migrations saved) { migrations = std::move(saved); });
  }

  Migrations migrations;
};

// The migration to version 2.
template <class State>
std::optional<int> times_ten(State& state, const std::optional<int>& after, Step& step) {
  if (flaw == Flaw::endless) return 0;
  const auto next = after ? state.prices.upper_bound(*after) : state.prices.begin();
  if (next == state.prices.end()) return std::nullopt;
  if (next->second == kPoison && step.service_version() < 4) throw Refused("negative_price");
  if (flaw == Flaw::throws && next->first == 3) throw std::out_of_range("no such thing");
  if (flaw != Flaw::skips || next->first != 3) next->second *= 10;
  if (flaw == Flaw::random) next->second += static_cast<int>(rng().below(100));
  return next->first;
}

// The migration to version 3.
inline void plus_one(Current& state, Step& /*step*/) {
  for (auto& [key, price] : state.prices) ++price;
}

// Has the migrations to these versions.
template <class State>
Service<State> with_methods(Service<State> service, std::uint64_t version,
                            const std::set<int>& migrations = {}) {
  service.version(version);
  service.template command<Fill>("fill");
  service.template command<Put>("put");
  service.template query<Look>("look");
  service.random_request([](const State&, Random& random) -> ServiceRequest {
    if (random.chance(0.3)) return Look();
    return Put{static_cast<int>(random.below(20)), 1};
  });
  if constexpr (requires(State state) { state.migrations; }) {
    if (migrations.contains(2)) service.migration(2, times_ten<State>, 8);
    for (int each = 2; std::cmp_less_equal(each, version); ++each) {
      if (!migrations.contains(each)) service.no_migration(static_cast<std::uint64_t>(each));
    }
  }
  if constexpr (std::is_same_v<State, Current>) {
    if (migrations.contains(3)) service.migration(3, plus_one);
  }
  return service;
}

inline Service<Released> released(std::uint64_t version = 1) {
  return with_methods(Service<Released>("prices"), version);
}

inline Service<Current> current(std::uint64_t version, const std::set<int>& migrations) {
  return with_methods(Service<Current>("prices"), version, migrations);
}

// Without a disk, each state gets a new one.
template <class State>
Service<State> in_database(std::uint64_t version, std::shared_ptr<Disk> disk = nullptr) {
  const auto open = [disk](const std::string& /*directory*/) {
    return std::make_unique<State>(disk != nullptr ? disk : std::make_shared<Disk>());
  };
  return with_methods(Service<State>("prices", open), version, {2});
}

}  // namespace coracle::raft::prices
