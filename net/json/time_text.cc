#include <coracle/net/json/time_text.h>

#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <limits>
#include <utility>

#include <coracle/net/msgpack/date_ticks.h>
#include <coracle/runtime/basics/written_date.h>
#include <coracle/runtime/duration_text.h>
#include <coracle/runtime/quote.h>

namespace coracle::net::json_detail {

__extension__ using Wide = __int128;

std::string unit_of(const Shape& time) {
  constexpr std::array<std::pair<double, const char*>, 7> kUnits = {{{1e-9, "nanoseconds"},
                                                                     {1e-6, "microseconds"},
                                                                     {1e-3, "milliseconds"},
                                                                     {1, "seconds"},
                                                                     {60, "minutes"},
                                                                     {3600, "hours"},
                                                                     {86'400, "days"}}};
  const double tick =
      time.is_date() ? static_cast<double>(time.tick_nanoseconds) / 1e9 : time.tick_seconds();
  if (time.is_date() && tick == kUnits.back().first) return "days in UTC";
  const auto known = std::ranges::find(kUnits, tick, &std::pair<double, const char*>::first);
  return known != kUnits.end() ? known->second : fmt::format("steps of {} s", tick);
}

std::optional<std::int64_t> parse_span(std::string_view text, const Shape& span, std::string& why) {
  const std::optional<Duration> written = parse_duration(text);
  if (!written) {
    why = fmt::format(R"(expected a number of {}, or a duration such as "10s", got {})",
                      unit_of(span), quote(text, 64));
    return std::nullopt;
  }
  const Wide scaled = Wide{written->count()} * span.period_den;
  const Wide tick = Wide{span.period_num} * std::nano::den;
  const Wide most = std::min<Wide>(span.highest, std::numeric_limits<std::int64_t>::max());
  if (scaled % tick == 0 && scaled / tick <= most) return static_cast<std::int64_t>(scaled / tick);
  why = quote(text, 64) +
        (scaled % tick == 0 ? " is too long for this field"
                            : " is more precise than this field, which has whole " + unit_of(span));
  return std::nullopt;
}

// The calendar repeats every 400 years, so only the date within such an era is looked up.
std::string print_date(std::int64_t ticks, const Shape& date) {
  constexpr Wide kEra = Wide{146'097} * 86'400 * std::nano::den;
  const Wide since_1970 = Wide{ticks} * date.tick_nanoseconds;
  const Wide in_era = (since_1970 % kEra + kEra) % kEra;
  const std::chrono::sys_seconds second(
      std::chrono::seconds(static_cast<std::int64_t>(in_era / std::nano::den)));
  const auto midnight = std::chrono::floor<std::chrono::days>(second);
  const std::chrono::year_month_day day(midnight);
  const Wide year = static_cast<int>(day.year()) + (since_1970 - in_era) / kEra * 400;
  std::string text =
      year >= 0 && year <= 9999 ? fmt::format("{:04}", year) : fmt::format("{:+07}", year);
  text += fmt::format("-{:02}-{:02}", static_cast<unsigned>(day.month()),
                      static_cast<unsigned>(day.day()));
  if (date.has_whole_days()) return text;
  const std::chrono::hh_mm_ss clock(second - midnight);
  text += fmt::format("T{:02}:{:02}:{:02}.{:09}", clock.hours().count(), clock.minutes().count(),
                      clock.seconds().count(), static_cast<int>(in_era % std::nano::den));
  for (const std::int64_t unit : {1'000, 1'000'000, 1'000'000'000}) {
    if (date.tick_nanoseconds % unit == 0) text.resize(text.size() - 3);
  }
  if (text.ends_with('.')) text.pop_back();
  return text + 'Z';
}

std::optional<std::int64_t> parse_date(std::string_view text, const Shape& date, std::string& why) {
  const auto refuse = [&](const std::string& reason) {
    why = quote(text, 64) + " " + reason;
    return std::nullopt;
  };
  const std::optional<WrittenDate> written = read_date(text);
  if (!written || (!written->minutes && !date.has_whole_days())) {
    why = expected_date(date) + ", got " + quote(text, 64);
    return std::nullopt;
  }
  if (written->minutes && !written->offset)
    return refuse("has no time zone: add Z for UTC, or an offset such as +01:00");
  if (written->second == 60) return refuse("is a leap second, which Unix time does not have");
  if (!written->day.ok() || written->second > 60) return refuse("does not exist");
  const bool is_finer =
      written->fraction.find_first_not_of('0', WrittenDate::kFractionDigits) != text.npos;
  const codec_detail::UnixTime time{written->whole_seconds().time_since_epoch().count(),
                                    written->nanoseconds()};
  if (is_finer || !codec_detail::is_whole_ticks(time, date.tick_nanoseconds))
    return refuse("is more precise than this field, which has whole " + unit_of(date));
  const std::optional<std::int64_t> ticks = codec_detail::ticks_of(time, date.tick_nanoseconds);
  if (ticks && *ticks >= date.lowest && std::cmp_less_equal(*ticks, date.highest) &&
      codec_detail::time_of_ticks(*ticks, date.tick_nanoseconds))
    return ticks;
  const auto year_of = [&date](std::int64_t limit, const char* otherwise) {
    const bool is_usual = codec_detail::time_of_ticks(limit, date.tick_nanoseconds).has_value();
    return is_usual ? print_date(limit, date).substr(0, 4) : otherwise;
  };
  return refuse(fmt::format("is out of range: this field reaches from the year {} to {}",
                            year_of(date.lowest, "0000"),
                            year_of(static_cast<std::int64_t>(date.highest), "9999")));
}

std::string expected_date(const Shape& date) {
  return date.has_whole_days()
             ? R"(expected a date such as "2027-01-31")"
             : R"(expected a date such as "2027-01-31T08:30:00Z" or "2027-01-31T09:30:00+01:00")";
}

}  // namespace coracle::net::json_detail
