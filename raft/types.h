// The basic types of the protocol: servers, terms and positions in the log.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <tuple>

namespace coracle::raft {

using Term = std::uint64_t;       // 0 before the first election
using LogIndex = std::uint64_t;   // the first entry has index 1; 0 is before it
using ServerId = std::uint64_t;   // never 0; only a replacement reuses an id
using ClusterId = std::uint64_t;  // a random number, chosen at bootstrap; 0 before
using RequestId = std::uint64_t;  // unique among the requests of one incarnation

// Durable changes of one server are numbered in the order in which they were made.
using ChangeNumber = std::uint64_t;

// Changes whenever the role or the term does, and with each pre-vote round: a decision of one epoch
// means nothing in another.
enum class Epoch : std::uint64_t {};

inline constexpr ServerId kNobody = 0;

enum class Role : std::uint8_t { follower, candidate, leader };

// Returns the role's name in logs: "follower", "candidate", "leader".
[[nodiscard]] constexpr std::string_view to_string(Role role) {
  switch (role) {
    case Role::follower: return "follower";
    case Role::candidate: return "candidate";
    case Role::leader: return "leader";
  }
  return "unknown";
}

// One incarnation of a server, from a start to its end: `directory` is a random number, drawn when
// the data directory is made, and `start` counts the starts on that directory. So a later
// incarnation has a higher `start`, and if a server lost its directory, its `directory` differs
// from the one in its cluster's configuration.
struct Incarnation {
  std::uint64_t directory = 0;
  std::uint64_t start = 0;

  static auto fields(auto& self) { return std::tie(self.directory, self.start); }
  friend bool operator==(const Incarnation&, const Incarnation&) = default;
};

// The latest known start of a server.
struct KnownStart {
  ServerId server = kNobody;
  std::uint64_t directory = 0;   // which one it started on; not sent: the server knows its own
  std::uint64_t start = 0;       // how often that directory had been started; 0: forget the server
  std::uint64_t drawn = 0;       // the random number that it drew at this start
  std::uint32_t checkpoint = 0;  // the last one of this start (identity/incarnations.h); 0: unknown
  ServerId accuser = kNobody;    // not sent: see Starts::note()

  static constexpr std::size_t kRequiredFields = 3;
  static auto fields(auto& self) {
    return std::tie(self.server, self.start, self.drawn, self.checkpoint);
  }
  friend bool operator==(const KnownStart&, const KnownStart&) = default;
};

// The end of a log, or one of its entries. Ordered as in §5.4.1: the later term is more up to date,
// and within one term the longer log.
struct LogPosition {
  Term term = 0;
  LogIndex index = 0;

  static auto fields(auto& self) { return std::tie(self.term, self.index); }
  friend auto operator<=>(const LogPosition&, const LogPosition&) = default;
};

// What the data of a server was restored from, until its new cluster is bootstrapped.
struct Origin {
  std::uint64_t source = 0;  // a number of that backup or directory, which its copies share
  LogPosition last{};        // the index of the last entry, with the term that the servers begin in

  static auto fields(auto& self) { return std::tie(self.source, self.last); }
  friend bool operator==(const Origin&, const Origin&) = default;
};

// Who a server is: its messages carry this, and it checks incoming messages against it.
struct Identity {
  ClusterId cluster = 0;
  ServerId self = kNobody;
  Incarnation incarnation{};

  friend bool operator==(const Identity&, const Identity&) = default;
};

// What a server must never forget: its term, and its vote in that term. (§5.1)
struct HardState {
  Term term = 0;
  ServerId vote = kNobody;

  friend bool operator==(const HardState&, const HardState&) = default;
};

}  // namespace coracle::raft
