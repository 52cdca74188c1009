// How deeply a command is nested, for the parts of raft that know nothing of MessagePack.
#pragma once

#include <cstddef>
#include <span>

namespace coracle::raft {

// Returns    whether `command` is exactly one MessagePack value, with more than `levels` arrays and
//            maps in each other.
[[nodiscard]] bool is_nested_deeper(std::span<const std::byte> command, std::size_t levels);

}  // namespace coracle::raft
