// What the command `watch` of a service shares with that of the key-value store.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include <coracle/raft/servers_flags.h>

namespace coracle::raft::service_detail {

struct WatchFlags : ServersFlags {
  std::string prefix;
  std::string from;
  bool progress = false;
  std::optional<std::uint64_t> count;

  //   Borrows    this object until `command` has been parsed.
  void add_all_to(Flags& command);
};

// How a command shows what it watches.
struct WatchOutput {
  std::function<void(const WatchEvent& event)> print_event;
  std::function<void(const WatchPosition& position)> print_position;
  std::function<Task<>()> print_state{};  // before the first position, if there is no --from
  std::string_view after_expiry;          // what the user can do
};

//   Returns    the exit code.
//   Throws     FlagError; TimedOut.
//   Borrows    all three until it returns.
[[nodiscard]] Task<int> print_events(Client& client, const WatchFlags& flags,
                                     const WatchOutput& output);

}  // namespace coracle::raft::service_detail
