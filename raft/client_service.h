// What a replicated service needs on each server in addition to its own methods, so that
// raft::Client (client.h) can use it: sessions, and errors that tell a client what to do next.
//
//   raft::ClientService clients(node);
//   clients.add_to(transport.server());
//   transport.server().handle("add", [&](int amount, raft::SessionCommand once) -> Task<int> {
//     const raft::SharedBytes command = encode(amount);
//     const raft::SharedBytes result = co_await clients.propose(command, once);
//     co_return decode(result);
//   });
//   transport.server().handle("get", [&]() -> Task<int> {
//     co_await clients.read_barrier();
//     co_return counter.value();
//   });
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coracle/net/rpc_server.h>
#include <coracle/raft/client.h>
#include <coracle/raft/client_backup.h>
#include <coracle/raft/membership.h>
#include <coracle/raft/node.h>
#include <coracle/raft/shared_bytes.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/task.h>

namespace coracle::raft {

// Codes of the errors that clients see.
inline constexpr std::string_view kNotLeader = "not_leader";  // nothing was done; the text is
                                                              // HOST:PORT of the leader, or empty
inline constexpr std::string_view kOutcomeUnknown = "outcome_unknown";  // ask again in the session
inline constexpr std::string_view kSessionExpired = "session_expired";  // not applied: open another
inline constexpr std::string_view kBadCommand = "bad_command";      // never applied: see the text
inline constexpr std::string_view kDiskFull = "disk_full";          // not applied
inline constexpr std::string_view kWatchExpired = "watch_expired";  // start from the current state
inline constexpr std::string_view kLocalReadRefused = "local_read_refused";  // ask another server
inline constexpr std::string_view kForeignPosition = "foreign_position";     // read without it

// Returns    the members as clients see them.
[[nodiscard]] std::vector<MemberInfo> members_of(const Membership& membership);

class BackupStream;  // client/backup_stream.h

// Belongs to the loop of its node.
class ClientService {
 public:
  //   Borrows    `node` for its lifetime.
  explicit ClientService(Node& node) : node_(node) {}
  ClientService(const ClientService&) = delete;
  ClientService& operator=(const ClientService&) = delete;

  // Registers the methods `coracle.open_session(idle_max)`, which takes nanoseconds and returns a
  // number, and `coracle.close_session(session)`; `coracle.read_barrier`, for health checks;
  // `coracle.take_backup` and `coracle.read_backup(id, offset)` (client_backup.h); and
  // `coracle.transfer_leadership(id)`, `coracle.add_server(id, address)`,
  // `coracle.remove_server(id)` and `coracle.members`, for operators.
  //
  // Also registers `coracle.status` (server_status.h); `coracle.cluster([reports_progress])`, which
  // returns ClusterInfo, and with `true` calls RpcPeer::report_progress(); and
  // `coracle.await_leader([term])`, which returns LeaderInfo: at once without a term, else when a
  // later term has a leader, when the connection calls it again with a term, or after 10 s.
  // `coracle.watch([position, prefix, wait_max])` is Node::watch(), with at most 10 s in
  // nanoseconds: so every client can read all events. `coracle.verify(patience)` is Node::verify(),
  // for operators. docs/reference/wire-protocol.md has their other methods.
  //   Borrows    this service as long as `server` serves.
  //   Requires   that `server` has no ClientService yet.
  void add_to(net::RpcServer& server);

  // Node::try_propose(). With `once`, which raft::Client appends to the parameters of each
  // write, the command is applied once, however often it arrives.
  //   Returns    the state machine's result.
  //   Throws     net::RpcError with one of the codes above, or RpcFault::overload(), for the
  //              client.
  //   Canceled   throws; the command may be applied.
  [[nodiscard]] Task<SharedBytes> propose(SharedBytes command,
                                          std::optional<SessionCommand> once = {});

  // Waits until reads from the state machine, before the next await, are linearizable.
  //   Throws     as propose().
  //   Canceled   throws.
  [[nodiscard]] Task<> read_barrier();

  // Node::read_state(), for a method that returns the state with the position to watch from.
  //   Throws     as propose().
  template <class Function>
  [[nodiscard]] Task<WatchPosition> read_state(Function read) {
    return position_with_codes(node_.read_state(std::move(read)));
  }
  // The same for Node::read_local_state().
  template <class Function>
  [[nodiscard]] Task<Freshness> read_local_state(Function read, const ReadBounds& bounds = {}) {
    return freshness_with_codes(node_.read_local_state(std::move(read), bounds));
  }

 private:
  friend class ServiceServer;

  Task<std::uint64_t> open_session(std::int64_t idle_max);
  Task<std::vector<MemberInfo>> members();
  Task<LeaderInfo> await_leader(net::RpcPeer& caller, std::optional<Term> after);
  Task<WatchPosition> position_with_codes(Task<WatchPosition> task);
  Task<Freshness> freshness_with_codes(Task<Freshness> task);
  Task<WatchBatch> watch(net::RpcPeer& caller, WatchPosition after, std::string prefix,
                         Duration wait_max);
  Task<BackupInfo> take_backup();
  Task<BackupInfo> stream_backup(const net::RpcPeer& caller);
  Task<std::vector<std::byte>> read_backup(const net::RpcPeer& caller, std::uint64_t snapshot,
                                           std::uint64_t offset);

  Node& node_;
  std::function<void(std::string_view prefix)> check_watch_;  // throws to refuse it
  // The call of await_leader() that waits, for each connection that has one.
  std::map<const net::RpcPeer*, coracle::Event*> awaiting_;
  std::map<const net::RpcPeer*, std::shared_ptr<BackupStream>> backups_;
};

}  // namespace coracle::raft
