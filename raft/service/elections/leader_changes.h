// Causes the leader changes of a measurement, and undoes them.
#pragma once

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include <coracle/raft/service/elections/account.h>
#include <coracle/raft/service/elections/measurement.h>

namespace coracle::raft::service_detail {

class LeaderChanges {
 public:
  // The prober keeps the reports and the probes of `measurement` up to date, and sends its next
  // probes to another server after `avoid`.
  //   Borrows    `plan` and `measurement` for its lifetime.
  LeaderChanges(const MeasurePlan& plan, Measurement& measurement,
                const std::vector<net::HostPort>& servers, std::function<void(ServerId)> avoid)
      : plan_(plan),
        measurement_(measurement),
        client_(servers, plan.client),
        avoid_(std::move(avoid)) {}

  //   Throws     Error if the cluster is too small for the plan, or a voter could not be silenced.
  void demand_possible() const;

  // Causes one change after the other, each only once all voters are healthy.
  //   Throws     Error if they are not within the plan's timeout, or if no other leader comes.
  //   Canceled   ends a silence, and throws.
  [[nodiscard]] Task<> cause_all();

  // Has the server lead again that led before the first change, if all voters are healthy, and
  // notes what that means.
  [[nodiscard]] Task<> transfer_back();

 private:
  [[nodiscard]] const Observation* leader() const;
  [[nodiscard]] std::vector<ServerId> voters() const;
  [[nodiscard]] std::string illness(std::int64_t since, LogIndex committed) const;
  [[nodiscard]] Task<ServerId> await_health();
  [[nodiscard]] Task<> silence(ServerId leader);
  [[nodiscard]] Task<> await_successor(Term term);
  [[nodiscard]] Task<> speak(ServerId leader, net::RpcClient& server, Duration span);
  void note_priorities();

  const MeasurePlan& plan_;
  Measurement& measurement_;
  Client client_;
  const std::function<void(ServerId)> avoid_;
  LedTerm first_;  // before the first change
};

}  // namespace coracle::raft::service_detail
