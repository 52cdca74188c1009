// Which refusals of a write also hold for its earlier attempts: only those that come from its
// session. A server may give any other before it looks at the session, for example because it has
// another binary, other permissions or lower limits than the server of an earlier attempt. (R4)
#pragma once

#include <string_view>

#include <coracle/net/rpc_fault.h>

namespace coracle::raft::client_detail {

// Ends the text of a service's own code if a rule has thrown it at a retry, instead of apply().
inline constexpr std::string_view kNotAppendedMark = " (this attempt was not appended)";

// `is_typed`: the write is a command of a Service. The codes of a hand-written method count as its
// result, because it may check only its arguments before it proposes.
[[nodiscard]] bool refuses_only_this_attempt(const net::RpcFault& fault, bool is_typed);

}  // namespace coracle::raft::client_detail
