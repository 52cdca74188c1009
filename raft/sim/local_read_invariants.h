// What a local read promises. (R18, R19)
#pragma once

#include <map>

#include <coracle/raft/local_read.h>
#include <coracle/raft/sim/view.h>

namespace coracle::raft::sim {

// The answer is within its bounds, and includes all that was committed before its age. Clocks stop
// and jump, so each server's ages are judged by its own clock.
class LocalReadsKeepBounds {
 public:
  // A server has started, and its clock may have begun anew.
  void started(const View& server);
  // Returns    whether this server knows of an entry that nobody had committed before. Then call
  //            committed_at() for each server.
  [[nodiscard]] bool is_first_to_commit(const View& server);
  void committed_at(ServerId server, TimePoint clock) { seen_[server].commits[committed_] = clock; }

  void answered(const View& server, const ReadBounds& bounds, TimePoint asked,
                const Freshness& answer);

 private:
  struct Seen {
    std::map<LogIndex, TimePoint> commits{};  // when the cluster reached each commit index
    LogIndex lowest = 0;                      // that an answer in this incarnation may have
  };

  ClusterId cluster_ = 0;
  LogIndex committed_ = 0;
  std::map<ServerId, Seen> seen_;
};

}  // namespace coracle::raft::sim
