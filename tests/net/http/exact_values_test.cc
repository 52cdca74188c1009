// A value arrives exactly, or it is refused: in MessagePack and in JSON.
#include <gtest/gtest.h>

#include <bit>
#include <cmath>

#include <coracle/net/binary_string.h>
#include <coracle/net/json.h>
#include <coracle/runtime/random.h>

namespace coracle::net::exact {

enum class Color : std::uint8_t { red, green };
CORACLE_ENUM(Color, red, green)

// It has each kind of type of codec.h and json.h, except Packed, which has no type.
struct All {
  std::tuple<bool, std::int8_t, std::uint16_t, std::int64_t, std::uint64_t> integers;
  std::pair<float, double> reals;
  std::map<QuotedInteger<std::uint64_t>, std::chrono::nanoseconds> spans;
  std::map<std::string, std::vector<std::byte>> texts;
  std::map<BinaryString, std::optional<BinaryString>> binaries;
  std::map<std::pair<std::int32_t, bool>, Color> by_pairs;
  std::map<std::chrono::sys_time<std::chrono::nanoseconds>, std::array<std::byte, 2>> by_dates;
  std::deque<std::variant<std::monostate, std::int64_t, double, std::string>> choices;
  std::optional<std::set<std::int64_t>> set;
  std::optional<std::chrono::sys_days> day;
  std::optional<std::chrono::sys_seconds> second;

  bool operator==(const All&) const = default;
};
CORACLE_FIELDS(All, integers, reals, spans, texts, binaries, by_pairs, by_dates, choices, set, day,
               second)

namespace {

// Draws numbers of every magnitude, and texts with everything that JSON escapes.
class Drawer {
 public:
  explicit Drawer(std::uint64_t seed) : random_(seed) {}

  template <class T>
  T draw() {
    T value{};
    fill(value);
    return value;
  }

 private:
  template <class T>
  void fill(T& value) {
    if constexpr (std::is_same_v<T, bool> || std::is_same_v<T, Color>) {
      value = static_cast<T>(random_.below(2));
    } else if constexpr (std::is_integral_v<T> || std::is_same_v<T, std::byte>) {
      const std::uint64_t shift = random_.below(64);
      const std::uint64_t bits = random_.next() >> shift;
      value = static_cast<T>(random_.chance(0.3) ? ~bits : bits);
    } else if constexpr (std::is_floating_point_v<T>) {
      using Bits = std::conditional_t<sizeof(T) == 4, std::uint32_t, std::uint64_t>;
      value = std::bit_cast<T>(static_cast<Bits>(random_.next()));
      if (!std::isfinite(value) || random_.chance(0.3))
        value = static_cast<T>(draw<std::int64_t>());
    } else if constexpr (std::is_same_v<T, BinaryString>) {
      value = draw<std::string>() + draw_of({"", "\xff", "\xc3", "\xed\xa0\x80"});
    } else if constexpr (std::is_same_v<T, std::string>) {
      while (random_.chance(0.7))
        value += draw_of({"a", "1", "\"", "\\", "\r\n", {"\0", 1}, "é", "\uFEFF", "\U0001F600"});
    } else if constexpr (requires { value.time_since_epoch(); }) {
      value = T(draw<typename T::duration>());
    } else if constexpr (requires { typename T::period; }) {
      value = T(draw<typename T::rep>());
    } else if constexpr (is_optional<T>) {
      if (random_.chance(0.5)) value = draw<typename T::value_type>();
    } else if constexpr (requires { std::tuple_size<T>::value; }) {
      std::apply([this](auto&... part) { (this->fill(part), ...); }, value);
    } else if constexpr (requires { typename T::mapped_type; }) {
      while (random_.chance(0.6)) fill(value[draw<typename T::key_type>()]);
    } else if constexpr (requires { typename T::value_type; }) {
      while (random_.chance(0.6)) value.insert(value.end(), draw<typename T::value_type>());
    } else {
      value = draw<std::uint64_t>();
    }
  }
  void fill(std::variant<std::monostate, std::int64_t, double, std::string>& value) {
    if (random_.chance(0.5)) value = draw<std::int64_t>();
    if (random_.chance(0.3)) value = draw<double>();
    if (random_.chance(0.3)) value = draw<std::string>();
  }
  void fill(All& all) {
    auto fields = std::tie(all.integers, all.reals, all.spans, all.texts, all.binaries,
                           all.by_pairs, all.by_dates, all.choices, all.set, all.day, all.second);
    fill(fields);
  }
  std::string draw_of(std::initializer_list<std::string> texts) {
    return texts.begin()[random_.below(texts.size())];
  }

  Random random_;
};

TEST(ExactValues, ArriveOrAreRefused) {
  int refused = 0;
  for (std::uint64_t seed = 1; seed <= 1000; ++seed) {
    const All sent = Drawer(seed).draw<All>();
    std::vector<std::byte> bytes;
    Packer out(bytes);
    pack_value(out, sent);
    Unpacker in(bytes);
    All unpacked;
    ASSERT_TRUE(unpack_value(in, unpacked) && unpacked == sent) << seed;
    const std::string json = print_json(sent);
    try {
      ASSERT_TRUE(parse_json<All>(json) == sent) << json;
    } catch (const JsonError& error) {
      ASSERT_PRED_FORMAT2(testing::IsSubstring, "expected a date", error.what()) << json;
      ++refused;
    }
  }
  EXPECT_LT(refused, 700);
}

TEST(ExactValues, NoNumberIsRoundedToAnInteger) {
  for (const char* text : {"9007199254740993.0", "1.00000000000000000001", "1e-400", "0.5",
                           "-9223372036854775809", "9007199254740993e0"})
    EXPECT_THROW(static_cast<void>(parse_json<std::int64_t>(text)), JsonError) << text;
  EXPECT_EQ(parse_json<std::vector<std::int64_t>>("[0.0, -0e3, 2.50e1, -1200.0, 1e18]"),
            (std::vector<std::int64_t>{0, 0, 25, -1200, 1'000'000'000'000'000'000}));
}

TEST(ExactValues, NoFiniteNumberBecomesInfinite) {
  for (const double wide : {1e300, -1e300, std::numeric_limits<double>::infinity()}) {
    std::vector<std::byte> bytes;
    Packer(bytes).real(wide);
    Unpacker in(bytes);
    float narrow = 0;
    EXPECT_EQ(unpack_value(in, narrow), wide > 1e300) << wide;
  }
}

TEST(ExactValues, BinaryStringsAreMarked) {
  EXPECT_EQ(print_json(std::pair(BinaryString("é"), BinaryString("\xff"))),
            R"(["é",{"base64":"/w=="}])");
  for (const char* text : {"{}", R"({"base64":1})", R"({"base64":"?"})", R"({"hex":"ff"})"})
    EXPECT_THROW(static_cast<void>(parse_json<BinaryString>(text)), JsonError) << text;
}

}  // namespace
}  // namespace coracle::net::exact
