#include <coracle/runtime/basics/json_log.h>

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include <coracle/runtime/check.h>
#include <coracle/runtime/core/last_words.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/random.h>

namespace coracle::log_detail {
namespace {

std::string json_fields_of(std::string_view text) {
  const std::string_view start = R"({"time":"T","level":"info",)";
  const std::string json = to_json({.time = "T", .level = "info", .text = text});
  EXPECT_TRUE(json.starts_with(start));
  return json.substr(start.size(), json.size() - start.size() - 1);
}

TEST(JsonLog, BothFormsOfEventsBecomeFields) {
  EXPECT_EQ(json_fields_of("won term=007 by="), R"("event":"won","term":"007","by":"")");
  EXPECT_EQ(json_fields_of("node=1 event=won"), R"("node":"1","event":"won")");
}

TEST(JsonLog, QuotedTextStaysOneValue) {
  EXPECT_EQ(json_fields_of("key=" + quote("é\" b=1\n\\x41\xff") + " b=2"),
            R"("key":"é\" b=1\u000a\\x41\\xff","b":"2")");
}

TEST(JsonLog, OtherTextIsKeptWholeAndReplacesNoField) {
  EXPECT_EQ(json_fields_of("she said a=1"), R"("message":"she said a=1")");
  EXPECT_EQ(json_fields_of("level=9 a=1"), R"("a":"1","message":"level=9 a=1")");
  EXPECT_EQ(json_fields_of("message=a b"), R"("message":"message=a b")");
  EXPECT_EQ(json_fields_of("a=1 b=\"cut"), R"("a":"1","message":"a=1 b=\"cut")");
}

TEST(JsonLog, AnyTextInAnyRoomIsValid) {
  const std::vector<std::string> pieces{
      "a=", "b=\"", "\" ", "\"", " ",    "\\",           "\\x",
      "0a", "ff",   "\n",  "é",  "\xc3", "\xed\xa0\x80", std::string(1, '\0')};
  Random random(1);
  for (int round = 0; round < 5000; ++round) {
    std::string text;
    for (auto left = random.below(20); left > 0; --left)
      text += pieces[random.below(pieces.size())];
    const Line line{.time = "T", .level = "info", .text = text};
    std::vector<char> room(64 + random.below(64));
    ASSERT_LE(to_json(line, room).size(), room.size());
    ASSERT_TRUE(nlohmann::json::accept(to_json(line, room))) << quote(text);
    ASSERT_TRUE(nlohmann::json::accept(to_json(line))) << quote(text);
  }
}

TEST(JsonLogDeathTest, LastWordsAndFailedChecksAreJson) {
  const auto die = [] {
    is_json = true;
    LastWords::log("error", "event=crashed");
    CORACLE_CHECK(!is_json, "it must hold");
  };
  EXPECT_DEATH(die(), R"("event":"crashed".*"event":"check_failed","message":"check failed: it)");
}

}  // namespace
}  // namespace coracle::log_detail
