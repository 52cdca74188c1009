// Text as editors and shells save it. Internal.
#pragma once

#include <string>
#include <string_view>

namespace coracle {

// Returns    the text in UTF-8, without a byte order mark, and with LF at the end of each line.
//            It may be in UTF-8, UTF-16 or UTF-32 (without a mark, if it begins with ASCII), or
//            else Latin-1; lines may end with CR LF or with CR alone.
[[nodiscard]] std::string to_plain_text(std::string_view saved);

}  // namespace coracle
