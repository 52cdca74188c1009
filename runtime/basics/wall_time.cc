#include <coracle/runtime/wall_time.h>

#include <array>
#include <cstdio>

#include <coracle/runtime/basics/written_date.h>
#include <coracle/runtime/core/back_end.h>
#include <coracle/runtime/core/loop.h>

namespace coracle {
namespace {

using std::chrono::days;
using std::chrono::microseconds;

constexpr int kFirstYear = 1678;  // the first and last complete years of WallTime
constexpr int kLastYear = 2261;

}  // namespace

WallTime wall_time_now() { return Loop::current().back_end().wall_time(); }

std::string print_wall_time(WallTime time) {
  const auto rounded = std::chrono::floor<microseconds>(time);
  const auto day = std::chrono::floor<days>(rounded);
  const std::chrono::year_month_day date(day);
  const std::chrono::hh_mm_ss clock(rounded - day);
  std::array<char, 64> text{};
  const int length = std::snprintf(
      text.data(), text.size(), "%04d-%02u-%02uT%02d:%02d:%02d.%06dZ",
      static_cast<int>(date.year()), static_cast<unsigned>(date.month()),
      static_cast<unsigned>(date.day()), static_cast<int>(clock.hours().count()),
      static_cast<int>(clock.minutes().count()), static_cast<int>(clock.seconds().count()),
      static_cast<int>(clock.subseconds().count()));
  return {text.data(), static_cast<std::size_t>(length)};
}

// Services call it in apply(), so it must never accept more, whatever read_date() learns. So the
// text must be what print_wall_time() writes, except for the length of the fraction.
std::optional<WallTime> parse_wall_time(std::string_view text) {
  const std::optional<WrittenDate> date = read_date(text);
  if (!date || !date->day.ok() || date->fraction.size() > WrittenDate::kFractionDigits)
    return std::nullopt;
  const auto year = static_cast<int>(date->day.year());
  if (year < kFirstYear || year > kLastYear) return std::nullopt;
  const WallTime time = date->whole_seconds() + std::chrono::nanoseconds(date->nanoseconds());
  std::string printed = print_wall_time(time);
  printed.resize(printed.find('.') + (date->fraction.empty() ? 0 : 1));
  return printed.append(date->fraction).append("Z") == text ? std::optional(time) : std::nullopt;
}

}  // namespace coracle
