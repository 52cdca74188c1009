// Explains faults that a script injects and that no picture of a server or a link shows.
#pragma once

#include <functional>
#include <string>
#include <string_view>

namespace coracle::raft::service_detail {

// `statement` is a line of a script, such as `disk A slow 50ms`; `name` returns what sentences call
// the server with this name in the script.
//   Returns    a sentence, such as "A's disk is slow: each operation takes 50ms longer."; an empty
//              text if the statement is not such a fault.
[[nodiscard]] std::string explain_fault(std::string_view statement,
                                        const std::function<std::string(std::string_view)>& name);

}  // namespace coracle::raft::service_detail
