// Commands, entries and states as text for people.
#pragma once

#include <optional>
#include <span>
#include <string>

#include <coracle/raft/log/entry.h>
#include <coracle/raft/service/typed/definition.h>

namespace coracle::raft::service_detail {

// Returns    the command of a client in an entry; nothing for other entries.
[[nodiscard]] std::optional<std::span<const std::byte>> command_in(const Entry& entry);
// Shortens a command to its packed request.
//   Returns    its method; nullptr if that cannot be told.
[[nodiscard]] const Method* take_request(const Definition& service,
                                         std::span<const std::byte>& command);

[[nodiscard]] std::string text_of_bytes(std::span<const std::byte> bytes);
// Returns    the value as JSON, as this program reads it: with the defaults of fields that it
// lacks.
[[nodiscard]] std::string text_of(std::span<const std::byte> packed, const Type& type);
// Return     `submit {"id":"a"}`, or what Service::describe_commands() says.
[[nodiscard]] std::string text_of(const Method& method, std::span<const std::byte> request);
[[nodiscard]] std::string text_of_command(const Definition& service,
                                          std::span<const std::byte> command);

// To decode more for a text would hold up a server.
inline constexpr std::size_t kDecodedBytesMax = std::size_t{256} << 10;
inline constexpr std::string_view kTooLargeToShow = "(too large)";

// Returns    the beginning of the state, or kTooLargeToShow; an empty text if the service does not
// say how.
//   Requires   that nothing changes the state machine meanwhile.
[[nodiscard]] std::string summary_of(const Definition& service, const StateMachine& machine);

// Returns    one short line of printable text.
[[nodiscard]] std::string for_page(std::string_view text);

}  // namespace coracle::raft::service_detail
