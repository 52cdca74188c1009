// A StateTable does what a std::map does, and its copies stay as they were, also on other threads.
#include <coracle/raft/state_table.h>

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <future>
#include <map>
#include <ranges>

#include <coracle/runtime/random.h>

namespace coracle::raft::table_test {
namespace {

using Texts = StateTable<int, std::string>;
using Model = std::map<int, std::string>;
static_assert(std::ranges::bidirectional_range<Texts>);
static_assert(std::ranges::bidirectional_range<const Texts>);

// Returns    what the operation has found.
template <class Map>
std::string operate(Map& map, std::uint64_t operation, int key, const std::string& value) {
  const auto text = [&map](auto at) {
    return at == map.end() ? "end" : std::to_string(at->first) + "=" + at->second;
  };
  const auto outcome = [&](auto added) { return text(added.first) + (added.second ? "+" : ""); };
  auto bound = map.lower_bound(key);
  switch (operation) {
    case 0: return map[key] += "x";
    case 1: return outcome(map.insert({key, value}));
    case 2: return outcome(map.try_emplace(key, 3, 'y'));
    case 3: return outcome(map.insert_or_assign(key, value));
    case 4: return text(map.emplace_hint(bound, key, value)) + text(bound);
    case 5: return map.contains(key) ? map.at(key) = value : text(map.find(key));
    case 6: return text(std::as_const(map).upper_bound(key));
    case 7: return bound == map.begin() ? "" : (--bound)->second = value;
    case 8: return std::to_string(map.erase(key));
    case 9: return bound == map.end() ? "" : text(map.erase(bound));
    case 10:
      if (bound != map.end()) map.erase(bound++);
      return text(bound);
    default: return text(map.erase(bound, map.upper_bound(key + 40)));
  }
}

bool agree(const Texts& table, const Model& model) {
  return std::ranges::equal(table, model) &&
         std::equal(table.rbegin(), table.rend(), model.rbegin(), model.rend());
}

RC_GTEST_PROP(StateTable, DoesWhatAMapDoesWhileThreadsUseAndFreeItsCopies, (std::uint64_t seed)) {
  const auto keys = *rc::gen::element<std::uint64_t>(5, 100, 2500);
  Random random(seed);
  Texts table;
  Model model;
  for (int key = 0; seed % 2 == 0 && std::cmp_less(key, keys); key += 2) table[key] = model[key];
  std::vector<std::future<bool>> readers;
  for (std::uint64_t step = 0; step < keys * 2; ++step) {
    const std::uint64_t operation =
        random.below(10) + (step < keys * 3 / 2 ? 0 : 2);  // then it shrinks
    const int key = static_cast<int>(random.below(keys));
    const std::string value = std::to_string(step);
    if (operate(table, operation, key, value) != operate(model, operation, key, value))
      RC_FAIL("they differ at step " + value);
    if (random.below(keys / 2) > 0) continue;
    const auto use = [key](Texts copy, Model expected) {
      copy[key] = expected[key] = "of the copy";
      return agree(copy, expected);
    };
    readers.push_back(std::async(std::launch::async, use, table, model));
  }
  RC_ASSERT(agree(table, model));
  for (std::future<bool>& reader : readers) RC_ASSERT(reader.get());
}

TEST(StateTable, GrowsAndShrinksByFourLevelsInAnyOrder) {
  constexpr int kKeys = 40'009;  // a prime
  for (const int stride : {1, kKeys - 1, 7919}) {
    StateTable<int, int> table;
    for (int at = 0; at < kKeys; ++at) table[at * stride % kKeys] = at;
    const auto copy = table;
    for (int at = 0; at < kKeys; ++at) ASSERT_EQ(table.erase(at * stride % kKeys), 1U);
    EXPECT_TRUE(table.begin() == table.end());
    int next = 0;
    for (const auto& [key, at] : copy) ASSERT_EQ(key, next++);
    EXPECT_EQ(next, kKeys);
  }
}

TEST(StateTable, ReferencesAndIteratorsSurviveChangesToOtherKeys) {
  Texts table{{500, "a"}, {501, "b"}};
  Texts copy = table;
  std::string& own = table.at(500);
  const std::string& shared = std::as_const(table).at(501);
  auto place = table.find(501);
  for (int key = 0; key < 2000; ++key) table.try_emplace(key);
  EXPECT_EQ(erase_if(table, [](const auto& pair) { return pair.second.empty(); }), 1998U);
  own = "changed";
  EXPECT_EQ(copy.at(500), "a");
  copy.clear();
  EXPECT_EQ(&shared, &place->second);
  EXPECT_EQ((--place)->second, "changed");
}

TEST(StateTable, AnIteratorFollowsItsPairIntoTheTablesOwnCopy) {
  Texts table{{1, "old"}};
  Texts copy = table;
  const auto place = table.cbegin();
  table[1] = "new";
  copy.clear();
  table[0];
  EXPECT_EQ(place->second, "new");
  EXPECT_TRUE(place == table.find(1));
}

struct Fragile {
  Fragile() = default;
  Fragile(const Fragile& /*other*/) { throw std::runtime_error("copied"); }
};

TEST(StateTable, CopiesNoPairToReadItOrToChangeOthersAndSurvivesAFailedCopy) {
  StateTable<int, Fragile> table;
  for (int key = 0; key < 100; ++key) table[key];
  const auto copy = table;
  EXPECT_TRUE(table.find(7) != table.end());
  EXPECT_FALSE(table.try_emplace(7).second);
  table.erase(table.find(8));
  table[-1];
  EXPECT_THROW(table[7], std::runtime_error);
  EXPECT_EQ(&std::as_const(table).at(7), &copy.at(7));
  EXPECT_EQ(std::distance(table.begin(), table.end()), 100);
}

TEST(StateTable, TakesTheKeysThatAMapTakes) {
  StateTable<std::string, int> names{{"a", 1}, {"b", 2}};
  EXPECT_EQ(names.at("a") + names.at(std::string_view("b")), 3);
  EXPECT_THROW(names.at("c"), std::out_of_range);
  EXPECT_EQ(names.erase(names.begin()->first), 1U);
  StateTable<std::pair<int, int>, int, std::greater<>> pairs{{{1, 2}, 3}, {{4, 5}, 6}};
  EXPECT_EQ(pairs.begin()->second, 6);
  EXPECT_EQ(pairs.erase({4, 5}), 1U);
  EXPECT_TRUE(pairs.contains({1, 2}));
}

}  // namespace
}  // namespace coracle::raft::table_test
