#include <coracle/runtime/quote.h>

#include <gtest/gtest.h>

#include <string>

namespace coracle {
namespace {

TEST(Quote, KeepsWhatPeopleCanRead) {
  EXPECT_EQ(quote("who=\"x\" \\"), "\"who=\\\"x\\\" \\\\\"");
  EXPECT_EQ(quote("Grüße, 你好 🙂"), "\"Grüße, 你好 🙂\"");
}

TEST(Quote, EscapesWhatTerminalsObeyAndWhatIsNotUtf8) {
  EXPECT_EQ(quote("a\n\x1b[0m\x7f"), "\"a\\x0a\\x1b[0m\\x7f\"");
  EXPECT_EQ(quote("\xc2\x9b"), "\"\\xc2\\x9b\"") << "U+009B starts an escape sequence, too";
  for (const char* malformed : {"\x80", "\xc0\xaf", "\xe0\x80\xaf", "\xed\xa0\x80",
                                "\xf4\x90\x80\x80", "\xff", "\xe4\xbd"}) {
    EXPECT_EQ(quote(malformed).substr(0, 3), "\"\\x") << quote(malformed);
  }
}

TEST(Quote, IsCutBetweenCharacters) {
  EXPECT_EQ(quote(std::string(1000, 'x'), 5), R"("xxxx...")");
  EXPECT_EQ(quote("üüüü", 3), R"("ü...")");
  EXPECT_EQ(quote("üüüü", 5), R"("üü...")");
  EXPECT_EQ(quote("ab\\\\", 4), R"("ab\\...")") << "and not after half an escape";
  EXPECT_EQ(quote("ü", 4), "\"ü\"");
}

TEST(Quote, ExceedsItsLimitOnlyToEndACharacterAndMarkTheCut) {
  EXPECT_EQ(quote("abc\n\n", 5), R"("abc\x0a...")");
  EXPECT_EQ(quote("abc🙂🙂", 5), R"("abc🙂...")");
  EXPECT_EQ(quote("abcd\n", 5), R"("abcd...")");
}

}  // namespace
}  // namespace coracle
