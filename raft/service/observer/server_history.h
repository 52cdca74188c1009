// What a server remembers of its events: for the web UI, which follows them, and for `elections`,
// which asks for them afterwards.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include <coracle/raft/events.h>

namespace coracle::raft::service_detail {

// Kinds of events that only an observer has.
inline constexpr std::string_view kFirstCommit = "first_commit";  // a new leader has applied it
inline constexpr std::string_view kWasPaused = "was_paused";      // the process did not run
inline constexpr std::string_view kSlowWrite = "slow_write";

// An event (raft/events.h) in a sentence. Times are microseconds_now() of the server.
struct ObservedEvent {
  std::uint64_t number = 0;  // 1, 2, ... in this incarnation of the server, together with the votes
  std::int64_t at = 0;
  std::string kind{};
  std::string about{};  // raft::Subject
  std::string text{};   // may be empty
  std::string role{};   // of the server, after the event; and its term
  Term term = 0;
  std::uint64_t times = 1;  // how many such events there were in its episode, up to this one
  ServerId peer = kNobody;
  Refusal refusal = Refusal::none;
  StepDown reason = StepDown::none;
  std::optional<TransferCause> cause{};
  std::optional<Term> log_term{};  // of `became_leader`: that of its last entry
  // Of a pause or a write: its beginning and its end. Of an event that gives up a leader: `since`
  // is when the server last heard that leader, or as that leader last reached a majority.
  std::optional<std::int64_t> since{};
  std::int64_t until = 0;
  Duration ran{};  // for how long the process has run since that contact
  bool is_for_transfer = false;

  [[nodiscard]] bool is(EventKind which) const { return kind == to_string(which); }
  // Return     whether the server knows the leader of its term from this event on; and whether it
  //            knows none.
  [[nodiscard]] bool finds_leader() const;
  [[nodiscard]] bool gives_up_leader() const;

  static constexpr std::size_t kRequiredFields = 16;  // new fields go last (codec.h)
  static auto fields(auto& self) {
    return std::tie(self.number, self.at, self.kind, self.about, self.text, self.role, self.term,
                    self.times, self.peer, self.refusal, self.reason, self.cause, self.log_term,
                    self.since, self.until, self.ran, self.is_for_transfer);
  }
};

// An *episode* lasts until the server, after a time without a leader, knows one again. If that is
// the same leader in the same term, the episode was a failed attempt; otherwise an election.
//
// Of equal events in one episode, only the first and the latest stay. So an outage does not push
// out its own cause, however long it lasts, and snapshots do not push out elections. Nor do failed
// attempts, which have a limit of their own.
class ServerHistory {
 public:
  static constexpr std::size_t kElectionsKept = 100;
  static constexpr std::size_t kAttemptsKept = 20;
  static constexpr std::size_t kEventsKept = 3000;

  //   Requires   a higher number than that of the last event.
  void add(ObservedEvent event);

  // Returns    the events with a higher number, in order.
  [[nodiscard]] std::vector<ObservedEvent> after(std::uint64_t number) const;

 private:
  struct Episode {
    std::vector<ObservedEvent> events{};
    bool has_given_up = false;
    bool is_attempt = false;
  };

  void end_episode(Term term);

  std::deque<Episode> episodes_ = std::deque<Episode>(1);  // the last one goes on
  std::size_t events_ = 0;
  Term led_term_ = 0;  // the last one whose leader this server has known
};

}  // namespace coracle::raft::service_detail
