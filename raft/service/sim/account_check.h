// Compares the accounts that `elections` would print with what happened in a simulated cluster: no
// account may name a false leader or a false cause.
#pragma once

#include <map>
#include <set>
#include <unordered_map>

#include <coracle/raft/service/elections/account.h>
#include <coracle/raft/sim/simulated_server.h>

namespace coracle::raft::service_detail {

class AccountCheck {
 public:
  // A task of the service may end its server.
  explicit AccountCheck(bool has_own_tasks) : has_own_tasks_(has_own_tasks) {}

  // An incarnation of a server has begun or, with nullptr, has ended. The other functions are
  // called while it runs.
  //   Borrows    both until the next call for this server.
  void watch(const sim::SimulatedServer& server, const ServerObserver* observer);
  void exchanges(ServerId server, const sim::Message& message);
  void happened(ServerId server, const Event& event);
  // Checks the accounts if a leader has changed, as the servers that can answer now would give
  // them.
  //   Throws     if one is false.
  void after_pass(ServerId server);
  // The cluster is restored, and may use its terms again.
  void start_over() { truths_.clear(); }

 private:
  struct Watched {
    const sim::SimulatedServer* server = nullptr;
    const ServerObserver* observer = nullptr;
    TimePoint passed{};                     // by its own clock
    Duration running{};                     // the time between its passes, except for pauses
    TimePoint resumed = TimePoint::min();   // the end of its last pause, by the clock of the world
    std::map<ServerId, TimePoint> heard{};  // each leader, by its own clock
    std::unordered_map<RequestId, Duration> asked{};  // as leader, by `running`
    std::map<ServerId, Duration> answered{};          // the newest of those, by each follower
    Term leads = 0;                                   // the last term that it has led
  };
  // How the term of a leader has ended, until another one was elected.
  struct Truth {
    ServerId leader = kNobody;
    std::set<Cause> causes{};
    std::map<ServerId, std::set<Cause>> offered{};  // by transfers to each successor
  };

  static void advance(Watched& watched);
  void note_world(Term term);
  void note_deed(const Watched& watched, const Event& event);
  [[nodiscard]] bool is_cut_off(const Watched& leader) const;
  void check_all();

  std::map<ServerId, Watched> watched_;
  std::map<Term, Truth> truths_;
  const bool has_own_tasks_;
  bool is_due_ = false;
};

}  // namespace coracle::raft::service_detail
