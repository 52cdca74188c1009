// The flags and the loop of `watch`, for a command of your own that prints events in another form.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include <coracle/raft/servers_flags.h>

namespace coracle::raft {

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

// Prints events until --count is reached, or standard output fails.
//   Returns    the exit code: 3 if the next events are gone.
//   Throws     FlagError; TimedOut.
//   Borrows    all three until it returns.
[[nodiscard]] Task<int> print_events(Client& client, const WatchFlags& flags,
                                     const WatchOutput& output);

}  // namespace coracle::raft
