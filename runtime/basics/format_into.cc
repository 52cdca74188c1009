#include <coracle/runtime/basics/format_into.h>

namespace coracle {

std::string_view vformat_into(std::span<char> room, fmt::string_view format,
                              fmt::format_args values) {
  return {room.data(), fmt::vformat_to_n(room.data(), room.size(), format, values).out};
}

}  // namespace coracle
