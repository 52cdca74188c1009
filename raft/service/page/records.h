// Writes what the page shows: JSON objects, one at a time. docs/internals/web-ui.md explains each
// of them.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coracle/raft/log/log.h>
#include <coracle/raft/options.h>
#include <coracle/raft/service/text/json.h>
#include <coracle/raft/types.h>

namespace coracle::raft::service_detail {

struct LeaderGap;  // leader_gaps.h

// Milliseconds since the start.
using PageTime = double;
// Returns    a duration in milliseconds, to a microsecond.
[[nodiscard]] double in_milliseconds(Duration span);

// One server at one moment. The fields are those of the record `server`.
struct ServerPicture {
  ServerId id = kNobody;
  std::string name{};
  std::string state = "up";
  std::string role = "follower";
  Term term = 0;
  ServerId vote = kNobody;
  ServerId leader = kNobody;
  LogIndex commit = 0;
  LogIndex applied = 0;
  LogIndex first = 1;
  LogIndex last = 0;
  LogIndex snapshot = 0;
  std::vector<std::pair<LogIndex, Term>> log{};
  double timeout = 0;
  PageTime deadline = 0;
  std::vector<ServerId> voters{};
  std::uint64_t release = 0;
  std::uint64_t knows = 0;
  std::uint64_t accepts = 0;
  std::vector<ServerId> waits_for{};
  std::vector<std::string> stalls{};
  LogIndex durable = 0;
  std::vector<std::string> commands{};
  std::string holds{};
  std::vector<ServerId> read_replicas{};
  double lengthened = 0;
  Term stood_in = 0;

  // Copies what a server says about itself: a raft::Status, or a ServerStatus (apps/cli).
  void take(const auto& status) {
    role = status.role;
    term = status.term;
    vote = status.vote;
    leader = status.leader;
    commit = status.commit_index;
    applied = status.applied_index;
    first = status.first_index;
    last = status.last_index;
    snapshot = status.snapshot_index;
    release = status.release.number;
    knows = status.known_release.number;
    waits_for = status.release_waits_for;
  }

  friend bool operator==(const ServerPicture&, const ServerPicture&) = default;
};

inline constexpr LogIndex kEntriesShown = 64;  // by ServerPicture::log, at most
inline constexpr std::size_t kCommandsPictured = 8;

// A request of a client. The fields are those of the record `client`.
struct ClientPicture {
  std::string text{};
  ServerId server = kNobody;
  bool writes = false;
  std::optional<std::string> answer{};
  Duration elapsed{};
  bool has_failed = false;
};

// Returns    the terms of the last entries, as in ServerPicture.
[[nodiscard]] std::vector<std::pair<LogIndex, Term>> last_terms(const Log& log);

// Returns    the range of the election timeouts, as in the record `gap`: `150-300`.
[[nodiscard]] std::string timeouts_of(const Timing& timing);
// Returns    the fields of the record `gap` for a time without a leader with this timing.
[[nodiscard]] Json fields_of(const LeaderGap& gap, const Timing& timing);

class Records {
 public:
  // Passes each record to `write`, as JSON without line breaks, and safe inside of an HTML element.
  explicit Records(std::function<void(std::string_view record)> write) : write_(std::move(write)) {}

  // Writes a record of this kind with these fields, in addition to `is` and `t`.
  //   Requires   `fields` to be an object.
  void add(std::string_view kind, PageTime at, const Json& fields);

  void add(PageTime at, const Timing& timing, bool is_adaptive);
  void add(PageTime at, const ClientPicture& client);
  // Writes a time without a leader, as it was with this timing.
  void add(const LeaderGap& gap, const Timing& timing);

  // Writes what has changed about the server since its last picture; nothing if nothing has.
  void add(PageTime at, const ServerPicture& server);

 private:
  std::function<void(std::string_view record)> write_;
  std::map<ServerId, ServerPicture> last_;
};

}  // namespace coracle::raft::service_detail
