// Puts together what the servers have told: one account of each leader change. Terms decide the
// order and the cause. Each span of time comes from the clock of a single server.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include <coracle/raft/service/elections/server_reports.h>
#include <coracle/raft/service/page/leader_gaps.h>

namespace coracle::raft::service_detail {

// Why the leader before no longer leads. docs/operate/elections.md explains each.
enum class Cause : std::uint8_t {
  unknown,
  first,  // there was none
  ended,
  unreachable,  // its machine is dead or cut off, but it has not told which
  silent,       // paused or cut off, but it has not told which
  paused,
  lost_majority,
  later_term,
  stepped_down,  // for a reason that has no name here
  slow_disk,
  full_disk,
  slow_apply,
  packet_loss,
  priority,
  requested,
  removal,
  shutdown,
  transfer,  // for a reason that has no name here
};
[[nodiscard]] std::string_view to_string(Cause cause);
[[nodiscard]] Cause cause_of(TransferCause cause);

// A term, and its leader; kNobody if no server has named it.
struct LedTerm {
  ServerId server = kNobody;
  Term term = 0;
};

// The events of one incarnation of a server between two leaders.
struct Stretch {
  const ServerReport* incarnation = nullptr;
  std::span<const ObservedEvent> events{};
  // With which it gave up the leader before; nullptr if it has not seen the end of that leader.
  const ObservedEvent* departure = nullptr;

  [[nodiscard]] ServerId server() const { return incarnation->server(); }
  // Returns    its latest event of this kind; nullptr if it has none.
  [[nodiscard]] const ObservedEvent* last(EventKind kind) const;
};

// A cause, and the event that proves it.
struct Finding {
  Cause cause = Cause::unknown;
  ServerId witness = kNobody;
  const ObservedEvent* proof = nullptr;
};

// Returns    the name of its cause in the web UI's record `gap`.
[[nodiscard]] std::string_view cause_in_page(const Finding& finding);

struct Account {
  LedTerm before{};      // term 0: no server remembers one
  LedTerm after{};       // term 0: there is no leader yet
  std::int64_t at = 0;   // when `after` was elected, or else when `before` was given up
  bool is_dated = true;  // if not, `at` is only when a server has first heard the new leader
  std::vector<Stretch> stretches{};
  Finding finding{};
  // By the clock of the new leader: until it was elected, and from then until its first commit.
  std::optional<LeaderGap> gap{};
  std::optional<double> first_commit{};  // milliseconds
  std::span<const ObservedEvent> until_first_commit{};

  // Returns    the milliseconds until that first commit, or until the election if none is known.
  //   Requires   `gap`.
  [[nodiscard]] double total() const { return gap->won + first_commit.value_or(0); }
  // Returns    the stretch of a server, preferably one with a departure; nullptr if it has none.
  [[nodiscard]] const Stretch* stretch_of(ServerId server) const;
};

// Returns    the oldest first. The last one has no `after` if no server knows a leader now.
//   Borrows    `reports` for the lifetime of the result.
[[nodiscard]] std::vector<Account> accounts_of(const ServerReports& reports);

// Returns    why `before` no longer leads, by the stretches of the account (cause.cc).
[[nodiscard]] Finding find_cause(const Account& account);

}  // namespace coracle::raft::service_detail
