// Brings the head of a response into the one form that the parser accepts. Only clients may be so
// tolerant: nothing behind them could understand the response differently.
#pragma once

#include <string>
#include <string_view>

namespace coracle::net {

// Ends all lines with CR LF, joins folded headers, and drops spaces before colons and headers with
// forbidden characters. A length or a coding that is merely repeated stays once. Chunks count more
// than a length, but then the connection is not used again. Lengths that differ stay, and are
// refused later. (RFC 9112, sections 2.2, 5.1, 5.2 and 6.3)
//   Requires   a head that ends with its empty line.
[[nodiscard]] std::string repair_response_head(std::string_view head);

}  // namespace coracle::net
