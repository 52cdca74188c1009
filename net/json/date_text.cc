#include <coracle/net/json/date_text.h>

#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include <coracle/net/msgpack/date_ticks.h>
#include <coracle/runtime/quote.h>

namespace coracle::net::json_detail {
namespace {

using codec_detail::UnixTime;

constexpr std::size_t kFractionDigits = 9;
constexpr std::string_view kDateDigits = "0123456789";

// Takes the beginning of `text` if it has this form, in which 9 stands for any digit.
std::optional<std::string_view> take_form(std::string_view& text, std::string_view form) {
  const std::string_view taken = text.substr(0, form.size());
  const auto fits = [](char letter, char wanted) {
    return wanted == '9' ? kDateDigits.find(letter) != kDateDigits.npos : letter == wanted;
  };
  if (!std::ranges::equal(taken, form, fits)) return std::nullopt;
  text.remove_prefix(taken.size());
  return taken;
}

// Returns    0 if `text` begins with none of `marks`.
char take_mark(std::string_view& text, std::string_view marks) {
  if (text.empty() || marks.find(text.front()) == marks.npos) return 0;
  return std::exchange(text, text.substr(1)).front();
}

int number_in(std::string_view digits, std::size_t at, std::size_t count = 2) {
  int number = 0;
  for (const char digit : digits.substr(at, count)) number = number * 10 + (digit - '0');
  return number;
}

// Takes `hh:mm`.
std::optional<std::chrono::minutes> take_minutes(std::string_view& text) {
  const auto clock = take_form(text, "99:99");
  if (!clock || number_in(*clock, 0) > 23 || number_in(*clock, 3) > 59) return std::nullopt;
  return std::chrono::minutes(number_in(*clock, 0) * 60 + number_in(*clock, 3));
}

struct WrittenDate {
  std::chrono::year_month_day day{};
  std::chrono::minutes minutes{};  // since midnight, less the offset
  int second = 0;
  std::string fraction{};
};

std::optional<WrittenDate> read_date(std::string_view text, bool may_lack_time) {
  const auto day = take_form(text, "9999-99-99");
  if (!day) return std::nullopt;
  WrittenDate date{std::chrono::year(number_in(*day, 0, 4)) / number_in(*day, 5) /
                   number_in(*day, 8)};
  if (text.empty() && may_lack_time) return date;
  if (take_mark(text, "Tt ") == 0) return std::nullopt;
  const auto minutes = take_minutes(text);
  const auto second = take_form(text, ":99");
  if (!minutes || !second) return std::nullopt;
  date.minutes = *minutes;
  date.second = number_in(*second, 1);
  if (take_mark(text, ".") != 0) {
    date.fraction = text.substr(0, text.find_first_not_of(kDateDigits));
    if (date.fraction.empty()) return std::nullopt;
    text.remove_prefix(date.fraction.size());
  }
  if (text == "Z" || text == "z") return date;
  const char sign = take_mark(text, "+-");
  const auto offset = take_minutes(text);
  if (sign == 0 || !offset || !text.empty()) return std::nullopt;
  date.minutes += sign == '+' ? -*offset : *offset;
  return date;
}

std::string unit_of(const Shape& date) {
  switch (date.tick_nanoseconds) {
    case 1: return "nanoseconds";
    case 1'000: return "microseconds";
    case 1'000'000: return "milliseconds";
    case std::nano::den: return "seconds";
    case 86'400 * std::nano::den: return "days in UTC";
    default: return fmt::format("steps of {} s", static_cast<double>(date.tick_nanoseconds) / 1e9);
  }
}

}  // namespace

// The calendar repeats every 400 years, so only the date within such an era is looked up.
std::string print_date(std::int64_t ticks, const Shape& date) {
  __extension__ using Wide = __int128;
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
  std::optional<WrittenDate> written = read_date(text, date.has_whole_days());
  if (!written) {
    why = expected_date(date) + ", got " + quote(text, 64);
    return std::nullopt;
  }
  if (written->second == 60) return refuse("is a leap second, which Unix time does not have");
  if (!written->day.ok() || written->second > 60) return refuse("does not exist");
  const bool is_finer = written->fraction.find_first_not_of('0', kFractionDigits) != text.npos;
  written->fraction.resize(kFractionDigits, '0');
  const std::chrono::sys_seconds second = std::chrono::sys_days(written->day) + written->minutes +
                                          std::chrono::seconds(written->second);
  const UnixTime time{second.time_since_epoch().count(),
                      number_in(written->fraction, 0, kFractionDigits)};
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
