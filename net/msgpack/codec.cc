#include <coracle/net/codec.h>

#include <coracle/net/msgpack/date_ticks.h>

#include <string>

namespace coracle::net::codec_detail {

bool fail_duplicate(Unpacker& in, std::string_view kind, std::size_t number) {
  return in.fail(std::string(kind) + " " + std::to_string(number) + " is a duplicate");
}

bool fail_too_few(Unpacker& in, std::size_t required, std::size_t present) {
  return in.fail("expected array of at least " + std::to_string(required) + ", got " +
                 std::to_string(present));
}

bool check_date(Unpacker& in, std::int64_t ticks, std::int64_t tick_nanoseconds) {
  return time_of_ticks(ticks, tick_nanoseconds) ||
         in.fail("expected a date in the years 0000 to 9999");
}

// It has 32 bits of seconds; or 30 of nanoseconds and 34 of seconds; or 32 and 64, with a sign.
bool read_timestamp(Unpacker& in, std::span<const std::byte> payload, std::int64_t tick_nanoseconds,
                    std::int64_t& ticks) {
  if (payload.size() != 4 && payload.size() != 8 && payload.size() != 12)
    return in.fail("expected a timestamp of 4, 8 or 12 bytes");
  __extension__ unsigned __int128 bits = 0;
  for (const std::byte each : payload) bits = bits << 8U | std::to_integer<unsigned>(each);
  const unsigned second_bits = payload.size() == 12 ? 64 : 34;
  const auto nanoseconds = bits >> second_bits;
  const UnixTime time{.seconds = static_cast<std::int64_t>(bits ^ nanoseconds << second_bits),
                      .nanoseconds = static_cast<std::int64_t>(nanoseconds)};
  if (time.nanoseconds >= std::nano::den)
    return in.fail("a timestamp must have less than a second of nanoseconds");
  if (!is_whole_ticks(time, tick_nanoseconds)) {
    return in.fail("the timestamp is more precise than this field, which has steps of " +
                   std::to_string(tick_nanoseconds) + " ns");
  }
  const std::optional<std::int64_t> found = ticks_of(time, tick_nanoseconds);
  ticks = found.value_or(0);
  return found || in.fail("the timestamp is outside the range of this field");
}

}  // namespace coracle::net::codec_detail
