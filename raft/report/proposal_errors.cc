#include <coracle/raft/proposal_errors.h>

#include <cerrno>
#include <string>

#include <coracle/raft/idempotency_key.h>
#include <coracle/raft/report/proposal_failure.h>

namespace coracle::raft {
namespace {

template <class Kind>
bool is_a(const Error& error) {
  return dynamic_cast<const Kind*>(&error) != nullptr;
}

}  // namespace

ProposalFailure classify(const Error& error) {
  using enum ProposalFailure;
  if (is_a<NotLeader>(error)) return not_leader;
  if (is_a<ClusterOverloaded>(error)) return overloaded;
  if (is_a<SessionExpired>(error)) return session_expired;
  if (is_a<IdempotencyKeyReused>(error)) return key_reused;
  if (is_a<CommandSkipped>(error)) return skipped;
  if (is_a<OutcomeUnknown>(error)) return outcome_unknown;
  if (is_a<ResultDropped>(error)) return result_dropped;

  // The other failures have no class. A service's own files and sockets fail with the same errno.
  if (error.operation() != "propose") return none;
  if (error.code() == std::errc::no_space_on_device) return disk_full;
  if (error.code() == std::errc::resource_unavailable_try_again) return key_refused;
  if (error.code() == std::errc::argument_list_too_long) return command_too_large;
  if (error.code() == std::errc::message_size) return result_too_large;
  return none;
}

NotLeader::NotLeader(std::string_view operation, ServerId leader)
    : Error(EAGAIN, operation,
            leader == kNobody ? std::string("(no leader is known)")
                              : "(server " + std::to_string(leader) + " leads)"),
      leader_(leader) {}

OutcomeUnknown::OutcomeUnknown(std::string_view operation)
    : Error(ECONNABORTED, operation, "(the command may or may not be applied)") {}

OutcomeUnknown::OutcomeUnknown(std::string_view operation, std::string_view subject)
    : Error(ETIMEDOUT, operation, subject) {}

SessionExpired::SessionExpired(std::string_view operation)
    : Error(ESTALE, operation, "(its session is no longer known)") {}

IdempotencyKeyReused::IdempotencyKeyReused()
    : Error(EEXIST, "propose", "(the idempotency key is in use for another command)") {}

ResultDropped::ResultDropped()
    : Error(EALREADY, "propose", "(the command was applied, but its result is no longer kept)") {}

ClusterOverloaded::ClusterOverloaded()
    : Error(EAGAIN, "propose", "(the cluster is overloaded: this attempt was not appended)") {}

CommandSkipped::CommandSkipped()
    : Error(EINVAL, "propose", "(an operator has left this command out, by a restore)") {}

}  // namespace coracle::raft
