// Names for the methods that a library adds to an application's RPC server, next to those of the
// application. They begin with `coracle.`, and applications cannot register such names. So an
// application may use every other name, whatever methods later releases add.
#pragma once

#include <string>
#include <string_view>

namespace coracle::net {

inline constexpr std::string_view kReservedPrefix = "coracle.";

// Returns    the name by which clients call the reserved method `name`: `coracle.NAME`.
[[nodiscard]] inline std::string reserved_name(std::string_view name) {
  return std::string(kReservedPrefix).append(name);
}

// How to register a reserved method: see RpcServer::handle_reserved().
struct ReservedMethod {
  std::string_view name;  // without the prefix
  // Whether statistics and metrics name it without the prefix, unless the application has a method
  // with that name.
  bool has_short_label = false;
};

}  // namespace coracle::net
