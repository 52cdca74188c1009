// The characters of UTF-8, and which of them a log line may contain. Internal.
#pragma once

#include <cstddef>
#include <string_view>

namespace coracle {

// Returns    the length of the first character in bytes; 0 if it is not valid UTF-8 (Unicode, table
//            3-7).
[[nodiscard]] std::size_t character_bytes(std::string_view text);
// The same, but also 0 for a control character.
[[nodiscard]] std::size_t printable_bytes(std::string_view text);

}  // namespace coracle
