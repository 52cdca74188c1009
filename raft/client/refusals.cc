#include <coracle/raft/client/refusals.h>

#include <algorithm>
#include <array>

#include <coracle/raft/client_service.h>

namespace coracle::raft::client_detail {

bool refuses_only_this_attempt(const net::RpcFault& fault, bool is_typed) {
  constexpr std::array<std::string_view, 6> kBeforeSession = {
      net::kUnknownMethod, net::kBadParams, net::kBadMessage,
      kBadCommand,         "forbidden",     "refused.bad_request"};
  if (std::ranges::count(kBeforeSession, fault.code) > 0) return true;
  if (fault.code.starts_with("refused.")) return fault.text.ends_with(kNotAppendedMark);
  return is_typed;  // it is from the service's middleware
}

}  // namespace coracle::raft::client_detail
