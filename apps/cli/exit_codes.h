// The exit codes by which the commands of the store tell their "no" from a failure.
#pragma once

#include <sysexits.h>

#include <utility>

#include <coracle/raft/servers_flags.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/task.h>

namespace coracle::app {

inline constexpr int kAnswerIsNo = 1;
inline constexpr int kNoAnswer = EX_UNAVAILABLE;

// Runs a command whose exit code 1 means "no", and which so needs another one for each Error.
inline Task<int> no_answer_if_it_fails(Task<int> command) try {
  co_return co_await std::move(command);
} catch (const Error& error) {
  raft::report_failure(error);
  co_return kNoAnswer;
}

}  // namespace coracle::app
