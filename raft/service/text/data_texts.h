// Commands, entries and states as text for people.
#pragma once

#include <functional>
#include <map>
#include <span>
#include <string>
#include <vector>

#include <coracle/raft/log/messages.h>
#include <coracle/raft/replicated_map.h>
#include <coracle/raft/service/page/records.h>
#include <coracle/raft/service/typed/definition.h>

namespace coracle::service_detail {

// Returns    the command of a client in an entry; nothing for other entries.
[[nodiscard]] std::optional<std::span<const std::byte>> command_in(const raft::Entry& entry);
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

// Return     `x=1`, and `x=1 y=2`.
[[nodiscard]] std::string text_of(const raft::MapCommand& command);
[[nodiscard]] std::string text_of(const raft::ReplicatedMap& map);
[[nodiscard]] std::string text_of_map_command(std::span<const std::byte> command);

inline constexpr std::string_view kTooLargeToShow = "(too large)";

// Returns    the beginning of the state, or kTooLargeToShow; an empty text if the service does not
// say how.
//   Requires   that nothing changes the state machine meanwhile.
[[nodiscard]] std::string summary_of(const Definition& service, const raft::StateMachine& machine);

// Returns    one short line of printable text.
[[nodiscard]] std::string for_page(std::string_view text);

// What the latest entries of some logs say. Their index and term identify them on every server.
class EntryTexts {
 public:
  using DescribeCommand = std::function<std::string(std::span<const std::byte> command)>;

  explicit EntryTexts(DescribeCommand describe) : describe_(std::move(describe)) {}

  void add(raft::LogIndex index, const raft::Entry& entry);
  // Returns    ServerPicture::commands for this log.
  [[nodiscard]] std::vector<std::string> of(const raft::Log& log);
  // Remembers the commands of a picture, and fills in those that it lacks.
  void complete(ServerPicture& picture);

 private:
  void keep(raft::LogPosition position, std::string text, std::int64_t log_time);

  DescribeCommand describe_;
  // The time tells a restored cluster's entries from those that it has lost.
  std::map<raft::LogPosition, std::pair<std::string, std::int64_t>> texts_;
};

}  // namespace coracle::service_detail
