// The cluster version: the formats and rules that all members use. They may differ from release to
// release, so the configuration in the cluster's log names the version. An upgrade is finalized
// once every member knows the next version, and no member pins the current version: all servers
// change to it at the same entry.
// docs/operate/upgrade.md shows what operators see of this, and
// docs/guide/versioning-your-service.md how a service changes its own rules.
#pragma once

#include <algorithm>
#include <compare>
#include <cstdint>
#include <string>
#include <tuple>

namespace coracle::raft {

// Counts the releases of Coracle that changed what is stored, sent or decided together; the table
// in docs/operate/upgrade.md has their versions. The same binary supports each cluster version,
// because old data must open.
inline constexpr std::uint64_t kNewestRelease = 5;

// The cluster version (`number`), and the service version (`behaviour`).
struct Release {
  std::uint64_t number = kNewestRelease;
  std::uint64_t behaviour = 1;  // of the state machine: see StateMachine::newest_behaviour()

  // Returns    whether a server that knows this cluster version also supports `other`.
  [[nodiscard]] constexpr bool includes(const Release& other) const {
    return number >= other.number && behaviour >= other.behaviour;
  }

  static auto fields(auto& self) { return std::tie(self.number, self.behaviour); }
  friend bool operator==(const Release&, const Release&) = default;
};

// The version of data that names none, as 0.1 has written it.
inline constexpr Release kUnnamedRelease{.number = 1, .behaviour = 1};

// The two kinds have different commands and snapshots. The numbers are stored and sent.
enum class StateMachineKind : std::uint8_t {
  unknown = 0,
  typed = 1,   // the struct of a Service, also one in a database (service.h)
  custom = 2,  // any other StateMachine
};

// Returns    whether both are known, and differ.
[[nodiscard]] constexpr bool kinds_differ(StateMachineKind one, StateMachineKind other) {
  return one != other && one != StateMachineKind::unknown && other != StateMachineKind::unknown;
}

// Returns    the rules that both know.
[[nodiscard]] constexpr Release common(const Release& one, const Release& other) {
  return {.number = std::min(one.number, other.number),
          .behaviour = std::min(one.behaviour, other.behaviour)};
}

// Returns    "release 2", or "release 2, behaviour 3" for a service that has more than one.
[[nodiscard]] std::string to_string(const Release& release);

// Returns    why a binary that knows only `known` cannot run at cluster version `needed`, and
//            what to start instead.
[[nodiscard]] std::string advice_for(const Release& known, const Release& needed);

}  // namespace coracle::raft
