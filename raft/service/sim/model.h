// Judges a simulated run, with the service's own state machine as the model. The log gives the
// order of all commands, so nothing has to be searched.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <coracle/raft/service/sim/replica.h>

namespace coracle::raft::service_detail {

// A command or query of a client. Positions count the commands of Run::log.
struct Operation {
  const Method* method = nullptr;
  SharedBytes request{};
  std::string key{};  // its idempotency key, without the owner
  Caller caller{};
  std::string token{};          // if it goes by HTTP
  std::size_t seen_before = 0;  // the highest position of any server when it began,
  std::size_t seen_after = 0;   // and when it ended
  // Of the state that it has read, if the server has said so; or of each state that it has made.
  std::vector<std::size_t> positions{};
  std::optional<std::string> reply{};  // as text; nothing without an answer
  bool has_failed = false;             // the client was told that it never takes effect
};

struct Run {
  std::vector<Logged> log;
  std::vector<Operation> operations;
  std::map<std::size_t, Done> dissent;  // by the place in `log`: what another server has done
};

// Returns    the reply, as text, that the command at this position has for a client of `method`.
[[nodiscard]] std::string reply_at(const Definition& service, const Run& run, std::size_t position,
                                   const Method& method);

// Appends the command that no server has finished, and those of the timers that are still set, as
// if the cluster stayed idle. A command stays in `unfinished` if it fails.
//   Throws     Mistake.
[[nodiscard]] Task<> play_on(const Definition& service, std::vector<Logged>& log,
                             std::optional<Logged>& unfinished);

// Judges the commands of a run as they come, so that the run can end at its first mistake. What
// servers and clients have seen is known only later, and is judged at the end.
//   Requires   no current loop.
class Judge {
 public:
  // The command at which the model has found a mistake, and the states around it.
  struct Culprit {
    std::size_t position = 0;
    std::optional<SavedState> before{};
    std::optional<SavedState> after{};
  };

  //   Borrows    both for its lifetime. Between calls, `run` may grow.
  Judge(const Definition& service, const Run& run);

  // Judges the new commands.
  //   Returns    a mistake, which verdict() may trace back to an earlier one; else an empty text.
  [[nodiscard]] const std::string& follow();
  // The run has ended.
  //   Returns    the first mistake; an empty text if there is none.
  [[nodiscard]] const std::string& verdict();
  [[nodiscard]] const std::optional<Culprit>& culprit() const { return culprit_; }

 private:
  class Model;

  void let_model_run();

  const Definition& service_;
  const Run& run_;
  std::size_t followed_ = 0;
  bool model_waits_ = false;
  bool run_has_ended_ = false;
  std::string early_mistake_;
  std::optional<std::string> verdict_;
  std::optional<Culprit> culprit_;
  CheckingHost host_;
};

}  // namespace coracle::raft::service_detail
