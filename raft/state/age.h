// When a server's state was last known to be up to date. (R18)
//
// The arrival of a heartbeat does not tell: the heartbeat may have waited in a socket, or come from
// a deposed leader. So a follower puts a reading of its clock into each reply. Once a majority has
// answered a later heartbeat, the leader knows that it still led at that reading, and returns the
// reading with its commit index. That is a read barrier (R1) without messages of its own, and no
// two clocks are compared.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <utility>

#include <coracle/raft/state/state.h>

namespace coracle::raft {

class StateAge {
 public:
  using HeartbeatNumber = std::uint64_t;

  explicit StateAge(const State& state) : state_(state) {}

  // As leader: completes a heartbeat that is about to be sent, and notes a reply of this term.
  [[nodiscard]] HeartbeatNumber stamp(AppendEntries& heartbeat, TimePoint now);
  void learn(HeartbeatNumber heartbeat, const AppendEntriesReply& reply);

  // As follower: notes a request that State has not ignored, and completes the reply.
  void answer(const AppendEntries& request, AppendEntriesReply& reply, TimePoint now);

  // No entry after `commit` was committed before `time`.
  void confirm(LogIndex commit, TimePoint time);

  // Returns    the latest time before which everything that was committed is applied here.
  [[nodiscard]] std::optional<TimePoint> up_to_date_at();
  // Returns    the commit index of the first leader that was heard since the start; else 0.
  [[nodiscard]] LogIndex first_commit_heard() const { return first_commit_heard_; }

 private:
  // Values that become valid when a counter reaches their numbers.
  template <class Value>
  class Pending {
   public:
    // If many values wait, the newest one is replaced, which only makes an age seem higher.
    void add(std::uint64_t number, Value value) {
      constexpr std::size_t kWaitingMax = 256;
      if (waiting_.size() == kWaitingMax) waiting_.pop_back();
      waiting_.emplace_back(number, value);
    }
    // Returns    the last value that has become valid since the previous call.
    std::optional<Value> take(std::uint64_t reached) {
      std::optional<Value> last;
      for (; !waiting_.empty() && waiting_.front().first <= reached; waiting_.pop_front())
        last = waiting_.front().second;
      return last;
    }

   private:
    std::deque<std::pair<std::uint64_t, Value>> waiting_;
  };

  struct Follower {
    HeartbeatNumber answered = 0;
    Pending<message_detail::ClockReading> readings{};  // by the next heartbeat after each
  };
  struct AsLeader {
    Term term = 0;
    HeartbeatNumber sent = 0;
    HeartbeatNumber confirmed = 0;  // a majority has answered this one, or a later one
    Pending<TimePoint> own_readings{};
    std::map<ServerId, Follower> followers{};
  };

  const State& state_;
  AsLeader leading_;
  Pending<TimePoint> unapplied_;  // by commit index
  std::optional<TimePoint> up_to_date_at_;
  LogIndex first_commit_heard_ = 0;
};

}  // namespace coracle::raft
