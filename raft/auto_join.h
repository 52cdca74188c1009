// Lets a new server become a member without an operator, as `serve --auto-join` does.
//
//   options.joins = true;
//   raft::Node node(storage, members, transport, machine, options);
//   co_await when_all(node.run(), raft::auto_join(node, members, raft::JoinAs::voter));
#pragma once

#include <cstdint>

#include <coracle/raft/membership.h>
#include <coracle/raft/transport.h>
#include <coracle/runtime/task.h>

namespace coracle::raft {

class Node;  // node.h

enum class JoinAs : std::uint8_t { voter, learner };

// Asks the other servers in `members` to add this server, until they do, and logs what it waits
// for. If its id belongs to a silent member at the same address, it replaces that member, and gets
// that member's role. A member at another address needs an operator.
//   Returns    once the server belongs to a cluster; at once if its directory has data.
//   Canceled   throws; the server may still be added.
//   Borrows    `node` and `encryption`, that of its transport, until it returns.
//   Requires   Options::joins; this server and at least one other in `members`, as HOST:PORT; a
//              ClientService on all servers.
[[nodiscard]] Task<> auto_join(Node& node, Addresses members, JoinAs role,
                               const net::Encryption* encryption = nullptr);

}  // namespace coracle::raft
