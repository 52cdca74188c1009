// Decides how long a client waits for a server. It has no failure detector of its own: when an
// answer is late, it asks another server to say when the leader changes, and pings the first one.
// So it leaves a hung leader as soon as there is a new one, but sends nothing twice to a cluster
// that is only slow. (R5)
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include <coracle/raft/client.h>
#include <coracle/raft/client/known_servers.h>
#include <coracle/runtime/condition.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/mutex.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/task_group.h>
#include <coracle/runtime/time.h>

namespace coracle::raft {

// Asks a server who leads. With `after`, it first waits for the leader of a later term.
[[nodiscard]] Task<LeaderInfo> ask_who_leads(net::RpcClient& server, std::optional<Term> after);

// One attempt to have a server carry out an operation.
struct Attempt {
  KnownServer& server;
  const client_detail::Call& call;
  TimePoint began;     // plus the time for which the server may hold back its answer
  TimePoint deadline;  // of the operation
  int doublings = 0;   // of all timeouts, because earlier attempts may have been too impatient
  bool is_sent = false;
  const net::RpcClient* connection = nullptr;  // on which it is sent
  coracle::Event answered{};
};

// Why an attempt is given up.
struct GivingUp {
  enum class Why : std::uint8_t {
    silent,     // the server says nothing, or the operation's time is up
    replaced,   // the same, and another server names another leader
    no_result,  // the server answers pings, but nothing else
  };
  Why why = Why::silent;
  KnownServer* informant = nullptr;  // another server that has answered, if one has
  std::string leader{};              // the address of the leader that it names
};

// Shared by all operations of a client, so that they share their questions, too.
class AttemptWatch {
 public:
  //   Borrows    both for its lifetime.
  AttemptWatch(KnownServers& servers, const ClientOptions& options)
      : servers_(servers), options_(options) {}

  // Returns    why the attempt should be given up, when that is so; nothing if it was answered in
  //            time. That spares the usual operation the cost of a cancellation.
  //   Canceled   throws.
  //   Borrows    `attempt` until it returns.
  [[nodiscard]] Task<std::optional<GivingUp>> watch(Attempt& attempt);

  // Returns    until when the attempt may try to connect. That fails before watch() gives up, so
  //            its error can say which step hangs.
  [[nodiscard]] TimePoint dial_until(const Attempt& attempt) const;

  // An attempt has succeeded after this time.
  void succeeded_in(Duration took) { usual_ += (took - usual_) / 4; }

 private:
  // Returns    when a span of time ends that begins at `since`, or with the attempt.
  [[nodiscard]] static TimePoint after(const Attempt& attempt, TimePoint since, Duration span);
  // Returns    whether the informant says that this server leads.
  [[nodiscard]] bool is_named(const KnownServer& server) const;
  // Returns    the time at which to give up, unless something happens before; and why.
  [[nodiscard]] TimePoint judge(const Attempt& attempt, bool has_led, GivingUp& verdict) const;
  [[nodiscard]] Task<> keep_pinging(KnownServer& server);
  [[nodiscard]] Task<> keep_informed(const KnownServer& except);
  [[nodiscard]] Task<> ask_first(KnownServer& server, TaskGroup& others, Condition& failed);
  [[nodiscard]] Task<> follow_informant();

  KnownServers& servers_;
  const ClientOptions& options_;
  Duration usual_{};  // how long operations take
  Mutex asking_;      // held by the operation that asks for all
  KnownServer* informant_ = nullptr;
  std::optional<LeaderInfo> news_;  // as long as the informant would report a change
  TimePoint leader_changed_at_{};
  Condition changed_;
};

}  // namespace coracle::raft
