// The one reader of dates in the manner of RFC 3339. Internal.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string_view>

namespace coracle {

// The parts of a text. The day and the second may not exist.
struct WrittenDate {
  static constexpr std::size_t kFractionDigits = 9;

  std::chrono::year_month_day day{};
  std::optional<std::chrono::minutes> minutes{};  // since midnight
  int second = 0;
  std::string_view fraction{};  // its digits
  std::optional<std::chrono::minutes> offset{};

  // In UTC.
  //   Requires   day.ok().
  [[nodiscard]] std::chrono::sys_seconds whole_seconds() const;
  // Returns    those of the first nine digits.
  [[nodiscard]] std::int64_t nanoseconds() const;
};

// Besides RFC 3339, takes what common tools write: `t` or a blank for `T`; no time; no seconds; a
// comma for the point; and as the offset, which may follow a blank, `z`, `UTC`, `+0100` or `+01`.
//   Borrows    `text` as long as the result is used.
[[nodiscard]] std::optional<WrittenDate> read_date(std::string_view text);

}  // namespace coracle
