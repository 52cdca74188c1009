// What a server tells the page that shows its cluster: the RPC method `observe`. `break_link`,
// `silence` and `speak` let the demo break the server's links, and `stall` its disk and its
// state machine. `observe_data` is `observe` with its commands and its state, also only for the
// demo.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include <coracle/net/rpc_server.h>
#include <coracle/raft/client_service.h>
#include <coracle/raft/explain.h>
#include <coracle/raft/node.h>
#include <coracle/raft/service/view/server_status.h>
#include <coracle/raft/service/view/stalls.h>
#include <coracle/raft/transport/breakable_transport.h>
#include <coracle/runtime/condition.h>
#include <coracle/runtime/task.h>

namespace coracle::service_detail {

// An event (raft/events.h) in a sentence.
struct ObservedEvent {
  std::uint64_t number = 0;  // 1, 2, ... in this life of the server, together with the votes
  std::int64_t at = 0;       // as microseconds_now() of the server
  std::string kind{};
  std::string about{};  // raft::Subject
  std::string text{};   // may be empty
  std::string role{};   // of the server, after the event; and its term
  raft::Term term = 0;

  static constexpr std::size_t kRequiredFields = 7;  // new fields go last (codec.h)
  static auto fields(auto& self) {
    return std::tie(self.number, self.at, self.kind, self.about, self.text, self.role, self.term);
  }
};

// A message of an election and its reply. There are too many others: they are only counted.
struct ObservedVote {
  std::uint64_t number = 0;  // continues those of the events
  std::string kind{};        // of the request
  raft::ServerId to = raft::kNobody;
  std::int64_t sent = 0;
  std::int64_t answered = 0;  // 0: never
  bool granted = false;

  static constexpr std::size_t kRequiredFields = 6;  // new fields go last (codec.h)
  static auto fields(auto& self) {
    return std::tie(self.number, self.kind, self.to, self.sent, self.answered, self.granted);
  }
};

struct ObservedLink {
  raft::ServerId peer = raft::kNobody;
  std::vector<std::uint64_t> messages{};  // so far: to the peer, and its replies; by MessageKind
  std::uint64_t entries = 0;              // of the log, sent so far

  static constexpr std::size_t kRequiredFields = 3;  // new fields go last (codec.h)
  static auto fields(auto& self) { return std::tie(self.peer, self.messages, self.entries); }
};

struct Observation {
  std::uint64_t life = 0;  // another number after each start
  std::int64_t now = 0;    // when the server has sent this, as microseconds_now()
  ServerStatus status{};
  raft::Timing timing{};
  Duration timeout{};                                        // the current election timeout
  Duration until_election{};                                 // what is left of it; 0 for a leader
  std::vector<std::pair<raft::LogIndex, raft::Term>> log{};  // as in ServerPicture
  std::vector<raft::MemberInfo> members{};
  std::vector<ObservedLink> links{};
  std::vector<ObservedEvent> events{};
  std::vector<ObservedVote> votes{};
  // The newest release that the server lets its cluster go on to: `--keep-release` limits it.
  raft::Release accepts = raft::kUnnamedRelease;
  bool adaptive_timeouts = false;
  std::vector<std::string> stalls{};  // "disk", "apply"
  std::optional<raft::LogIndex> durable{};
  std::vector<std::string> commands{};  // these two only from `observe_data`
  std::string holds{};

  static constexpr std::size_t kRequiredFields = 11;  // new fields go last (codec.h)
  static auto fields(auto& self) {
    return std::tie(self.life, self.now, self.status, self.timing, self.timeout,
                    self.until_election, self.log, self.members, self.links, self.events,
                    self.votes, self.accepts, self.adaptive_timeouts, self.stalls, self.durable,
                    self.commands, self.holds);
  }
};

// Returns    now(), in microseconds: nobody can set this clock, but each machine has its own.
[[nodiscard]] std::int64_t microseconds_now();

class DataWindow;

class ServerObserver {
 public:
  explicit ServerObserver(raft::ServerId self);
  ServerObserver(const ServerObserver&) = delete;
  ServerObserver& operator=(const ServerObserver&) = delete;

  // Return    what the node tells its events, what its transport tells its messages, and what
  //            draws its election timeouts.
  //   Borrow    this object as long as the node lives.
  [[nodiscard]] raft::EventSink sink();
  [[nodiscard]] raft::BreakableTransport::Observer messages();
  [[nodiscard]] raft::TimeoutSource timeouts();

  [[nodiscard]] Stalls& stalls() { return stalls_; }

  // Registers the methods. Only with a window does it offer those of the demo.
  //   Borrows    everything as long as `server` serves.
  void serve(net::RpcServer& server, const raft::Node& node, raft::BreakableTransport& transport,
             DataWindow* window);

  // Reports when the node, as a new leader, has committed and applied its first entry.
  //   Returns    when the node has ended.
  [[nodiscard]] Task<> watch_first_commits(raft::Node& node);

 private:
  void take(const raft::Event& event);
  void take(const raft::BreakableTransport::Exchange& exchange);
  [[nodiscard]] Task<Observation> observe(std::uint64_t life, std::uint64_t after, Duration wait);
  [[nodiscard]] Task<std::int64_t> silence();

  const std::uint64_t life_;
  const raft::Node* node_ = nullptr;
  raft::BreakableTransport* transport_ = nullptr;
  raft::Explainer explainer_;
  Duration timeout_{};  // the last ones that were drawn
  Duration timeout_before_{};
  std::uint64_t told_ = 0;
  std::deque<ObservedEvent> events_;  // the latest ones
  std::deque<ObservedVote> votes_;    // the same
  Condition happened_;
  Stalls stalls_;
};

}  // namespace coracle::service_detail
