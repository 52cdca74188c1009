// Describes what happens in a simulated cluster, one sentence at a time, with a subject to filter
// by.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include <coracle/raft/explain.h>
#include <coracle/raft/sim/script/scenario_run.h>

namespace coracle::raft::sim {

// Returns    what sentences call a server with this name: "B", or "server 2" if it is only a
// number.
[[nodiscard]] std::string name_in_sentence(std::string_view name);

struct Note {
  TimePoint when{};  // by the clock of the world
  // election, log, members or other, as in explain.h; or client: what clients ask for, and what
  // becomes of it; or fault: what the script breaks.
  std::string_view about;
  ServerId server = kNobody;  // who does it
  std::string text;
};

class NoteTaker : public ClusterObserver {
 public:
  // Passes each note to `take`. Call follow() once the ScenarioRun that it describes exists.
  explicit NoteTaker(std::function<void(const Note&)> take) : take_(std::move(take)) {}

  void follow(const ScenarioRun& run) { run_ = &run; }

  // Returns    what sentences call a server.
  [[nodiscard]] std::string name(ServerId id) const;

  void event(const EventRecord& happened) override;
  void sends(const Message& message) override;
  void receives(const Message& /*message*/) override {}
  void loses(const Message& message) override;
  void asked(ServerId server, const ClientRequest& request) override;
  void answered(ServerId server, const ClientRequest& request, const ClientAnswer& answer) override;
  void commits(ServerId server, LogIndex first, LogIndex last) override;

 protected:
  ~NoteTaker() = default;

 private:
  void say(std::string_view about, ServerId server, std::string text);

  // The last entry that a follower has acknowledged.
  struct Acknowledged {
    Term term = 0;
    LogIndex index = 0;
  };

  std::function<void(const Note&)> take_;
  const ScenarioRun* run_ = nullptr;
  std::map<ServerId, Acknowledged> told_;
  std::map<ServerId, Explainer> explainers_;
};

}  // namespace coracle::raft::sim
