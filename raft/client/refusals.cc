#include <coracle/raft/client/refusals.h>

#include <algorithm>
#include <array>

#include <coracle/raft/client_service.h>
#include <coracle/raft/node/internals.h>
#include <coracle/raft/report/proposal_failure.h>

namespace coracle::raft::client_detail {
namespace {

// For the errors of watches, local reads, transfers, changes of members, and the function of
// read_state().
std::optional<net::RpcError> refusal_of_other_call(const Error& error) {
  if (dynamic_cast<const WatchExpired*>(&error) != nullptr)
    return net::RpcError(kWatchExpired, error.subject());
  if (dynamic_cast<const LocalReadRefused*>(&error) != nullptr)
    return net::RpcError(kLocalReadRefused, reason_in(error));
  if (dynamic_cast<const ForeignPosition*>(&error) != nullptr)
    return net::RpcError(kForeignPosition, reason_in(error));
  if (error.code() == std::errc::no_space_on_device) return net::RpcError(kDiskFull, error.what());
  if (error.code() == std::errc::message_size) return net::RpcError(net::kTooLarge, error.what());
  const bool is_wrong = error.code() == std::errc::argument_list_too_long ||
                        error.code() == std::errc::invalid_argument;
  if (is_wrong) return net::RpcError(kBadCommand, error.what());
  return std::nullopt;
}

}  // namespace

std::string reason_in(const Error& error) {
  return error.subject().substr(1, error.subject().size() - 2);
}

std::optional<net::RpcError> refusal_for(const Error& error, const NodeInternals& internals) {
  using enum ProposalFailure;
  switch (classify(error)) {
    case not_leader:
      return net::RpcError(kNotLeader,
                           internals.address_of(dynamic_cast<const NotLeader&>(error).leader()));
    case overloaded:
      return net::RpcError(
          net::RpcFault::overload("this attempt was not appended (command_wait_max)"), "");
    case disk_full: return net::RpcError(kDiskFull, error.what());
    case command_too_large:
    case skipped: return net::RpcError(kBadCommand, error.what());
    case session_expired: return net::RpcError(kSessionExpired, error.what());
    case outcome_unknown: return net::RpcError(kOutcomeUnknown, error.what());
    case result_too_large: return net::RpcError(net::kTooLarge, error.what());
    case key_refused:
    case key_reused:
    case result_dropped: return std::nullopt;  // RPC has no idempotency keys
    case none: break;
  }
  return refusal_of_other_call(error);
}

bool refuses_only_this_attempt(const net::RpcFault& fault, bool is_typed) {
  constexpr std::array<std::string_view, 6> kBeforeSession = {
      net::kUnknownMethod, net::kBadParams, net::kBadMessage,
      kBadCommand,         "forbidden",     "refused.bad_request"};
  if (std::ranges::count(kBeforeSession, fault.code) > 0) return true;
  if (fault.code.starts_with("refused.")) return fault.text.ends_with(kNotAppendedMark);
  return is_typed;  // it is from the service's middleware
}

}  // namespace coracle::raft::client_detail
