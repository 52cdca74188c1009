// Which texts the reader of JSON accepts, and the bytes that it makes of them.
#include <gtest/gtest.h>
#include <spdlog/fmt/fmt.h>

#include <cmath>
#include <cstdlib>

#include <coracle/net/json.h>
#include <coracle/net/json/syntax_error.h>
#include <coracle/runtime/random.h>

namespace coracle::net::json_syntax_test {

// Returns    the MessagePack in hexadecimal, or the error.
std::string bytes_of(std::string_view text) try {
  std::string digits;
  for (const std::byte each : json_detail::to_packed(text, json_detail::shape_of<Packed>()))
    digits += fmt::format("{:02x}", std::to_integer<int>(each));
  return digits;
} catch (const JsonError& error) {
  return error.what();
}

std::string repeated(std::string_view part, int times) {
  std::string text;
  while (times-- > 0) text += part;
  return text;
}

// Logs contain hashes of these bytes, with which idempotency keys recognize their requests.
TEST(JsonBytes, NeverChange) {
  EXPECT_EQ(bytes_of(R"( {"bb":[1,-1,300,true,null], "c":{}, "ab":"\u00e4"} )"),
            "83a16380a26162a2c3a4a262629501ffcd012cc3c0");
  EXPECT_EQ(bytes_of("[-0,1.0,1e2,18446744073709551615,18446744073709551616]"),
            "9500cb3ff0000000000000cb4059000000000000cfffffffffffffffffcb43f0000000000000");
  EXPECT_EQ(bytes_of("[[" + repeated("1,", 15) + "1],2]"), "92dc0010" + repeated("01", 16) + "02");
  EXPECT_EQ(bytes_of("[" + repeated("1,", 65'535) + "1]"), "dd00010000" + repeated("01", 65'536));
  std::string object;
  std::string sorted;
  for (char key = 'p'; key >= 'a'; --key) {
    object += fmt::format(R"(,"{}":0)", key);
    sorted.insert(0, fmt::format("a1{:x}00", static_cast<int>(key)));
  }
  EXPECT_EQ(bytes_of("{" + object.substr(1) + "}"), "de0010" + sorted);
}

// simdjson 3.0 has a wrong value for each fraction with more than 19 digits.
TEST(JsonNumbers, AreTheNearestDouble) {
  for (const char* text :
       {"3.141592653589793238462643383279", "-790244500699649071940.0315018649e+00",
        "0.000000000000000000001234567890123456789012", "123456789012345678901234567890",
        "-9223372036854775809", "4.9e-324", "1e-999", "-1e-999", "1e0000000000000000000000002"}) {
    const double nearest = std::strtod(text, nullptr);
    EXPECT_EQ(parse_json<double>(text), nearest) << text;
    EXPECT_EQ(std::signbit(parse_json<double>(text)), std::signbit(nearest)) << text;
  }
}

TEST(JsonSyntax, HasExactlyOneValue) {
  for (const std::string& text : std::initializer_list<std::string>{"",
                                                                    " ",
                                                                    "1,2",
                                                                    "1],[2",
                                                                    "1]",
                                                                    "[1",
                                                                    "1,",
                                                                    "nul",
                                                                    "nullx",
                                                                    "tru",
                                                                    "01",
                                                                    "1.",
                                                                    "-",
                                                                    "1e999",
                                                                    repeated("9", 400),
                                                                    repeated("9", 30) + "x",
                                                                    "{}{}",
                                                                    "\"a\nb\"",
                                                                    "\"",
                                                                    "\xef\xbb\xbf",
                                                                    "\xef\xbb\xbf\xef\xbb\xbf[]"})
    EXPECT_TRUE(bytes_of(text).starts_with("not JSON: ")) << text << ": " << bytes_of(text);
}

TEST(JsonSyntax, AllowsAHundredLevels) {
  EXPECT_EQ(bytes_of(repeated("[", 99) + "{}" + repeated("]", 99)), repeated("91", 99) + "80");
  for (const std::string last : {"{}", "[]"}) {
    EXPECT_EQ(bytes_of(repeated(R"({"":)", 100) + last + repeated("}", 100)),
              "the JSON is nested deeper than 100 levels");
  }
}

TEST(JsonSyntax, IsThatOfTheLibraryThatWordsTheErrors) {
  const std::string whole =
      R"({"a":[1,-2.5e3,true,false,null,{}],"\ud83d\ude00":{"ä\n":[[],"",12345678901234567890]}})";
  const std::string letters = whole + std::string(" \t\f\x1a\xff\0", 6);
  Random random(1);
  int accepted = 0;
  for (int round = 0; round < 5000; ++round) {
    std::string text = whole;
    for (std::uint64_t edits = 1 + random.below(2); edits > 0; --edits) {
      const std::size_t at = random.below(text.size());
      text.erase(at, random.below(3));
      if (random.below(2) == 0) text.insert(at, 1, letters[random.below(letters.size())]);
    }
    const bool is_accepted = bytes_of(text).find(' ') == std::string::npos;
    ASSERT_EQ(is_accepted, !json_detail::first_syntax_error(text)) << text;
    accepted += is_accepted ? 1 : 0;
  }
  EXPECT_GT(accepted, 500);
}

}  // namespace coracle::net::json_syntax_test
