// What exists only while a server asks for votes or pre-votes. State makes it for one epoch, so a
// vote counts only in the round that asked for it.
//
// Why an election is safe: a server votes once per term, and stores its vote before it says so.
// Majorities overlap, so a term has at most one leader. Voters refuse a log that is behind their
// own, so that leader has all committed entries. (Raft §5.2, §5.4.1)
#pragma once

#include <cstdint>
#include <vector>

#include <coracle/raft/types.h>

namespace coracle::raft {

struct Round {
  enum class Kind : std::uint8_t {
    pre_vote,
    election,
    transfer,  // an election that the leader has asked for (P7)
  };

  [[nodiscard]] bool is_transfer() const { return kind == Kind::transfer; }

  Kind kind = Kind::pre_vote;
  std::vector<ServerId> grants{};  // voters other than this server, each once
  ServerId vetoed_by = kNobody;    // a voter with a committed entry that this server lacks (V16)
};

}  // namespace coracle::raft
