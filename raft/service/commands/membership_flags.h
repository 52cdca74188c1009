// The flags of the commands that change the members of a cluster, and what these have in common.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <coracle/raft/client.h>
#include <coracle/raft/servers_flags.h>
#include <coracle/raft/service/ask/server_status.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/time.h>

namespace coracle::raft::service_detail {

// Long enough for a new server that needs a large state.
inline constexpr Duration kCatchUpTimeout = std::chrono::minutes(10);

struct MemberFlags : ServersFlags {
  std::uint64_t id = 0;
  std::string address;
  ServerStatuses answers;  // of the listed servers that have answered soon
  ClusterId cluster = 0;   // of the servers, if that is known

  // It tells the user what it waits for, and uses no server of another cluster.
  [[nodiscard]] Client client() const;
  // Returns    these flags with `answers` and `cluster`. Without the cluster, a client uses
  //            whichever answers first.
  //   Throws     Error if the servers belong to different clusters.
  [[nodiscard]] Task<MemberFlags> with_cluster() const;
};

// Returns    `member=1 address=db1:7101 role=voter`.
[[nodiscard]] std::string describe_member(const MemberInfo& member);
// Prints the members, one a line.
[[nodiscard]] Task<> show_members(const MemberFlags& flags);
[[nodiscard]] Task<> show_members(Client& client);

// Warns of recorded addresses that a server at `address`, on another machine, cannot use.
void warn_of_loopback_members(const MemberFlags& flags, const std::string& address,
                              const std::vector<MemberInfo>& members);

// Returns whether the server has no data and belongs to no cluster.
[[nodiscard]] inline bool is_new(const ServerStatus& status) {
  return status.term == 0 && status.last_index == 0;
}

// Returns the status of the server at an address, which must have the id of the flags. So a mistake
// is found before anything changes. If this machine does not find the server, the listed servers
// try.
//   Throws     Error when another server answers there, also one of another cluster, or none.
[[nodiscard]] Task<ServerStatus> meet_server(const MemberFlags& flags, const std::string& address);

}  // namespace coracle::raft::service_detail
