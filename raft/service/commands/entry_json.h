// Log entries, and what they have done, as lines of JSON: for `log` and `replay`.
#pragma once

#include <span>
#include <string>

#include <coracle/raft/command.h>
#include <coracle/raft/log/messages.h>
#include <coracle/raft/service/typed/definition.h>

namespace coracle::raft::service_detail {

// Returns    a packed value as JSON; as a string, if it cannot be read.
[[nodiscard]] std::string json_of(std::span<const std::byte> packed, const Shape& shape);
[[nodiscard]] std::string json_of(const Refused& refused);

class EntryJson {
 public:
  // Begins with the entry's position, time, kind and command.
  EntryJson(const Definition& service, LogIndex index, const Entry& entry);

  // Adds the timer that the entry has fired.
  void add_timer(std::string_view key, std::span<const std::byte> command);
  void add_outcome(const SharedBytes& result, const CommandEffects& effects);
  void add(std::string_view name, std::string_view json);

  // Prints the line.
  void print() const;

 private:
  void add_command(std::span<const std::byte> command);

  const Definition& service_;
  const Method* method_ = nullptr;  // if it is known
  std::string fields_;
};

}  // namespace coracle::raft::service_detail
