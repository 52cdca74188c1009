// What a server says about the binary that it runs. (U1, U6)
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include <coracle/raft/release.h>

namespace coracle::raft {

struct Binary {
  Release knows = kUnnamedRelease;    // the newest version
  Release accepts = kUnnamedRelease;  // the newest version that the cluster may be upgraded to
  std::string state_machine{};        // its name; empty if it has none
  StateMachineKind state_machine_kind{};
  std::uint64_t layout = 0;  // DataLayout::hash

  // Returns    what a Hello or a HelloReply says. `knows` and `accepts` are optional in only one.
  template <class Introduction>
  [[nodiscard]] static Binary of(const Introduction& message) {
    return {.knows = std::optional(message.knows).value_or(kUnnamedRelease),
            .accepts = std::optional(message.accepts).value_or(kUnnamedRelease),
            .state_machine = message.state_machine.value_or(""),
            .state_machine_kind = message.state_machine_kind.value_or(StateMachineKind::unknown),
            .layout = message.layout.value_or(0)};
  }

  friend bool operator==(const Binary&, const Binary&) = default;
};

}  // namespace coracle::raft
