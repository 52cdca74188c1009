#include <coracle/net/http/http_date.h>

#include <algorithm>
#include <array>
#include <cstddef>

#include <spdlog/fmt/fmt.h>

#include <coracle/runtime/wall_time.h>

namespace coracle::net {
namespace {

constexpr std::array<std::string_view, 7> kDays = {"Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"};
constexpr std::array<std::string_view, 12> kMonths = {"Jan", "Feb", "Mar", "Apr", "May", "Jun",
                                                      "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"};

// Returns    any of the three formats as the usual one, without checking it.
std::string in_usual_format(std::string_view text) {
  if (text.size() == std::string_view("Sun Nov  6 08:49:37 1994").size() && text[3] == ' ') {
    return fmt::format("{}, {}{} {} {} {} GMT", text.substr(0, 3), text[8] == ' ' ? '0' : text[8],
                       text[9], text.substr(4, 3), text.substr(20), text.substr(11, 8));
  }
  const std::string_view rest = text.substr(std::min(text.find("day, "), text.size()));
  if (rest.size() != std::string_view("day, 06-Nov-94 08:49:37 GMT").size())
    return std::string(text);
  return fmt::format("{}, {} {} {}{}", text.substr(0, 3), rest.substr(5, 2), rest.substr(8, 3),
                     rest[12] < '7' ? 20 : 19, rest.substr(12));
}

}  // namespace

std::string print_http_date(std::chrono::sys_seconds time) {
  const auto day = std::chrono::floor<std::chrono::days>(time);
  const std::chrono::year_month_day date(day);
  const std::chrono::hh_mm_ss clock(time - day);
  return fmt::format(
      "{}, {:02} {} {:04} {:02}:{:02}:{:02} GMT", kDays.at(std::chrono::weekday(day).c_encoding()),
      static_cast<unsigned>(date.day()), kMonths.at(static_cast<unsigned>(date.month()) - 1),
      static_cast<int>(date.year()), clock.hours().count(), clock.minutes().count(),
      clock.seconds().count());
}

std::optional<std::chrono::sys_seconds> parse_http_date(std::string_view text) {
  const std::string usual = in_usual_format(text);
  text = usual;
  // `Sun, 06 Nov 1994 08:49:37 GMT`: reads the same time as RFC 3339 has it, and compares.
  constexpr std::size_t kSize = std::string_view("Sun, 06 Nov 1994 08:49:37 GMT").size();
  if (text.size() != kSize) return std::nullopt;
  std::size_t month = 0;
  while (month < kMonths.size() && kMonths.at(month) != text.substr(8, 3)) ++month;
  const std::string same = fmt::format("{}-{:02}-{}T{}Z", text.substr(12, 4), month + 1,
                                       text.substr(5, 2), text.substr(17, 8));
  const std::optional<WallTime> time = parse_wall_time(same);
  if (!time) return std::nullopt;
  const auto seconds = std::chrono::floor<std::chrono::seconds>(*time);
  if (print_http_date(seconds) != text) return std::nullopt;
  return seconds;
}

}  // namespace coracle::net
