// Measures how long a cluster is without a leader, from what is known about its servers: as
// `bench/run election` does, from the fault until all others that can hear the new leader follow
// it. The old leader does not count.
//
//   gaps.fails(2, "kill", 1000.0);          // the leader of term 6
//   gaps.leads(3, 7, 1005.1);
//   gaps.follows(1, 7, 1005.8);
//   gaps.take();                            // 5.8 ms after server 2 was killed
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coracle/raft/service/page/records.h>
#include <coracle/raft/types.h>

namespace coracle::raft::service_detail {

struct LeaderGap {
  PageTime began = 0;
  double elapsed = 0;  // milliseconds
  std::string cause{};
  ServerId lost = kNobody;  // the old leader
  ServerId leader = kNobody;
  Term term = 0;                    // of the new leader
  std::uint64_t failed_rounds = 0;  // terms without a leader in between: split votes
  // After how many milliseconds the winner first asked the others; and, in its last round, asked
  // them, became a candidate, and led.
  double noticed = 0;
  double asked = 0;
  double stood = 0;
  double won = 0;
};

// Facts about different servers may come in any order; each has its own time.
class LeaderGaps {
 public:
  // Makes a server take part, or not any more.
  void add(ServerId server) { servers_[server]; }
  void remove(ServerId server);
  // Only these servers have to follow a new leader, and count for its majority. Until the first
  // call, all do.
  void set_voters(const std::vector<ServerId>& voters);
  // Forgets who leads, and everything about the servers except which ones there are.
  void start_over();

  // A server was stopped, paused or silenced, so that nobody hears it; or it is back.
  void fails(ServerId server, std::string_view cause, PageTime at);
  void recovers(ServerId server);
  // The link between two servers was cut, or mended. A leader that reaches no majority counts as
  // failed.
  void cut(ServerId one, ServerId other, PageTime at);
  void mend(ServerId one, ServerId other);

  // A server reported an event, by the name that it has in logs (raft::EventKind).
  void happened(ServerId server, std::string_view event, Term term, PageTime at);
  // What a server says about itself: its role, and the leader that it knows.
  void says(ServerId server, std::string_view role, ServerId leader, Term term, PageTime at);

  // A server became the leader of a term, or knows the leader of its term.
  void leads(ServerId server, Term term, PageTime at);
  void follows(ServerId server, Term term, PageTime at);
  // A server has begun to look for another leader. If nobody has said what happened to the old one,
  // the time without a leader begins when its successor notices.
  void misses_leader(ServerId server, std::string_view cause, PageTime at);

  // Returns    whether there is a leader, and all that can hear it follow it.
  [[nodiscard]] bool is_settled() const;
  // Returns    whether some server reaches a majority without these.
  [[nodiscard]] bool can_elect_without(const std::set<ServerId>& servers) const;
  [[nodiscard]] ServerId leader() const { return leader_.id; }

  // Returns    the time without a leader that has just ended, once; otherwise nothing.
  [[nodiscard]] std::optional<LeaderGap> take();

 private:
  struct Campaign {
    std::optional<PageTime> first{};
    std::optional<PageTime> asked{};
    std::optional<PageTime> stood{};
  };
  struct Server {
    bool votes = true;
    std::string failure{};  // empty while it can be heard
    Term follows = 0;
    PageTime since = 0;
    std::string misses_because{};  // empty while it knows a leader
    PageTime misses_since = 0;
    Campaign campaign{};
  };
  struct Leader {
    ServerId id = kNobody;
    Term term = 0;
    PageTime since = 0;
    Campaign campaign{};
  };
  struct Open {  // a time without a leader that has not ended
    ServerId lost = kNobody;
    Term term = 0;
    std::string cause;
    PageTime began = 0;
  };

  [[nodiscard]] bool hear(ServerId one, ServerId other) const;
  [[nodiscard]] bool reaches_majority(ServerId server,
                                      const std::set<ServerId>& without = {}) const;
  [[nodiscard]] bool is_awaited(ServerId server) const;
  void begin(std::string_view cause, PageTime at);
  void forget_unless_lost();

  std::map<ServerId, Server> servers_;
  std::set<std::pair<ServerId, ServerId>> cut_;  // the lower id first
  Leader leader_;
  std::optional<Open> open_;
};

}  // namespace coracle::raft::service_detail
