// Dates as JSON has them: in the format of RFC 3339. `date` is a Shape with `tick_nanoseconds`.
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

// Returns    `milliseconds`, or `days in UTC`.
[[nodiscard]] std::string unit_of(const Shape& date);

// Returns    `expected a date such as "2027-01-04"`.
[[nodiscard]] std::string expected_date(const Shape& date);

}  // namespace coracle::net::json_detail
