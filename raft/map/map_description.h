// The commands and the state of the key-value store as short texts, for `log`, `replay` and the web
// UI.
#pragma once

#include <cstddef>
#include <span>
#include <string>

#include <coracle/raft/replicated_map.h>

namespace coracle::raft {

// Return     `x=1`; for bytes that are no command, those bytes in quotes.
[[nodiscard]] std::string text_of(const MapCommand& command);
[[nodiscard]] std::string text_of_map_command(std::span<const std::byte> command);
// Returns    the first pairs, as `x=1 y=2`.
[[nodiscard]] std::string text_of(const ReplicatedMap& map);

}  // namespace coracle::raft
