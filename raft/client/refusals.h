// The error codes that a server gives its clients, and what they say about a write.
//
// Which refusals of a write also hold for its earlier attempts: only those that come from its
// session. A server may give any other before it looks at the session, for example because it has
// another binary, other permissions or lower limits than the server of an earlier attempt. (R4)
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <coracle/net/rpc_fault.h>
#include <coracle/raft/node.h>
#include <coracle/raft/node/internals.h>

namespace coracle::raft::client_detail {

// Ends the text of a service's own code if a rule has thrown it at a retry, instead of apply().
inline constexpr std::string_view kNotAppendedMark = " (this attempt was not appended)";

// `is_typed`: the write is a command of a Service. The codes of a hand-written method count as its
// result, because it may check only its arguments before it proposes.
[[nodiscard]] bool refuses_only_this_attempt(const net::RpcFault& fault, bool is_typed);

// Returns    the subject of a LocalReadRefused or a ForeignPosition, without its parentheses.
[[nodiscard]] std::string reason_in(const Error& error);

// Returns    nothing if the error has no code of its own, and the client gets `failed`.
[[nodiscard]] std::optional<net::RpcError> refusal_for(const Error& error,
                                                       const NodeInternals& internals);

// Awaits a function of `node`, and throws its errors as the client is to get them.
template <class Result>
Task<Result> with_codes(const Node& node, Task<Result> task) {
  try {
    co_return co_await std::move(task);
  } catch (const Error& error) {
    if (auto refusal = refusal_for(error, NodeInternals::of(node))) throw *std::move(refusal);
    throw;
  }
}

}  // namespace coracle::raft::client_detail
