// The examples' owners of SQLite's handles, which use each compiled statement again.
#include "apps/examples/sqlite.h"

#include <gtest/gtest.h>

#include <optional>

namespace coracle::app {
namespace {

struct PreparedSql : testing::Test {
  PreparedSql() {
    database->run("CREATE TABLE numbers (n PRIMARY KEY)");
    for (const int number : {1, 2, 3}) database->run(kInsert, number);
  }

  static constexpr std::string_view kInsert = "INSERT INTO numbers VALUES (?)";
  static constexpr std::string_view kAbove = "SELECT n FROM numbers WHERE n > ? ORDER BY n";
  std::optional<Sqlite> database{""};
};

TEST_F(PreparedSql, CanRunInsideItself) {
  std::string pairs;
  for (auto outer = database->query(kAbove, 0); outer.next();) {
    for (auto inner = database->query(kAbove, outer.number(0)); inner.next();)
      pairs += std::to_string(10 * outer.number(0) + inner.number(0)) + " ";
  }
  EXPECT_EQ(pairs, "12 13 23 ");
}

TEST_F(PreparedSql, KeepsNothingOfItsLastUse) {
  EXPECT_TRUE(database->query(kAbove, 0).next());
  EXPECT_FALSE(database->query(kAbove).next()) << "the value must be NULL";
  EXPECT_THROW(database->run(kInsert, 1), std::runtime_error);
  database->run(kInsert, 4);
  EXPECT_TRUE(database->query(kAbove, 0).next());
  database->run("DROP TABLE numbers");  // fails while a statement is in progress
  EXPECT_THROW(database->run(kAbove, 0), std::runtime_error);
}

TEST_F(PreparedSql, ExplainsTheCurrentSchema) {
  const auto uses_index = [&] {
    Sqlite::Rows plan = database->query("EXPLAIN QUERY PLAN SELECT * FROM numbers WHERE -n = 1");
    return plan.next() && plan.bytes(3).find("negated") != std::string_view::npos;
  };
  database->run("CREATE INDEX negated ON numbers (-n)");
  EXPECT_TRUE(uses_index());
  database->run("DROP INDEX negated");
  EXPECT_FALSE(uses_index());
}

TEST_F(PreparedSql, OutlivesItsPlaceAndItsConnection) {
  Sqlite::Rows rows = database->query(kAbove, 1);
  for (int number = 0; number < 1000; ++number)
    EXPECT_EQ(database->run("SELECT " + std::to_string(number)), number);
  ASSERT_TRUE(rows.next());
  EXPECT_EQ(rows.number(0), 2);
  database.reset();
}

}  // namespace
}  // namespace coracle::app
