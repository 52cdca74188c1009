// Converts between the ticks in which a date is encoded (codec.h), and seconds since 1970.
#pragma once

#include <cstdint>
#include <optional>
#include <ratio>

namespace coracle::net::codec_detail {

struct UnixTime {
  std::int64_t seconds = 0;
  std::int64_t nanoseconds = 0;  // from 0 to 999,999,999
};

// Returns    nothing outside the years 0000 to 9999, which is all that RFC 3339 can write.
[[nodiscard]] inline std::optional<UnixTime> time_of_ticks(std::int64_t ticks,
                                                           std::int64_t tick_nanoseconds) {
  constexpr std::int64_t kFirstSecond = -62'167'219'200;
  constexpr std::int64_t kLastSecond = 253'402'300'799;
  UnixTime time;
  if (const std::int64_t per_second = std::nano::den / tick_nanoseconds; per_second > 0) {
    time = {ticks / per_second, ticks % per_second * tick_nanoseconds};
    if (time.nanoseconds < 0) time = {time.seconds - 1, time.nanoseconds + std::nano::den};
  } else if (__builtin_mul_overflow(ticks, tick_nanoseconds / std::nano::den, &time.seconds)) {
    return std::nullopt;
  }
  if (time.seconds < kFirstSecond || time.seconds > kLastSecond) return std::nullopt;
  return time;
}

[[nodiscard]] inline bool is_whole_ticks(UnixTime time, std::int64_t tick_nanoseconds) {
  const std::int64_t tick_seconds = tick_nanoseconds / std::nano::den;
  return time.nanoseconds % tick_nanoseconds == 0 &&
         (tick_seconds == 0 || time.seconds % tick_seconds == 0);
}

// Returns    nothing if 64 bits cannot hold them.
//   Requires   is_whole_ticks().
[[nodiscard]] inline std::optional<std::int64_t> ticks_of(UnixTime time,
                                                          std::int64_t tick_nanoseconds) {
  const std::int64_t per_second = std::nano::den / tick_nanoseconds;
  if (per_second == 0) return time.seconds / (tick_nanoseconds / std::nano::den);
  // The earliest ticks lie in a second whose beginning is out of range.
  if (time.seconds < 0) time = {time.seconds + 1, time.nanoseconds - std::nano::den};
  std::int64_t ticks = 0;
  if (__builtin_mul_overflow(time.seconds, per_second, &ticks) ||
      __builtin_add_overflow(ticks, time.nanoseconds / tick_nanoseconds, &ticks))
    return std::nullopt;
  return ticks;
}

}  // namespace coracle::net::codec_detail
