// How many packets the links between the servers lose, from the counts that they report. (L12)
#pragma once

#include <map>
#include <optional>
#include <utility>
#include <vector>

#include <coracle/raft/log/messages.h>
#include <coracle/raft/types.h>
#include <coracle/runtime/time.h>

namespace coracle::raft {

// A *sample* is the share of retransmissions among at least 200 segments, over at least 5 s.
class LinkLosses {
 public:
  void add(ServerId from, const LinkCount& count, TimePoint now);
  // Forgets all links but those of this server.
  void keep_only(ServerId server);

  struct Loss {
    double latest = 0;
    double lasting = 0;  // the lower of the last two samples; 0 after the first
  };
  // Returns    nothing without a sample.
  [[nodiscard]] std::optional<Loss> of(ServerId from, ServerId to) const;

 private:
  struct Direction {
    LinkCount first;  // of the sample that is being taken
    TimePoint began;
    std::optional<Loss> loss{};
  };

  std::map<std::pair<ServerId, ServerId>, Direction> directions_;
};

}  // namespace coracle::raft
