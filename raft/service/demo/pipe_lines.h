// Reads lines from a pipe: a child's log, or the user's commands.
#pragma once

#include <array>
#include <cstddef>
#include <optional>
#include <string>
#include <utility>

#include <coracle/runtime/pipe_reader.h>
#include <coracle/runtime/task.h>

namespace coracle::raft::service_detail {

class PipeLines {
 public:
  // A longer line is returned in pieces.
  static constexpr std::size_t kLineBytesMax = 16 * 1024;

  explicit PipeLines(PipeReader reader) : reader_(std::move(reader)) {}

  // Returns    the next line without its `\n`, which the last line need not have; nullopt at the
  //            end.
  //   Throws     Error when the pipe fails.
  //   Canceled   loses nothing.
  [[nodiscard]] Task<std::optional<std::string>> read_line();

 private:
  PipeReader reader_;
  std::string ahead_;
  bool ended_ = false;
  std::array<std::byte, 4096> buffer_{};
};

}  // namespace coracle::raft::service_detail
