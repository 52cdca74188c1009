// The flags for local reads and positions, which `call` shares with the commands of the store.
#pragma once

#include <optional>
#include <string>

#include <coracle/raft/client.h>
#include <coracle/raft/local_read.h>
#include <coracle/raft/service/definition.h>
#include <coracle/runtime/flags.h>

namespace coracle::service_detail {

class ReadFlags {
 public:
  // Add all of them, or only --show-position.
  //   Borrow     this object until `command` has been parsed.
  void add_to(Flags& command);
  void add_to_write(Flags& command);

  [[nodiscard]] bool has_any() const { return is_local() || shows_position_; }

  struct Reply {
    raft::SharedBytes packed{};
    std::string position_line{};  // empty without --show-position
  };
  // Calls a command or query as the flags say.
  //   Throws     FlagError; what ServiceClient::call() and call_local() throw.
  //   Borrows    this object, `client` and `method` until it returns.
  [[nodiscard]] Task<Reply> call(raft::Client& client, const Method& method,
                                 raft::SharedBytes request) const;

 private:
  [[nodiscard]] bool is_local() const { return local_ || max_age_ || min_position_; }

  bool local_ = false;
  std::optional<Duration> max_age_;
  std::optional<std::string> min_position_;
  bool shows_position_ = false;
};

// Returns    "120ms", rounded up, or "unknown".
[[nodiscard]] std::string print_age(std::optional<Duration> age);

}  // namespace coracle::service_detail
