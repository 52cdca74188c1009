// The map whose copies are cheap: it behaves like std::map, and copies do not see each other's
// changes.
#include <coracle/raft/copy_on_write_map.h>

#include <gtest/gtest.h>

#include <map>
#include <string>
#include <vector>

#include <coracle/runtime/random.h>

namespace coracle::raft {
namespace {

std::map<std::string, std::string> pairs_of(const CopyOnWriteMap& map) {
  std::map<std::string, std::string> pairs;
  for (const auto* pair = map.first(); pair != nullptr; pair = map.next_after(pair->key)) {
    EXPECT_TRUE(pairs.empty() || pairs.rbegin()->first < pair->key) << "they come in order";
    pairs[pair->key] = *pair->value;
  }
  EXPECT_EQ(pairs.size(), map.size());
  return pairs;
}

TEST(CopyOnWriteMap, IsEmptyAtFirst) {
  const CopyOnWriteMap map;
  EXPECT_EQ(map.size(), 0U);
  EXPECT_EQ(map.find("x"), nullptr);
  EXPECT_EQ(map.first(), nullptr);
  EXPECT_EQ(map.next_after("x"), nullptr);
}

TEST(CopyOnWriteMap, DoesWhatAMapDoesAndCopiesStayAsTheyWere) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    Random random(seed);
    const std::uint64_t keys = seed % 2 == 0 ? 20 : 2000;
    CopyOnWriteMap map;
    std::map<std::string, std::string> model;
    std::vector<std::pair<CopyOnWriteMap, std::map<std::string, std::string>>> copies;
    for (int step = 0; step < 5000; ++step) {
      const std::string key = std::to_string(random.below(keys));
      const std::string value = std::to_string(step);
      switch (random.below(4)) {
        case 0:
          map.erase(key);
          model.erase(key);
          break;
        case 1:
          map.append(key, value);
          model[key] += value;
          break;
        default: map.put(key, value); model[key] = value;
      }
      const std::string* const found = map.find(key);
      ASSERT_EQ(found != nullptr, model.contains(key));
      if (found != nullptr) {
        ASSERT_EQ(*found, model[key]);
      }
      if (random.below(500) == 0) copies.emplace_back(map, model);
    }
    EXPECT_EQ(pairs_of(map), model);
    for (const auto& [copy, expected] : copies) EXPECT_EQ(pairs_of(copy), expected);
  }
}

TEST(CopyOnWriteMap, FindsTheNextKeyOfAnyText) {
  CopyOnWriteMap map;
  for (int i = 0; i < 1000; i += 2) map.put(std::to_string(1000 + i), "x");
  EXPECT_EQ(map.next_after("")->key, "1000");
  EXPECT_EQ(map.next_after("1000")->key, "1002");
  EXPECT_EQ(map.next_after("1001")->key, "1002") << "it need not be in the map";
  EXPECT_EQ(map.next_after("1998"), nullptr);
}

}  // namespace
}  // namespace coracle::raft
