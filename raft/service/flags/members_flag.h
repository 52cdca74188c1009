// The servers of a cluster, as written on a command line: `1=127.0.0.1:7101,2=db2.example:7101`.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include <coracle/net/host_port.h>

namespace coracle::raft::service_detail {

using Members = std::map<std::uint64_t, net::HostPort>;

// Parses a comma-separated list of `id=HOST:PORT`. Ids are whole numbers, starting at 1.
//   Returns    the members; nullopt if the list is malformed, or contains an id twice.
[[nodiscard]] std::optional<Members> parse_members(std::string_view text);

// Parses `text`, the value of --members, for the server with this --id; 0 if there is none.
//   Throws     FlagError (flags.h) if it is malformed, or does not contain the id.
[[nodiscard]] Members members_with(std::uint64_t id, const std::string& text);

// Returns    the members in the form that parse_members() reads.
[[nodiscard]] std::string print_members(const Members& members);

// Parses `text`, the value of `flag`, as HOST:PORT.
//   Throws     FlagError (flags.h) if it does not have this form.
[[nodiscard]] net::HostPort host_port_of(const std::string& flag, const std::string& text);

// Returns    whether the host is `localhost` or a loopback address.
[[nodiscard]] bool names_loopback(const net::HostPort& place);
// Returns    whether the host is 0.0.0.0 or [::].
[[nodiscard]] bool names_wildcard(const net::HostPort& place);

}  // namespace coracle::raft::service_detail
