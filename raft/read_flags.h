// The flags of `call` for local reads and positions, for commands of your own.
#pragma once

#include <optional>
#include <string>

#include <coracle/raft/local_read.h>
#include <coracle/runtime/flags.h>

namespace coracle::raft {

class ReadFlags {
 public:
  // Add --local, --max-age, --min-position and --show-position; or only the last one.
  //   Borrows    this object until `command` has been parsed.
  void add_to(Flags& command);
  void add_to_write(Flags& command);

  // Returns    nothing for a linearizable read.
  //   Throws     FlagError for a malformed position.
  [[nodiscard]] std::optional<ReadBounds> bounds() const;

  [[nodiscard]] bool shows_position() const { return shows_position_; }
  // Returns    the line that --show-position prints; without that flag, an empty text.
  [[nodiscard]] std::string position_line(const Freshness& seen) const;

 private:
  bool local_ = false;
  std::optional<Duration> max_age_;
  std::optional<std::string> min_position_;
  bool shows_position_ = false;
};

}  // namespace coracle::raft

// ---- Mechanism ----

namespace coracle::raft::service_detail {

// Returns    "120ms", rounded up, or "unknown".
[[nodiscard]] std::string print_age(std::optional<Duration> age);

}  // namespace coracle::raft::service_detail
