#include <coracle/runtime/basics/written_date.h>

#include <algorithm>
#include <string>
#include <utility>

namespace coracle {
namespace {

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

// Takes hours and minutes in the first of these forms that fits.
std::optional<std::chrono::minutes> take_minutes(std::string_view& text,
                                                 std::initializer_list<std::string_view> forms) {
  for (const std::string_view form : forms) {
    const auto clock = take_form(text, form);
    if (!clock) continue;
    const int minute = form.size() > 2 ? number_in(*clock, form.size() - 2) : 0;
    if (number_in(*clock, 0) > 23 || minute > 59) break;
    return std::chrono::minutes(number_in(*clock, 0) * 60 + minute);
  }
  return std::nullopt;
}

std::optional<std::chrono::minutes> offset_in(std::string_view text) {
  take_mark(text, " ");
  if (text == "Z" || text == "z" || text == "UTC") return std::chrono::minutes(0);
  const char sign = take_mark(text, "+-");
  const auto offset = take_minutes(text, {"99:99", "9999", "99"});
  if (sign == 0 || !offset || !text.empty()) return std::nullopt;
  return sign == '+' ? *offset : -*offset;
}

}  // namespace

std::chrono::sys_seconds WrittenDate::whole_seconds() const {
  constexpr std::chrono::minutes kNone(0);
  return std::chrono::sys_days(day) + minutes.value_or(kNone) - offset.value_or(kNone) +
         std::chrono::seconds(second);
}

std::int64_t WrittenDate::nanoseconds() const {
  std::string digits(fraction.substr(0, kFractionDigits));
  digits.resize(kFractionDigits, '0');
  return number_in(digits, 0, kFractionDigits);
}

std::optional<WrittenDate> read_date(std::string_view text) {
  const auto day = take_form(text, "9999-99-99");
  if (!day) return std::nullopt;
  WrittenDate date{std::chrono::year(number_in(*day, 0, 4)) / number_in(*day, 5) /
                   number_in(*day, 8)};
  if (text.empty()) return date;
  if (take_mark(text, "Tt ") == 0) return std::nullopt;
  date.minutes = take_minutes(text, {"99:99"});
  if (!date.minutes) return std::nullopt;
  const auto second = take_form(text, ":99");
  if (second) date.second = number_in(*second, 1);
  if (second && take_mark(text, ".,") != 0) {
    date.fraction = text.substr(0, text.find_first_not_of(kDateDigits));
    if (date.fraction.empty()) return std::nullopt;
    text.remove_prefix(date.fraction.size());
  }
  date.offset = offset_in(text);
  if (!date.offset && !text.empty()) return std::nullopt;
  return date;
}

}  // namespace coracle
