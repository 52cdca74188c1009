// Probes a running cluster, with commits that change nothing and with reads, one of each at a time.
// Meanwhile it collects what the servers tell.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <coracle/raft/client.h>
#include <coracle/raft/service/elections/distribution.h>
#include <coracle/raft/service/elections/server_reports.h>

namespace coracle::raft::service_detail {

struct MeasurePlan {
  std::vector<net::HostPort> servers{};
  ClientOptions client{};  // `timeout` limits each wait for a leader, or for healthy voters
  Duration duration = std::chrono::seconds(30);
  Duration interval = std::chrono::milliseconds(10);
  // The leader changes to cause after `duration`, while the probes go on.
  std::uint64_t transfers = 0;
  std::uint64_t silences = 0;
  std::function<void(const std::string& line)> on_progress = [](const std::string&) {};
};

// A commit, from the first attempt to the answer, as microseconds_now().
struct Probe {
  std::int64_t began = 0;
  std::int64_t ended = 0;
  bool is_answered = true;  // if not, the measurement has ended first

  [[nodiscard]] Duration took() const { return std::chrono::microseconds(ended - began); }
};

struct Measurement {
  ServerReports reports;
  // In order: the first, the latest, those that took a heartbeat interval or longer, and those near
  // an election.
  std::vector<Probe> probes;
  Duration longest_wait{};  // of any probe
  // These leave out the time of the leader changes in the plan.
  Distribution commits;
  Distribution reads;
  std::map<std::pair<ServerId, ServerId>, Distribution> round_trips;  // from a leader
  std::map<ServerId, Distribution> syncs;
  // The round trips and syncs that took half of pause_min() or longer, with their names, by their
  // end.
  std::multimap<std::int64_t, std::pair<std::string, Duration>> delays;
  std::vector<std::string> notes;  // what the leader changes have left behind

  // Returns    from which time on a commit counts as a pause, even without an election.
  [[nodiscard]] Duration pause_min() const;
};

// Return     the name of a row in the report.
[[nodiscard]] std::string round_trip_name(ServerId leader, ServerId follower);
[[nodiscard]] std::string sync_name(ServerId server);

// Carries out the plan. `result` has what was measured until then, however this ends.
//   Throws     Error if no server answers, no leader commits the first probe, a probe is refused,
//              or a leader change cannot be caused safely (leader_changes.h).
//   Canceled   undoes its faults, and throws.
//   Borrows    both until it returns.
[[nodiscard]] Task<> measure(const MeasurePlan& plan, Measurement& result);

}  // namespace coracle::raft::service_detail
