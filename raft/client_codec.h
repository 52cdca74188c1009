// Commands and results as structs: the bytes that a log keeps are one MessagePack value
// (net/codec.h).
//
//   struct Take {
//     std::string lease;
//     std::string owner;
//     static auto fields(auto& self) { return std::tie(self.lease, self.owner); }
//   };
//
//   const raft::SharedBytes command = raft::pack(take);                     // to propose it
//   const std::optional<Take> take = raft::unpack<Take>(command);           // to apply it
#pragma once

#include <cstddef>
#include <limits>
#include <optional>
#include <span>
#include <vector>

#include <coracle/net/codec.h>
#include <coracle/raft/shared_bytes.h>
#include <coracle/raft/state_machine.h>

namespace coracle::raft {

// Returns    the value as bytes; the same value always gives the same bytes.
template <net::Packable T>
[[nodiscard]] SharedBytes pack(const T& value) {
  std::vector<std::byte> bytes;
  net::Packer out(bytes);
  net::pack_value(out, value);
  return SharedBytes(bytes);
}

// For bytes from a client, before they are proposed: one of them can become an element of any size.
// Not for apply(), because sizes in memory differ between builds, and all servers must agree.
//   Returns    the value that pack() was given; nullopt for any other bytes, and if the elements of
//              its lists and maps would take more than `memory_max` bytes.
template <class T>
[[nodiscard]] std::optional<T> unpack_within(std::span<const std::byte> bytes,
                                             std::size_t memory_max) {
  net::Unpacker in(bytes);
  in.limit_allocations(memory_max);
  std::optional<T> value(std::in_place);
  if (!net::unpack_value(in, *value) || !in.at_end()) return std::nullopt;
  return value;
}

// Returns    the value that pack() was given; nullopt for any other bytes. Fields that a later
//            version has added to it are skipped, so an earlier client can read newer results.
template <class T>
[[nodiscard]] std::optional<T> unpack(std::span<const std::byte> bytes) {
  return unpack_within<T>(bytes, std::numeric_limits<std::size_t>::max());
}

// The same for a command, with all of its fields: a server that ignored a new one would do
// something else than the others.
//   Returns    nullopt also for fields that this binary does not know. A state machine must handle
//              that case: it gets the same bytes again at each restart.
template <class T>
[[nodiscard]] std::optional<T> unpack(const Command& command) {
  net::Unpacker in(command.data);
  in.refuse_unknown_fields();
  std::optional<T> value(std::in_place);
  if (!net::unpack_value(in, *value) || !in.at_end()) return std::nullopt;
  return value;
}

}  // namespace coracle::raft
