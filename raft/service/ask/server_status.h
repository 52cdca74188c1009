// Asks a server for its status, and prints that.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <coracle/net/encryption.h>
#include <coracle/net/host_port.h>
#include <coracle/net/rpc_client.h>
#include <coracle/raft/client.h>
#include <coracle/raft/client/operator_methods.h>
#include <coracle/raft/server_status.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/task.h>

namespace coracle::raft::service_detail {

using client_detail::kStatusTimeout;

// Returns    all fields under their own names, as JSON; null for a leader or a vote if there is
//            none.
[[nodiscard]] std::string to_json(const ServerStatus& status);

// Returns    the tree of this server's tasks, as dump_tasks() prints it.
[[nodiscard]] std::string tasks_as_text();
// Returns    such a text for readers without a certificate: the task of a connection is named by
//            the address of its client.
[[nodiscard]] std::string without_addresses(std::string_view tasks);

// Returns    `role=leader term=3 leader=2`, or `leader=none` if the server knows of no leader.
[[nodiscard]] std::string describe(const ServerStatus& status);
// Returns    the state of the server, starting with `node=1`.
[[nodiscard]] std::string describe_all(const ServerStatus& status);

// Returns    one line about its log and its snapshot, one for each member if it leads, one about
//            the members that a new cluster still waits for, the cluster id, and last one about
//            releases.
[[nodiscard]] std::string describe_log(const ServerStatus& status);

[[nodiscard]] std::vector<ServerId> ids_with_role(const std::vector<MemberInfo>& members,
                                                  std::string_view role);

[[nodiscard]] Task<net::RpcClient> connect_to(net::HostPort server,
                                              const net::Encryption* encryption);
// Returns    the text of a failure to ask a server, with a hint if TLS may be missing.
[[nodiscard]] std::string describe_failure(const Error& error, const net::Encryption* encryption);

// Asks one server for its status.
//   Throws     Error when it does not answer within `timeout`.
[[nodiscard]] Task<ServerStatus> ask_status(net::HostPort server, Duration timeout,
                                            const net::Encryption* encryption = nullptr);

// One for each of a list of servers; nothing for one that has not answered.
using ServerStatuses = std::vector<std::optional<ServerStatus>>;

// Asks all servers at the same time, for at most `timeout`.
//   Borrows    `servers` until it returns.
[[nodiscard]] Task<ServerStatuses> ask_all(std::span<const net::HostPort> servers, Duration timeout,
                                           const net::Encryption* encryption);

// Returns    the cluster of those that have answered; 0 if they have none.
//   Throws     Error if they belong to different clusters.
ClusterId check_one_cluster(std::span<const net::HostPort> servers, const ServerStatuses& answers);
// Both together, if there are several servers.
[[nodiscard]] Task<> demand_one_cluster(std::vector<net::HostPort> servers, Duration timeout,
                                        const net::Encryption* encryption);

// Waits until the server could answer a read.
//   Throws     Error when that takes longer than `timeout`.
[[nodiscard]] Task<> ask_if_ready(net::HostPort server, Duration timeout,
                                  const net::Encryption* encryption = nullptr);

// Returns    the server's tree of tasks, as dump_tasks() prints it (method `tasks`).
//   Throws     Error when it does not answer within `timeout`.
[[nodiscard]] Task<std::string> ask_tasks(net::HostPort server, Duration timeout,
                                          const net::Encryption* encryption = nullptr);

}  // namespace coracle::raft::service_detail
