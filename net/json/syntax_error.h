// Words the error for a text that the reader has refused. Internal.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace coracle::net::json_detail {

struct SyntaxError {
  std::string message;  // with the line and the column
  bool is_lone_surrogate = false;
};

// Returns    the first error in the text; nothing if it is JSON.
[[nodiscard]] std::optional<SyntaxError> first_syntax_error(std::string_view text);

}  // namespace coracle::net::json_detail
