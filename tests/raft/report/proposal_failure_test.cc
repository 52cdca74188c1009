// What each exception of a proposal means, and that a service's own errors mean nothing.
#include <coracle/raft/report/proposal_failure.h>

#include <gtest/gtest.h>

#include <cerrno>

#include <coracle/raft/idempotency_key.h>
#include <coracle/raft/proposal_errors.h>

namespace coracle::raft {
namespace {

TEST(ProposalFailure, IsKnownByTheClassOfTheError) {
  EXPECT_EQ(classify(NotLeader("read", 2)), ProposalFailure::not_leader);
  EXPECT_EQ(classify(ClusterOverloaded()), ProposalFailure::overloaded);
  EXPECT_EQ(classify(SessionExpired("propose")), ProposalFailure::session_expired);
  EXPECT_EQ(classify(IdempotencyKeyReused()), ProposalFailure::key_reused);
  EXPECT_EQ(classify(CommandSkipped()), ProposalFailure::skipped);
  EXPECT_EQ(classify(OutcomeUnknown("add", "a server")), ProposalFailure::outcome_unknown);
  EXPECT_EQ(classify(ResultDropped()), ProposalFailure::result_dropped);
}

TEST(ProposalFailure, IsKnownByTheErrnoOnlyIfAProposalHasThrownIt) {
  for (const auto& [code, failure] : {std::pair(ENOSPC, ProposalFailure::disk_full),
                                      std::pair(EAGAIN, ProposalFailure::key_refused),
                                      std::pair(E2BIG, ProposalFailure::command_too_large),
                                      std::pair(EMSGSIZE, ProposalFailure::result_too_large)}) {
    EXPECT_EQ(classify(Error(code, "propose", "")), failure);
    EXPECT_EQ(classify(Error(code, "write", "a file of the service")), ProposalFailure::none);
  }
}

}  // namespace
}  // namespace coracle::raft
