// Names for the methods that a library adds to an application's RPC server, next to those of the
// application. They begin with `coracle.`, and applications cannot register such names. So an
// application may use every other name, whatever methods later releases add.
#pragma once

#include <cstddef>
#include <functional>
#include <span>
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
  // Whether callers may leave out the prefix. Only for methods of release 0.1, which had none: a
  // new method must not answer to a name that an application could use.
  bool has_bare_name = false;
  // If the application has a method with the bare name, too: returns whether a call with these
  // parameters is for the reserved one. Empty: no call is.
  std::function<bool(std::span<const std::byte> params)> claims{};
};

}  // namespace coracle::net
