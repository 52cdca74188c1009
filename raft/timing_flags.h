// The flags for the timing of elections, shared by several commands.
#pragma once

#include <string>
#include <vector>

#include <coracle/raft/options.h>
#include <coracle/runtime/duration_text.h>
#include <coracle/runtime/flags.h>

namespace coracle::raft {

class TimingFlags {
 public:
  // Adds --election-timeout, --heartbeat, --quick-failover, --random-timeouts and --plain.
  //   Borrows    this object until `command` has been parsed.
  void add_to(Flags& command);

  // Replaces the times; --random-timeouts and --plain stay as they are.
  //   Requires   valid times (raft::validate()).
  void change(const raft::Timing& timing);

  // Returns    the options that the flags describe.
  //   Throws     FlagError when the combination of times is invalid.
  [[nodiscard]] raft::Options options() const;

  // Returns    arguments that give another process the same options.
  [[nodiscard]] std::vector<std::string> arguments() const;

 private:
  DurationRange election_timeout_{raft::Timing{}.timeout_min, raft::Timing{}.timeout_max};
  Duration heartbeat_ = raft::Timing{}.heartbeat;
  bool plain_ = false;
  bool quick_ = false;
  bool random_ = false;
};

}  // namespace coracle::raft
