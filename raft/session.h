// What a client sends with a command, so that the command is applied exactly once.
#pragma once

#include <cstddef>
#include <cstdint>
#include <tuple>

namespace coracle::raft {

// A random number below 2^53, which every JavaScript program can hold. So a cluster that was
// restored never gives out the number of a session that an earlier one had. Until release 2, it was
// the index of the entry that opened the session.
using SessionId = std::uint64_t;

// Identifies a command of a session. A client numbers its commands 1, 2, ..., and may have several
// in progress. It proposes a command again under the same number until it has the result.
struct SessionCommand {
  SessionId session = 0;
  std::uint64_t sequence = 0;
  std::uint64_t lowest_unanswered = 1;  // the client no longer needs the results before this one

  static constexpr std::size_t kRequiredFields = 3;  // new fields go last (codec.h)
  static auto fields(auto& self) {
    return std::tie(self.session, self.sequence, self.lowest_unanswered);
  }
  friend bool operator==(const SessionCommand&, const SessionCommand&) = default;
};

}  // namespace coracle::raft
