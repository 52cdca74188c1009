#include <coracle/runtime/basics/plain_text.h>

#include <gtest/gtest.h>

#include <string>

namespace coracle {
namespace {

template <class Unit>
std::string saved_as(std::basic_string_view<Unit> text, bool is_little_endian) {
  std::string bytes;
  for (const Unit unit : text) {
    for (std::size_t i = 0; i < sizeof(Unit); ++i) {
      bytes += static_cast<char>(unit >> 8 * (is_little_endian ? i : sizeof(Unit) - 1 - i));
    }
  }
  return bytes;
}

TEST(PlainText, IsTheSameInEveryEncoding) {
  const std::string plain = "a ü€😀\nb\n";
  EXPECT_EQ(to_plain_text(plain), plain);
  EXPECT_EQ(to_plain_text("\xef\xbb\xbf" + plain), plain);
  for (const bool is_little : {true, false}) {
    EXPECT_EQ(to_plain_text(saved_as<char16_t>(u"\ufeffa ü€😀\r\nb\r\n", is_little)), plain);
    EXPECT_EQ(to_plain_text(saved_as<char16_t>(u"a ü€😀\nb\n", is_little)), plain);
    EXPECT_EQ(to_plain_text(saved_as<char32_t>(U"\ufeffa ü€😀\rb\r", is_little)), plain);
  }
  EXPECT_EQ(to_plain_text("k\xe4se"), "käse");
}

TEST(PlainText, KeepsTheNumbersOfLines) {
  EXPECT_EQ(to_plain_text("a\r\n\r\nb\r\rc\n\nd\r"), "a\n\nb\n\nc\n\nd\n");
  EXPECT_EQ(to_plain_text(""), "");
  EXPECT_EQ(to_plain_text("a"), "a");
}

}  // namespace
}  // namespace coracle
