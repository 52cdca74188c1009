// A summary of a message between two servers, for scripts, traces and invariants.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <coracle/raft/log/messages.h>
#include <coracle/raft/peers/read_rounds.h>
#include <coracle/raft/types.h>

namespace coracle::raft::sim {

// Returns    the kind with this name ("request_vote_reply"); nothing if there is none that faults
//            can apply to.
[[nodiscard]] std::optional<MessageKind> parse_message_kind(std::string_view name);
// Returns    the names of all requests: "pre_vote, request_vote, ...".
[[nodiscard]] std::string request_names();

struct Message {
  MessageKind kind = MessageKind::pre_vote;
  ServerId from = kNobody;
  ServerId to = kNobody;
  RequestId request = 0;
  Term term = 0;
  LogPosition log{};      // the end of the sender's log; in AppendEntries, the previous entry
  bool transfer = false;  // a RequestVote at the leader's request
  bool trial = false;     // a TimeoutNow or a PreVote that only tests whether a transfer can work
  bool ignored = false;   // a request that is not meant for this incarnation of the addressee (N1)
  bool granted = false;   // a positive reply
  Refusal refusal = Refusal::none;
  std::size_t entries = 0;  // in AppendEntries
  std::size_t bytes = 0;    // of the commands in them
  LogIndex commit = 0;      // the leader's, in AppendEntries
  LogPosition matched{};    // in a positive reply to AppendEntries
  LogPosition
      last_entry{};  // in AppendEntries: the last entry, or the previous one if there is none
  ReadRound read_round = 0;  // in AppendEntries and its reply
  LogIndex read_index = 0;   // in a positive reply to ReadIndex
};

// Summarize a message: fields that it does not have keep their defaults.
[[nodiscard]] Message describe(RequestRef request);
[[nodiscard]] Message describe(const AnyReply& reply);

}  // namespace coracle::raft::sim
