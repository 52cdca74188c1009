// What the servers of a cluster have told about their elections, on the clock of whoever asks.
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <coracle/net/encryption.h>
#include <coracle/net/host_port.h>
#include <coracle/raft/service/observer/server_observer.h>
#include <coracle/runtime/task.h>

namespace coracle::raft::service_detail {

// Of one incarnation of a server.
struct ServerReport {
  // Its latest answer, with the events of all its answers. `now` and the times of the events are
  // microseconds_now() of the asker. They come from the server's steady clock, so its date may be
  // wrong by any amount.
  Observation told{};
  Duration date_ahead{};  // by how much its date is ahead of the asker's

  [[nodiscard]] ServerId server() const { return told.status.id; }
};

struct ServerReports {
  struct Absent {
    ServerId server = kNobody;  // if it is known
    std::string address{};
    std::string why{};
  };

  std::vector<ServerReport> incarnations{};       // of each server in order
  std::map<ServerId, net::HostPort> addresses{};  // of all members
  std::vector<Absent> absent{};                   // at the first question
  std::int64_t date_of_zero = 0;  // of microseconds_now(), in microseconds since 1970
  // An incarnation whose latest answer is older than this has ended, or no longer answers.
  std::int64_t is_current_since = std::numeric_limits<std::int64_t>::min();

  // Adds an answer of a server, whose steady clock is `clock` microseconds behind the asker's.
  void take(const Observation& seen, std::int64_t clock);

  // Returns    the latest incarnation of a server; nullptr if it has never answered.
  [[nodiscard]] const ServerReport* latest_of(ServerId server) const;
  // Returns    whether this is the latest incarnation of its server, and it still answers.
  [[nodiscard]] bool is_current(const ServerReport& incarnation) const {
    return &incarnation == latest_of(incarnation.server()) &&
           incarnation.told.now >= is_current_since;
  }
  // Returns    the incarnation with the highest commit index, which knows the members best.
  //   Requires   at least one incarnation.
  [[nodiscard]] const ServerReport& best_informed() const;
  // Returns    a time as a date of the asker: `2026-11-22T08:50:38.042Z`.
  [[nodiscard]] std::string date_of(std::int64_t time) const;
};

// Asks these servers, and then the members that they name. Each gets `timeout`.
//   Throws     Error if none answers, or if they belong to different clusters.
[[nodiscard]] Task<ServerReports> ask_for_reports(std::vector<net::HostPort> servers,
                                                  Duration timeout,
                                                  const net::Encryption* encryption);

}  // namespace coracle::raft::service_detail
