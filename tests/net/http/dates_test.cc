// Dates in MessagePack and in JSON.
#include <gtest/gtest.h>

#include <coracle/net/json.h>
#include <coracle/runtime/random.h>
#include <coracle/runtime/wall_time.h>

namespace coracle::net::dates {
using Hourly = std::chrono::sys_time<std::chrono::hours>;
}

// What a program had to write before dates could be fields.
template <>
struct coracle::net::Codec<coracle::net::dates::Hourly> {
  static void pack(Packer& out, dates::Hourly /*date*/) { out.string("own"); }
  static bool unpack(Unpacker& in, dates::Hourly& /*date*/) { return in.skip(); }
};

namespace coracle::net::dates {
namespace {

using namespace std::chrono;
using Millis = sys_time<milliseconds>;

constexpr sys_days kDay = 2027y / January / 31;

template <class Date>
std::string read(const std::string& text) try {
  return print_json(parse_json<Date>('"' + text + '"'));
} catch (const JsonError& error) {
  return error.what();
}

#define EXPECT_REFUSED(result, part) EXPECT_PRED_FORMAT2(testing::IsSubstring, part, result)

TEST(Date, HasTheBytesOfItsCount) {
  std::vector<std::byte> date;
  std::vector<std::byte> count;
  Packer to_date(date);
  Packer to_count(count);
  pack_value(to_date, std::tuple(kDay, WallTime(5ns), sys_seconds(-7s)));
  pack_value(to_count, std::tuple(20'849, 5, -7));
  EXPECT_EQ(date, count);
}

TEST(Date, IsPrintedWithTheDigitsOfItsUnit) {
  EXPECT_EQ(print_json(kDay), R"("2027-01-31")");
  EXPECT_EQ(print_json(kDay + 510min), R"("2027-01-31T08:30:00Z")");
  EXPECT_EQ(print_json(kDay + 250ms), R"("2027-01-31T00:00:00.250Z")");
  EXPECT_EQ(print_json(kDay + 0us), R"("2027-01-31T00:00:00.000000Z")");
  EXPECT_EQ(print_json(WallTime(-1ns)), R"("1969-12-31T23:59:59.999999999Z")");
  EXPECT_EQ(print_json(sys_days(33y / April / 3)), R"("0033-04-03")");
}

TEST(Date, IsReadWithAnyOffset) {
  for (const char* text :
       {"2027-01-31T08:30:00Z", "2027-01-31t08:30:00z", "2027-01-31 08:30:00+00:00",
        "2027-01-31T14:15:00+05:45", "2027-01-30T23:30:00-09:00", "2027-01-31T08:30:00-00:00",
        "2027-01-31T08:30:00.000Z", "2027-01-31T08:30:00.000000000000Z", "2027-01-31T09:30:00+0100",
        "2027-01-31 09:30:00+01", "2027-01-31T09:30+01:00", "2027-01-31T08:30Z",
        "2027-01-31 03:00:00 -0530", "2027-01-31 08:30:00 UTC",
        "2027-01-31T09:30:00,000000000+01:00"})
    EXPECT_EQ(read<sys_seconds>(text), R"("2027-01-31T08:30:00Z")") << text;
  EXPECT_EQ(read<Millis>("2027-01-31T08:30:00.5Z"), R"("2027-01-31T08:30:00.500Z")");
  EXPECT_EQ(read<sys_days>("2027-01-31T00:00:00.000Z"), R"("2027-01-31")");
  EXPECT_EQ(read<sys_days>("2028-02-29"), R"("2028-02-29")");
}

TEST(Date, IsNeverRounded) {
  EXPECT_REFUSED(read<sys_seconds>("2027-01-31T08:30:00.001Z"), "which has whole seconds");
  EXPECT_REFUSED(read<WallTime>("2027-01-31T08:30:00.0000000001Z"), "whole nanoseconds");
  EXPECT_REFUSED(read<sys_days>("2027-01-31T00:00:00+01:00"), "whole days in UTC");
  EXPECT_REFUSED(read<sys_days>("1960-01-31T12:00:00Z"), "whole days in UTC");
}

TEST(Date, MustBeWellFormed) {
  for (const char* text :
       {"", "2027-01-31", "2027-01-31T08Z", "2027-01-31T08:30.5Z", "2027-1-31T08:30:00Z",
        "2027-01-31T24:00:00Z", "2027-01-31T08:30:00.Z", "2027-01-31T08:30:00+100",
        "2027-01-31T08:30:00+0160", "2027-01-31T08:30:00+01:", "2027-01-31T08:30:00+24:00",
        "2027-01-31T08:30:00Z ", "+2027-01-31T08:30:00Z", "1800000000"})
    EXPECT_REFUSED(read<sys_seconds>(text), "expected a date such as") << text;
  EXPECT_REFUSED(read<sys_seconds>("2027-01-31T08:30:00"), "has no time zone");
  EXPECT_REFUSED(read<sys_days>("2027-02-29"), "does not exist");
  EXPECT_REFUSED(read<sys_days>("2027-00-01"), "does not exist");
  EXPECT_REFUSED(read<sys_seconds>("2027-01-31T08:30:61Z"), "does not exist");
  EXPECT_REFUSED(read<sys_seconds>("2016-12-31T23:59:60Z"), "leap second");
  for (const char* json : {"1800000000", "1.5", "null", "true", "[]", "{}"})
    EXPECT_THROW(static_cast<void>(parse_json<sys_seconds>(json)), JsonError) << json;
}

TEST(Date, MustBeInRange) {
  EXPECT_REFUSED(read<WallTime>("9999-12-31T23:59:59Z"), "from the year 1677 to 2262");
  EXPECT_REFUSED(read<WallTime>("2262-04-11T23:47:16.854775808Z"), "out of range");
  EXPECT_REFUSED(read<WallTime>("1677-09-21T00:12:43.145224191Z"), "out of range");
  EXPECT_REFUSED(read<sys_time<duration<std::uint32_t>>>("1969-12-31T23:59:59Z"), "1970 to 2106");
  EXPECT_REFUSED(read<sys_seconds>("9999-12-31T23:59:59-00:01"), "from the year 0000 to 9999");
  EXPECT_REFUSED(read<sys_seconds>("0000-01-01T00:00:00+00:01"), "out of range");
  EXPECT_EQ(read<Millis>("9999-12-31T23:59:59.999Z"), R"("9999-12-31T23:59:59.999Z")");
  EXPECT_EQ(read<sys_days>("0000-01-01"), R"("0000-01-01")");
}

template <class Date>
std::string read_timestamp(std::initializer_list<unsigned char> given, bool is_stored = false) {
  const auto bytes = std::as_bytes(std::span(given));
  Unpacker in =
      is_stored ? Unpacker(bytes) : json_detail::wary_unpacker(bytes, UnknownFields::refuse);
  Date date;
  return unpack_value(in, date) && in.at_end() ? print_json(date) : in.error();
}

TEST(Date, MayBeATimestampOfMessagePackInAMessage) {
  const std::initializer_list<unsigned char> last_of_32 = {0xd6, 0xff, 0xff, 0xff, 0xff, 0xff};
  const std::initializer_list<unsigned char> with_half = {0xd7, 0xff, 0x77, 0x35, 0x94,
                                                          0x01, 0,    0,    0,    0};
  EXPECT_EQ(read_timestamp<Millis>(last_of_32), R"("2106-02-07T06:28:15.000Z")");
  EXPECT_EQ(read_timestamp<Millis>(with_half), R"("2106-02-07T06:28:16.500Z")");
  EXPECT_EQ(read_timestamp<WallTime>(
                {0xc7, 12, 0xff, 0, 0, 0, 1, 255, 255, 255, 255, 255, 255, 255, 255}),
            R"("1969-12-31T23:59:59.000000001Z")");
  EXPECT_REFUSED(read_timestamp<sys_seconds>(with_half), "more precise than this field");
  EXPECT_REFUSED(read_timestamp<sys_time<duration<std::int32_t>>>(last_of_32), "outside the range");
  EXPECT_REFUSED(read_timestamp<WallTime>({0xc7, 12, 0xff, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0}),
                 "outside the range");
  EXPECT_REFUSED(read_timestamp<Millis>({0xd7, 0xff, 0xff, 0xff, 0xff, 0xfc, 0, 0, 0, 0}),
                 "less than a second");
  EXPECT_REFUSED(read_timestamp<Millis>({0xd5, 0xff, 0, 0}), "4, 8 or 12 bytes");
  EXPECT_REFUSED(read_timestamp<Millis>({0xd6, 0xff, 0, 0}), "cut off");
  EXPECT_REFUSED(read_timestamp<Millis>({0xd6, 1, 0, 0, 0, 0}), "got extension");
  EXPECT_REFUSED(read_timestamp<Millis>(last_of_32, /*is_stored=*/true), "got extension");
}

TEST(JsonText, IsUtf8AndNothingElse) {
  using Texts = std::vector<std::string>;
  const auto refusal = [](std::string_view json) -> std::string {
    try {
      return parse_json<Texts>(json).front();
    } catch (const JsonError& error) {
      return error.what();
    }
  };
  EXPECT_EQ(refusal("\xef\xbb\xbf[\r\n\"Zoë\"\r]"), "Zoë");
  EXPECT_REFUSED(refusal("[\"Zoë\",\n\"5 \xe2\x82\"]"), "line 2, column 6");
  EXPECT_REFUSED(refusal("[\"k\xe4se\"]"), "ill-formed UTF-8");
  EXPECT_REFUSED(refusal("[“a”]"), "no curly quotes");
  EXPECT_REFUSED(refusal(std::string_view("[\0]\0", 4)), "byte 2 is zero, as in UTF-16");
}

TEST(Date, BeyondTheYear9999IsStoredButNotAcceptedFromAClient) {
  std::vector<std::byte> bytes;
  Packer out(bytes);
  pack_value(out, sys_days::max());
  sys_days date;
  Unpacker stored(bytes);
  EXPECT_TRUE(unpack_value(stored, date) && date == sys_days::max());
  Unpacker request = json_detail::wary_unpacker(bytes, UnknownFields::refuse);
  EXPECT_FALSE(unpack_value(request, date));
  EXPECT_EQ(request.error(), "expected a date in the years 0000 to 9999");
  EXPECT_EQ(print_json(sys_days(std::chrono::year(10'000) / 1 / 1)), R"("+010000-01-01")");
  EXPECT_EQ(print_json(sys_days(std::chrono::year(-1) / 12 / 31)), R"("-000001-12-31")");
  EXPECT_EQ(print_json(Millis::min()), R"("-292275055-05-16T16:47:04.192Z")");
}

TEST(Date, SurvivesExactly) {
  Random random(1);
  std::vector<WallTime> all = {WallTime::min(), WallTime::max(), WallTime(), WallTime(-1s)};
  while (all.size() < 10'000)
    all.emplace_back(nanoseconds(static_cast<std::int64_t>(random.next())));
  EXPECT_EQ(parse_json<std::vector<WallTime>>(print_json(all)), all);
  for (const WallTime each : all)
    ASSERT_EQ(print_json(floor<microseconds>(each)), '"' + print_wall_time(each) + '"');
}

struct Booking {
  std::optional<sys_days> due;
  std::map<sys_days, int> guests;
};
CORACLE_FIELDS(Booking, due, guests)

TEST(Date, MayBeOptionalOrAKey) {
  const std::string json = R"({"due":null,"guests":{"2027-01-31":2}})";
  EXPECT_EQ(parse_json<Booking>(json).guests.at(kDay), 2);
  EXPECT_EQ(print_json(parse_json<Booking>(json)), json);
  try {
    static_cast<void>(parse_json<Booking>(R"({"due":20849})"));
    ADD_FAILURE();
  } catch (const JsonError& error) {
    EXPECT_STREQ(error.what(), R"(field "due": expected a date such as "2027-01-31", got number)");
  }
}

TEST(Date, KeepsACodecOfTheUser) { EXPECT_EQ(print_json(Hourly()), R"("own")"); }

}  // namespace
}  // namespace coracle::net::dates
