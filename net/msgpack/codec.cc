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

}  // namespace coracle::net::codec_detail
