// Dates and durations as texts in JSON. Dates have the format of RFC 3339.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <coracle/net/json/shape.h>

namespace coracle::net::json_detail {

// Returns    `2027-01-04T08:30:00.250Z`, with as many digits as the ticks need, so that texts sort
//            as their dates do; `2027-01-04` for whole days. Outside the years 0000 to 9999, the
//            year has a sign and at least six digits, as in ISO 8601 and JavaScript.
[[nodiscard]] std::string print_date(std::int64_t ticks, const Shape& date);

// Takes the forms of read_date() that name one instant. It never rounds.
//   Returns    the ticks; nothing if `why` says what is wrong.
[[nodiscard]] std::optional<std::int64_t> parse_date(std::string_view text, const Shape& date,
                                                     std::string& why);

// The same for a duration, with the forms of parse_duration().
[[nodiscard]] std::optional<std::int64_t> parse_span(std::string_view text, const Shape& span,
                                                     std::string& why);

// Returns    `milliseconds`, or `days in UTC`, for a date or a duration.
[[nodiscard]] std::string unit_of(const Shape& time);

// Returns    `expected a date such as "2027-01-04"`.
[[nodiscard]] std::string expected_date(const Shape& date);

}  // namespace coracle::net::json_detail
