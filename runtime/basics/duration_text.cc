#include <coracle/runtime/duration_text.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>

namespace coracle {
namespace {

using namespace std::chrono_literals;

struct Unit {
  std::string_view name;
  Duration length;
};
constexpr std::array<Unit, 6> kUnits = {
    {{"h", 1h}, {"m", 1min}, {"s", 1s}, {"ms", 1ms}, {"us", 1us}, {"ns", 1ns}}};

constexpr std::string_view kDecimalDigits = "0123456789";

// Days are never printed, because earlier releases could not read them.
std::optional<Duration> length_of(std::string_view unit) {
  if (unit == "d") return 24h;
  const auto* const found = std::ranges::find(kUnits, unit, &Unit::name);
  return found == kUnits.end() ? std::nullopt : std::optional(found->length);
}

std::string_view take_front(std::string_view& text, std::size_t bytes) {
  const std::string_view front = text.substr(0, bytes);
  text.remove_prefix(front.size());
  return front;
}

}  // namespace

std::optional<Duration> parse_duration(std::string_view text) {
  if (!text.empty() && text.find_first_not_of('0') == text.npos) return Duration::zero();
  Duration sum{};
  Duration previous = Duration::max();
  do {
    const std::string_view digits = take_front(text, text.find_first_not_of(kDecimalDigits));
    const std::optional<Duration> unit =
        length_of(take_front(text, text.find_first_of(kDecimalDigits)));
    std::int64_t number = 0;
    if (std::from_chars(digits.data(), digits.data() + digits.size(), number).ec != std::errc() ||
        !unit || *unit >= previous || number > (Duration::max() - sum) / *unit)
      return std::nullopt;
    sum += number * *unit;
    previous = *unit;
  } while (!text.empty());
  return sum;
}

std::string print_duration(Duration duration) {
  if (duration == Duration::zero()) return "0";
  for (const Unit& unit : kUnits) {
    if (duration % unit.length != Duration::zero()) continue;
    return std::to_string(duration / unit.length).append(unit.name);
  }
  return {};  // not reached: everything is a whole number of nanoseconds
}

std::optional<DurationRange> parse_duration_range(std::string_view text) {
  const std::size_t dash = text.find('-');
  if (dash == text.npos) {
    const auto only = parse_duration(text);
    if (!only) return std::nullopt;
    return DurationRange{*only, *only};
  }
  std::string first(text.substr(0, dash));
  const std::string_view second = text.substr(dash + 1);
  // In `150-300ms`, the first number has the unit of the second.
  const std::string_view unit =
      second.substr(std::min(second.find_first_not_of(kDecimalDigits), second.size()));
  if (first.find_first_not_of(kDecimalDigits) == first.npos && length_of(unit)) first += unit;
  const auto shortest = parse_duration(first);
  const auto longest = parse_duration(second);
  if (!shortest || !longest || *shortest > *longest) return std::nullopt;
  return DurationRange{*shortest, *longest};
}

std::string print_duration_range(const DurationRange& range) {
  std::string longest = print_duration(range.longest);
  if (range.shortest == range.longest) return longest;
  return print_duration(range.shortest).append("-").append(longest);
}

}  // namespace coracle
