#include <coracle/runtime/basics/plain_text.h>

#include <gtest/gtest.h>

#include <string>

namespace coracle {
namespace {

std::string refusal_of(std::string_view saved) try {
  return "accepted: " + to_plain_text(saved);
} catch (const NotUtf8& bad) {
  return std::to_string(bad.line) + ": " + bad.what();
}

TEST(PlainText, IsUtf8WithOrWithoutAMark) {
  const std::string plain = "a ü€😀\x7f\u0085\nb\n";
  EXPECT_EQ(to_plain_text(plain), plain);
  EXPECT_EQ(to_plain_text("\xef\xbb\xbf" + plain), plain);
}

TEST(PlainText, InAnotherEncodingIsRefusedWithItsPlace) {
  using namespace std::string_view_literals;
  EXPECT_EQ(refusal_of("ü\r\nk\xe4se"),
            "2: byte 2 of the line is 0xE4, as in Latin-1 or Windows-1252: save the text as UTF-8");
  for (const std::string_view wide : {"\xff\xfeg\0"sv, "g\0h\0"sv, "\0g\0h"sv})
    EXPECT_PRED_FORMAT2(testing::IsSubstring, "as in UTF-16", refusal_of(wide));
  for (const char* bad : {"5 \xe2\x82", "\xc0\xaf", "\xed\xa0\x80", "\xf4\x90\x80\x80"})
    EXPECT_TRUE(refusal_of(bad).starts_with("1: byte ")) << refusal_of(bad);
}

TEST(PlainText, IsRevealedInMessages) {
  EXPECT_EQ(revealed("50\u00a0ms\r“😀\xe4"), "`50<U+00A0>ms<U+000D><U+201C><U+1F600><0xE4>`");
}

TEST(PlainText, KeepsTheNumbersOfLines) {
  EXPECT_EQ(to_plain_text("a\r\n\r\nb\r\rc\n\nd\r"), "a\n\nb\n\nc\n\nd\n");
  EXPECT_EQ(to_plain_text(""), "");
  EXPECT_EQ(to_plain_text("a"), "a");
}

}  // namespace
}  // namespace coracle
