// Judges a simulated run, with the service's own state machine as the model. The log gives the
// order of all commands, so nothing has to be searched.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <coracle/raft/service/sim/replica.h>

namespace coracle::service_detail {

// A command or query of a client. Positions count the commands of Run::log.
struct Operation {
  const Method* method = nullptr;
  raft::SharedBytes request{};
  std::size_t seen_before = 0;  // the highest position that any client had seen when it began
  std::vector<std::size_t>
      positions{};                     // of the state that it has read, or of each that it has made
  std::optional<std::string> reply{};  // as text; nothing without an answer
  bool has_failed = false;             // the client was told that it never takes effect
};

struct Run {
  std::vector<Logged> log;
  std::vector<Operation> operations;
  std::map<std::size_t, Done> dissent;  // by the place in `log`: what another server has done
};

// Appends the commands of the timers that are still set, as if the cluster stayed idle.
//   Throws     Mistake.
[[nodiscard]] Task<> fire_remaining_timers(const Definition& service, std::vector<Logged>& log);

//   Throws     Mistake, for the first command that shows one.
//   Borrows    both until it returns.
[[nodiscard]] Task<> judge(const Definition& service, const Run& run);

}  // namespace coracle::service_detail
