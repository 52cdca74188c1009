// Rounds in which a leader proves that it still leads: a read that arrived before a round began may
// be served once a majority has answered that round. Concurrent reads share a round. (ReadIndex;
// dissertation §6.4, R1)
#pragma once

#include <cstdint>

#include <coracle/raft/types.h>

namespace coracle::raft {

using ReadRound = std::uint64_t;  // 0 before the first

// What a read waits for: first this round must be confirmed, then this entry applied. (R1)
struct ReadTicket {
  ReadRound round = 0;
  LogIndex index = 0;
};

class ReadRounds {
 public:
  // Returns the round that a read must wait for if it arrives now: one that is not confirmed, and
  // for which no message has been sent yet.
  [[nodiscard]] ReadRound ask();

  // Returns the round that messages carry now. The next round begins only when this one ends, so
  // that many reads need few rounds.
  [[nodiscard]] ReadRound current() const { return current_; }
  // Returns whether reads wait for the current round.
  [[nodiscard]] bool is_open() const { return confirmed_ < current_; }
  [[nodiscard]] bool is_confirmed(ReadRound round) const { return round <= confirmed_; }

  // Returns whether a round has begun for which no message has been sent yet.
  [[nodiscard]] bool is_new() const { return is_open() && !is_stamped_; }

  // A message with the current round was sent.
  void stamped() { is_stamped_ = true; }
  // A majority has answered this round, or a later one.
  //   Requires   round <= current().
  void confirm(ReadRound round);

 private:
  ReadRound current_ = 0;
  ReadRound asked_ = 0;
  ReadRound confirmed_ = 0;
  bool is_stamped_ = false;  // a message with the current round was sent
};

}  // namespace coracle::raft
