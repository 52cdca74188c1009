// Why a proposal or a read has no result.
#pragma once

#include <string_view>

#include <coracle/raft/types.h>
#include <coracle/runtime/error.h>

namespace coracle::raft {

// This server does not lead, and nothing was done: ask another.
class NotLeader : public Error {
 public:
  explicit NotLeader(std::string_view operation, ServerId leader);

  // Returns the leader that this server knows; kNobody if it knows none.
  [[nodiscard]] ServerId leader() const { return leader_; }

 private:
  ServerId leader_;
};

// This attempt was not appended, because it would have waited for longer than
// Options::command_wait_max. Try again after a pause; another server is no quicker.
class ClusterOverloaded : public Error {
 public:
  ClusterOverloaded();
};

// Leadership was lost, or the server ended, while the command was in progress: it may be applied
// later, or never. Do not treat this as a failure: to find out, propose the command again in
// its session.
class OutcomeUnknown : public Error {
 public:
  explicit OutcomeUnknown(std::string_view operation);
  // The same for a client that has reached its timeout.
  OutcomeUnknown(std::string_view operation, std::string_view subject);
};

// The command was not applied: its session is unknown, expired or closed, or the client no
// longer waits for the result of this `sequence`. Open a new session. An earlier attempt under the
// same sequence number may have been applied.
class SessionExpired : public Error {
 public:
  explicit SessionExpired(std::string_view operation);
};

// This is the retry of a command that a restore has left out (NewServer::skip()). It was not
// applied, and must not be proposed again.
class CommandSkipped : public Error {
 public:
  CommandSkipped();
};

}  // namespace coracle::raft
