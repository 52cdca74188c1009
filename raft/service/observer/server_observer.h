// What a server tells the web UI, `elections` and `measure`: the RPC method `observe`.
// `break_link`, `silence` and `speak` break the server's links, and `stall` its disk and its state
// machine. `observe_data` is `observe` with its commands and its state. These five need
// `--breakable`.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include <coracle/net/rpc_server.h>
#include <coracle/raft/client_service.h>
#include <coracle/raft/delays/latest_times.h>
#include <coracle/raft/explain.h>
#include <coracle/raft/node.h>
#include <coracle/raft/node/internals.h>
#include <coracle/raft/service/ask/server_status.h>
#include <coracle/raft/service/observer/server_history.h>
#include <coracle/raft/service/observer/stalls.h>
#include <coracle/raft/transport/breakable_transport.h>
#include <coracle/runtime/condition.h>
#include <coracle/runtime/task.h>

namespace coracle::raft::service_detail {

// A message of an election and its reply. There are too many others: they are only counted.
struct ObservedVote {
  std::uint64_t number = 0;  // continues those of the events
  std::string kind{};        // of the request
  ServerId to = kNobody;
  std::int64_t sent = 0;
  std::int64_t answered = 0;  // 0: never
  bool granted = false;

  static constexpr std::size_t kRequiredFields = 6;  // new fields go last (codec.h)
  static auto fields(auto& self) {
    return std::tie(self.number, self.kind, self.to, self.sent, self.answered, self.granted);
  }
};

// When each operation of the last second has ended, as microseconds_now(), and how long it took. Of
// very many, only the latest.
using ObservedTimes = std::vector<std::pair<std::int64_t, Duration>>;

struct ObservedLink {
  ServerId peer = kNobody;
  std::vector<std::uint64_t> messages{};  // so far: to the peer, and its replies; by MessageKind
  std::uint64_t entries = 0;              // of the log, sent so far
  ObservedTimes round_trips{};            // of heartbeats

  static constexpr std::size_t kRequiredFields = 4;  // new fields go last (codec.h)
  static auto fields(auto& self) {
    return std::tie(self.peer, self.messages, self.entries, self.round_trips);
  }
};

struct Observation {
  std::uint64_t incarnation = 0;  // another number after each start
  std::int64_t now = 0;           // when the server has sent this, as microseconds_now()
  ServerStatus status{};
  Timing timing{};
  Duration timeout{};                            // the current election timeout
  Duration until_election{};                     // what is left of it; 0 for a leader
  std::vector<std::pair<LogIndex, Term>> log{};  // as in ServerPicture
  std::vector<MemberInfo> members{};
  std::vector<ObservedLink> links{};
  std::vector<ObservedEvent> events{};
  std::vector<ObservedVote> votes{};
  // The newest release that the server lets its cluster go on to: `--keep-release` limits it.
  Release accepts{};
  bool adaptive_timeouts = false;
  std::vector<std::string> stalls{};  // "disk", "apply"
  std::optional<LogIndex> durable{};
  std::vector<std::string> commands{};  // these two only from `observe_data`
  std::string holds{};
  std::int64_t date = 0;   // by its wall clock at `now`: microseconds since 1970
  ObservedTimes writes{};  // each with its sync
  std::uint32_t priority = 1;
  bool ends_silence = false;  // it is breakable
  Duration lengthened{};      // as NodeInternals::lengthened_timeout()

  static constexpr std::size_t kRequiredFields = 21;  // new fields go last (codec.h)
  static auto fields(auto& self) {
    return std::tie(self.incarnation, self.now, self.status, self.timing, self.timeout,
                    self.until_election, self.log, self.members, self.links, self.events,
                    self.votes, self.accepts, self.adaptive_timeouts, self.stalls, self.durable,
                    self.commands, self.holds, self.date, self.writes, self.priority,
                    self.ends_silence, self.lengthened);
  }
};

// Returns    now(), in microseconds: nobody can set this clock, but each machine has its own.
[[nodiscard]] std::int64_t microseconds_now();

class DataWindow;

class ServerObserver {
 public:
  explicit ServerObserver(ServerId self);
  ServerObserver(const ServerObserver&) = delete;
  ServerObserver& operator=(const ServerObserver&) = delete;

  // Return    what the node tells its events, what its transport tells its messages, and what
  //            draws its election timeouts.
  //   Borrow    this object as long as the node lives.
  [[nodiscard]] EventSink sink();
  [[nodiscard]] BreakableTransport::Observer messages();
  [[nodiscard]] TimeoutSource timeouts();

  [[nodiscard]] Stalls& stalls() { return stalls_; }

  // Registers the methods. Only with a window does it offer those of the demo.
  //   Borrows    everything as long as `server` serves.
  void serve(net::RpcServer& server, const Node& node, BreakableTransport& transport,
             DataWindow* window);
  // Returns    whether serve() may add a method of this name.
  [[nodiscard]] static bool has_method(std::string_view name);

  // Reports when the node, as a new leader, has committed and applied its first entry; and ends a
  // silence when its time is up.
  //   Returns    when the node has ended.
  [[nodiscard]] Task<> run(Node& node);

  // Returns    what `observe` would answer now, with the events after this number.
  //   Requires   serve().
  [[nodiscard]] Observation observation(std::uint64_t after) const;

 private:
  //   Requires   serve() before.
  [[nodiscard]] const NodeInternals& internals() const { return NodeInternals::of(*node_); }
  struct Follower {
    LatestTimes round_trips;
    std::optional<Duration> quickest;
    TimePoint timed{};  // when the last round trip has ended
    TimePoint asked{};  // when the newest request that it has answered was sent
  };

  void take(const Event& event);
  void take(const BreakableTransport::Exchange& exchange);
  void remember(ObservedEvent event);
  [[nodiscard]] TimePoint last_contact(TimePoint now) const;
  void notice_delays(TimePoint contact, TimePoint now);
  void notice_pause(TimePoint contact, TimePoint now);
  void notice_write(TimePoint now);
  void notice(std::string_view kind, TimePoint since, TimePoint until, TimePoint now);
  [[nodiscard]] Task<Observation> observe(std::uint64_t incarnation, std::uint64_t after,
                                          Duration wait);
  [[nodiscard]] Task<std::int64_t> silence(std::optional<Duration> span);
  void speak();
  [[nodiscard]] Task<> end_silences();

  const std::uint64_t incarnation_;
  const Node* node_ = nullptr;
  BreakableTransport* transport_ = nullptr;
  Explainer explainer_;
  Duration timeout_{};  // the last ones that were drawn
  Duration timeout_before_{};
  std::uint64_t told_ = 0;
  ServerHistory history_;
  std::deque<ObservedVote> votes_;  // the latest ones
  Condition happened_;
  std::string role_;  // after the last event; and its term
  Term term_ = 0;
  bool knows_leader_ = false;
  std::map<ServerId, Follower> followers_;  // while it leads
  TimePoint elected_{};
  TimePoint looked_{};         // for pauses and slow writes
  TimePoint noticed_pause_{};  // the beginning of the last one that the history has
  TimePoint noticed_stall_{};  // the same for a write that had not ended

  bool is_breakable_ = false;
  std::uint64_t spoken_ = 0;  // calls of speak()
  TimePoint speaks_at_ = kNever;
  Condition fell_silent_;
  Stalls stalls_;
};

}  // namespace coracle::raft::service_detail
