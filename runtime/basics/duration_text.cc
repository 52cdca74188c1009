#include <coracle/runtime/duration_text.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <span>

#include <coracle/runtime/basics/plain_text.h>

namespace coracle {
namespace {

using namespace std::chrono_literals;

struct Unit {
  std::string_view name;
  Duration length;
};
constexpr std::array<Unit, 6> kUnits = {
    {{"h", 1h}, {"m", 1min}, {"s", 1s}, {"ms", 1ms}, {"us", 1us}, {"ns", 1ns}}};

// These are never printed, because earlier releases could not read them.
constexpr std::array<Unit, 21> kOtherUnits = {
    {{"d", 24h},           {"day", 24h},          {"days", 24h},
     {"hr", 1h},           {"hour", 1h},          {"hours", 1h},
     {"min", 1min},        {"mins", 1min},        {"minute", 1min},
     {"minutes", 1min},    {"sec", 1s},           {"secs", 1s},
     {"second", 1s},       {"seconds", 1s},       {"msec", 1ms},
     {"millisecond", 1ms}, {"milliseconds", 1ms}, {"usec", 1us},
     {"\xc2\xb5s", 1us},   {"\xce\xbcs", 1us},    {"nsec", 1ns}}};

constexpr std::string_view kDecimalDigits = "0123456789";
constexpr std::string_view kNumberLetters = "0123456789.";

std::optional<Duration> length_of(std::string_view unit) {
  std::string name(trimmed(unit));
  if (name == "M") return std::nullopt;  // months, for systemd
  for (char& letter : name) {
    if (letter >= 'A' && letter <= 'Z') letter = static_cast<char>(letter - 'A' + 'a');
  }
  for (const std::span<const Unit> units : {std::span<const Unit>(kUnits), {kOtherUnits}}) {
    const auto found = std::ranges::find(units, name, &Unit::name);
    if (found != units.end()) return found->length;
  }
  return std::nullopt;
}

std::string_view take_front(std::string_view& text, std::size_t bytes) {
  const std::string_view front = text.substr(0, bytes);
  text.remove_prefix(front.size());
  return front;
}

// Returns    nothing unless that is a whole number of nanoseconds, up to `most`.
std::optional<Duration> times(std::string_view number, Duration unit, Duration most) {
  __extension__ using Wide = unsigned __int128;
  constexpr std::size_t kDigitsMax = 24;  // times a day, they fit
  std::string digits(number);
  const std::size_t point = std::min(digits.find('.'), digits.size());
  digits.erase(point, 1);
  if (digits.empty() || digits.size() > kDigitsMax || digits.find('.') != digits.npos)
    return std::nullopt;
  Wide product = 0;
  Wide scale = 1;
  for (std::size_t at = 0; at < digits.size(); ++at) {
    product = product * 10 + static_cast<Wide>((digits[at] - '0') * unit.count());
    if (at >= point) scale *= 10;
  }
  if (product % scale != 0 || product / scale > static_cast<Wide>(most.count()))
    return std::nullopt;
  return Duration(static_cast<std::int64_t>(product / scale));
}

}  // namespace

std::optional<Duration> parse_duration(std::string_view text) {
  text = trimmed(text);
  if (!text.empty() && text.find_first_not_of('0') == text.npos) return Duration::zero();
  Duration sum{};
  Duration previous = Duration::max();
  do {
    const std::string_view number = take_front(text, text.find_first_not_of(kNumberLetters));
    const std::optional<Duration> unit =
        length_of(take_front(text, text.find_first_of(kDecimalDigits)));
    if (!unit || *unit >= previous) return std::nullopt;
    const std::optional<Duration> part = times(number, *unit, Duration::max() - sum);
    if (!part) return std::nullopt;
    sum += *part;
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
  std::string first(trimmed(text.substr(0, dash)));
  const std::string_view second = trimmed(text.substr(dash + 1));
  // In `150-300ms`, the first number has the unit of the second.
  const std::string_view unit =
      second.substr(std::min(second.find_first_not_of(kNumberLetters), second.size()));
  if (first.find_first_not_of(kNumberLetters) == first.npos && length_of(unit)) first += unit;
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
