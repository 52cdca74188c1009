// Explains the events of a server in sentences, for people who learn Raft: "A's timeout of 202 ms
// ran out: it asks B and C whether they would vote for it in term 1." `coracle scenario --explain`
// and the web UI use the same sentences.
//
//   raft::Explainer explainer(2, [](ServerId id) { return "server " + std::to_string(id); });
//   explainer.explain(event, {.voting_peers = {1, 3}, .heartbeat = 50ms});
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coracle/raft/events.h>
#include <coracle/raft/types.h>
#include <coracle/runtime/time.h>

namespace coracle::raft {

// What an event is about.
enum class Subject : std::uint8_t { election, log, members, other };

[[nodiscard]] Subject subject_of(EventKind kind);
// Returns the subject's name, such as "election".
[[nodiscard]] std::string_view to_string(Subject subject);

// Returns the names of servers as sentences list them: "B, C and D", or "servers 2, 3 and 4".
[[nodiscard]] std::string list_servers(const std::vector<std::string>& names);

// Returns the text as a sentence: if it begins with "server 2", with a capital S. All other names
// of servers stay as they are.
[[nodiscard]] std::string as_sentence(std::string text);

// Facts about a server that its events do not contain, as they are right after the event.
struct EventSetting {
  std::vector<ServerId> voting_peers{};  // the other servers that vote
  Duration timeout{};                    // its current election timeout; zero if unknown, or none
  Duration timeout_before{};             // the one before that; zero if unknown
  Duration heartbeat{};                  // how often a leader sends heartbeats
};

// Explains the events of one server. Remembers what explains later ones: a server that becomes a
// candidate does so because its timeout ran out, the leader asked for it, or a majority is willing.
class Explainer {
 public:
  // `name` returns what a server is called: "B", or "server 2".
  Explainer(ServerId server, std::function<std::string(ServerId)> name)
      : server_(server), name_(std::move(name)) {}

  // Returns    a sentence; an empty text for events that others explain better.
  //   Requires   each event of the server, in order.
  [[nodiscard]] std::string explain(const Event& event, const EventSetting& setting);

 private:
  // Why the next election of this server begins.
  enum class Cause : std::uint8_t { timeout, leader_ended, majority_willing, leader_asked };

  [[nodiscard]] std::string sentence(const Event& event, const EventSetting& setting) const;
  [[nodiscard]] std::string of_election(const Event& event, const EventSetting& setting) const;
  [[nodiscard]] std::string of_pre_vote(const Event& event, const EventSetting& setting) const;
  [[nodiscard]] std::string of_candidate(const Event& event, const EventSetting& setting) const;
  [[nodiscard]] std::string of_step_down(const Event& event) const;
  [[nodiscard]] std::string of_start(const Event& event, const EventSetting& setting) const;
  [[nodiscard]] std::string of_members(const Event& event) const;
  [[nodiscard]] std::string why_now(const EventSetting& setting) const;
  [[nodiscard]] std::string names_of(const std::vector<ServerId>& servers) const;

  ServerId server_;
  std::function<std::string(ServerId)> name_;
  Cause cause_ = Cause::timeout;
};

}  // namespace coracle::raft
