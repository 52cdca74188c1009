// Durations on command lines.
#include <coracle/runtime/duration_text.h>

#include <gtest/gtest.h>

namespace coracle {
namespace {

using namespace std::chrono_literals;

TEST(DurationText, ReadsEachUnit) {
  EXPECT_EQ(parse_duration("10s"), 10s);
  EXPECT_EQ(parse_duration("150ms"), 150ms);
  EXPECT_EQ(parse_duration("7us"), 7us);
  EXPECT_EQ(parse_duration("1ns"), 1ns);
  EXPECT_EQ(parse_duration("90m"), 90min);
  EXPECT_EQ(parse_duration("24h"), 24h);
  EXPECT_EQ(parse_duration("1d"), 24h);
  EXPECT_EQ(parse_duration("1h30m"), 90min);
  EXPECT_EQ(parse_duration("2d0h1s5ms"), 48h + 1005ms);
  EXPECT_EQ(parse_duration("0"), 0s);
  EXPECT_EQ(parse_duration("0ms"), 0s);
}

TEST(DurationText, ReadsWhatHasOneMeaning) {
  for (const char* text : {"1.5s", "1500 ms", " 1.5 S\r", "1s 500ms", "0.025min", "1.5 Seconds"})
    EXPECT_EQ(parse_duration(text), 1500ms) << text;
  EXPECT_EQ(parse_duration(".5h"), 30min);
  EXPECT_EQ(parse_duration("7µs"), 7us);
  EXPECT_EQ(parse_duration("9223372036.854775807s"), Duration::max());
  EXPECT_EQ(parse_duration_range("1.5-3s"), (DurationRange{1500ms, 3s}));
  EXPECT_EQ(parse_duration_range("150 - 300 ms"), (DurationRange{150ms, 300ms}));
}

TEST(DurationText, RefusesWhatIsNoDuration) {
  for (const char* text : {"",
                           "s",
                           "10",
                           "-1s",
                           "+1s",
                           "1,5s",
                           "1.5ns",
                           "1.2.3s",
                           ".s",
                           "1M",
                           "1 500ms",
                           "1m.5s",
                           "9223372036.854775808s",
                           "1ms1s",
                           "1h1h",
                           "1h30",
                           "1h-30m",
                           "106751d24h",
                           "ten",
                           "99999999999999999999s",
                           "9223372036854775807s"}) {
    EXPECT_FALSE(parse_duration(text)) << text;
  }
}

TEST(DurationText, PrintsWhatItReads) {
  for (const char* text : {"0", "1ns", "1500us", "150ms", "10s", "90s", "2m", "3h", "25h", "48h"}) {
    EXPECT_EQ(print_duration(parse_duration(text).value_or(-1ns)), text);
  }
  EXPECT_EQ(print_duration(60s), "1m");
}

TEST(DurationText, ReadsRanges) {
  EXPECT_EQ(parse_duration_range("150-300ms"), (DurationRange{150ms, 300ms}));
  EXPECT_EQ(parse_duration_range("150ms-2s"), (DurationRange{150ms, 2s}));
  EXPECT_EQ(parse_duration_range("150ms"), (DurationRange{150ms, 150ms}));
  EXPECT_EQ(parse_duration_range("0-5ms"), (DurationRange{0ms, 5ms}));
  EXPECT_EQ(parse_duration_range("1m30s-1d"), (DurationRange{90s, 24h}));
  EXPECT_EQ(parse_duration_range("5-5s"), (DurationRange{5s, 5s}));
}

TEST(DurationText, RefusesWhatIsNoRange) {
  for (const char* text : {"", "-", "150-300", "150ms-", "-300ms", "300-150ms", "2s-150ms",
                           "1-2-3ms", "150--300ms", "150ms-300", "a-b", "1-2h30m"}) {
    EXPECT_FALSE(parse_duration_range(text)) << text;
  }
}

TEST(DurationText, PrintsRanges) {
  EXPECT_EQ(print_duration_range({150ms, 300ms}), "150ms-300ms");
  EXPECT_EQ(print_duration_range({2s, 2s}), "2s");
  EXPECT_EQ(parse_duration_range(print_duration_range({150ms, 2s})), (DurationRange{150ms, 2s}));
}

}  // namespace
}  // namespace coracle
