#include <coracle/raft/command.h>

#include <utility>

namespace coracle::raft {

void Command::set_timer(std::string_view key, TimeSpan after, SharedBytes command) const {
  if (effects == nullptr) return;
  const Duration span = after;
  effects->timers.push_back(
      {.key = std::string(key), .after = span, .command = std::move(command)});
}

void Command::cancel_timer(std::string_view key) const {
  if (effects != nullptr) effects->timers.push_back({.key = std::string(key)});
}

void Command::publish(std::string_view key, SharedBytes event) const {
  if (effects == nullptr) return;
  effects->events.push_back({.key = std::string(key), .data = std::move(event)});
}

}  // namespace coracle::raft
