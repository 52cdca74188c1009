// Plays a script in a process of its own, `coracle scenario -`, because a violated invariant
// aborts. What the process had said until then is not lost.
#pragma once

#include <string>
#include <vector>

#include <coracle/raft/service/recorder/recording.h>
#include <coracle/runtime/core/child.h>
#include <coracle/runtime/task.h>

namespace coracle::raft::service_detail {

struct PlayedScript {
  ExitStatus status{};
  std::string output{};  // without records
  std::string errors{};
};

// Plays `script` with these further arguments for `coracle scenario`.
//   Returns    how it went. If there is a `recording`, it is complete, even if the process died.
//   Throws     Error if the process cannot be started.
//   Canceled   kills the process, and throws. If something else ends the process with SIGINT or
//              SIGTERM, this process gets the same signal, which cancels it.
//   Borrows    `recording` until it returns.
[[nodiscard]] Task<PlayedScript> play_script(std::string script, std::vector<std::string> arguments,
                                             Recording* recording);

// Returns    why the script failed, in one line, with what is known about it in further lines; an
//            empty text if it passed.
[[nodiscard]] std::string failure_of(const PlayedScript& played);

}  // namespace coracle::raft::service_detail
