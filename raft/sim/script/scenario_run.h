// A scenario while it runs: the cluster, its events and messages so far, and the last `mark`.
// Mechanism of Scenario.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include <coracle/raft/client.h>
#include <coracle/raft/sim/clones.h>
#include <coracle/raft/sim/cluster.h>
#include <coracle/raft/sim/script/script.h>
#include <coracle/raft/sim/strangers.h>
#include <coracle/raft/sim/watcher.h>
#include <coracle/raft/sim/workload.h>

namespace coracle::raft::sim {

// A message at one of its ends.
struct MessageRecord {
  enum class Where { sent, received, lost };

  TimePoint when{};
  Where where = Where::sent;
  Message message;
};

// The answer that a client got; nothing while it waits.
using GivenAnswer = std::optional<ClientAnswer>;

class ScenarioRun final : private ClusterObserver {
 public:
  // Passes all events and messages on to `audience`, if there is one. With a workload, servers
  // offer its service, and scripts can run its clients. Borrows both.
  explicit ScenarioRun(ClusterObserver* audience = nullptr, Workload* workload = nullptr)
      : audience_(audience), workload_(workload) {}
  ScenarioRun(const ScenarioRun&) = delete;
  ScenarioRun& operator=(const ScenarioRun&) = delete;
  ~ScenarioRun() { end(); }

  // Makes the cluster. The function passed to when_begun() is called with it before anything
  // happens.
  void begin(ClusterSetup setup);
  // Before begin(): if the workload is a HostedService, the servers run it instead of the store.
  void use_service() { uses_service_ = true; }
  void when_begun(std::function<void(RaftCluster& cluster)> begun) {
    when_begun_ = std::move(begun);
  }
  void end();

  [[nodiscard]] bool begun() const { return cluster_ != nullptr; }
  //   Requires   begin() before.
  [[nodiscard]] RaftCluster& cluster() const { return *cluster_; }

  // Returns    the answers that clients got, by the names of their requests.
  [[nodiscard]] std::map<std::string, GivenAnswer>& answers() { return answers_; }
  [[nodiscard]] const std::map<std::string, GivenAnswer>& answers() const { return answers_; }

  // ---- Clients of the workload, in their own process ----
  // Run clients that write and read; stop them; and have them write once more and then read
  // everything through these servers.
  void run_clients(const Clients& clients);
  void stop_clients();
  void finish_clients(const std::vector<ServerId>& through);
  // Cuts or mends the links between the clients and these servers.
  void cut_clients(const std::vector<ServerId>& servers, bool cut);
  // Returns    what the clients are still doing, or why they failed; an empty text once they are
  // done.
  [[nodiscard]] std::string clients_state() const;
  // Returns    why no order of their operations explains what they saw; an empty text if one does.
  [[nodiscard]] std::string verdict() const;

  // An operator does something with the client that we ship, in a process of its own, and however
  // long it takes. Several operators may be at work.
  void operate(std::function<Task<>(Client& client)> operation);
  // Returns    whether an operator is still at work, or why one failed; an empty text once all are
  //            done.
  [[nodiscard]] std::string operator_state() const;
  [[nodiscard]] bool operators_are_idle() const;

  [[nodiscard]] Watcher& watcher() { return watcher_; }
  [[nodiscard]] const Watcher& watcher() const { return watcher_; }

  // Starts or stops two servers of another cluster that lists the address of one of ours.
  void set_strangers(bool on);
  // See Clones.
  void clone(const std::vector<ServerId>& servers, CloneSetup setup) {
    clones_.start(*cluster_, servers, setup);
  }
  void restart_clones() { clones_.restart(); }
  [[nodiscard]] std::string clones_state() const { return clones_.state(); }

  // A service may never stop writing, so it only has to catch up with the time when a line began.
  //   Returns    `index` for the store; else no more than the last entry of any log at that time.
  [[nodiscard]] LogIndex goal_for(LogIndex index) const;
  void begin_line();

  // Conditions on events and messages consider only what happens after this.
  void mark();
  [[nodiscard]] TimePoint marked_at() const { return marked_at_; }
  [[nodiscard]] std::span<const EventRecord> events() const;
  [[nodiscard]] std::span<const MessageRecord> messages() const;
  // Whether to keep messages from now on: there are many, and few scripts have conditions on them.
  void keep_messages(bool kept) { keeps_messages_ = kept; }

 private:
  void event(const EventRecord& happened) override;
  void sends(const Message& message) override { hear(MessageRecord::Where::sent, message); }
  void receives(const Message& message) override { hear(MessageRecord::Where::received, message); }
  void loses(const Message& message) override { hear(MessageRecord::Where::lost, message); }
  void asked(ServerId server, const ClientRequest& request) override;
  void answered(ServerId server, const ClientRequest& request, const ClientAnswer& answer) override;
  void commits(ServerId server, LogIndex first, LogIndex last) override;
  void changed(ServerId server) override {
    if (audience_ != nullptr) audience_->changed(server);
  }
  void hear(MessageRecord::Where where, const Message& message);

  [[nodiscard]] coracle::sim::Host& clients_host();

  ClusterObserver* audience_;
  Workload* workload_;
  std::function<void(RaftCluster& cluster)> when_begun_;
  std::map<std::string, GivenAnswer> answers_;  // outlives the cluster, which fills it in
  std::unique_ptr<RaftCluster> cluster_;
  coracle::sim::Host* clients_ = nullptr;  // the host that they run on
  std::vector<coracle::sim::Host*> operators_;
  std::optional<Strangers> strangers_;
  Clones clones_;
  Watcher watcher_;
  LogIndex last_before_line_ = 0;
  bool uses_service_ = false;
  bool keeps_messages_ = true;
  std::vector<MessageRecord> messages_;
  TimePoint marked_at_{};
  std::size_t marked_events_ = 0;  // how many came before the mark
  std::size_t marked_messages_ = 0;
};

// An expectation that was not met.
class Unmet : public std::runtime_error {
 public:
  Unmet(const std::string& expected, const std::string& found)
      : std::runtime_error("expected " + expected + "\n  found: " + found) {}
};

// A statement cannot be carried out now.
class Impossible : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

// Fails the line if a statement is not possible now; a line that begins with `try` does nothing
// then.
inline void demand(bool possible, const std::string& why_not) {
  if (!possible) throw Impossible(why_not);
}

// The effect of a line.
using Action = std::function<void(ScenarioRun& run)>;

}  // namespace coracle::raft::sim
