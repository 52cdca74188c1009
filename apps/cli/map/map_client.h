// A client for the replicated map: one await per operation, whichever server is the leader.
//
//   MapClient client(servers);
//   co_await client.put("x", "1");
//   const std::optional<std::string> x = co_await client.get("x");
//
// It handles failing servers as raft::Client does (raft/client.h).
#pragma once

#include <concepts>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <coracle/net/host_port.h>
#include <coracle/raft/client.h>
#include <coracle/raft/proposal_errors.h>
#include <coracle/raft/replicated_map.h>
#include <coracle/raft/store/map_messages.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/time.h>

namespace coracle::app {

using raft::kBadCommand;
using raft::kDiskFull;
using raft::kNotLeader;
using raft::kOutcomeUnknown;
using raft::kSessionExpired;
using raft::store::MapAnswer;
using raft::store::MapPage;
using raft::store::MapPairs;
using raft::store::name_of;

using MapClientOptions = raft::ClientOptions;

// Any number of fibers may use it at the same time. Belongs to one loop.
class MapClient {
 public:
  // `servers` lists some or all servers of the cluster; the client tries the first one first. It
  // connects when it is first used, and resolves host names again for each connection.
  //   Requires   at least one server.
  explicit MapClient(const std::vector<net::HostPort>& servers,
                     const MapClientOptions& options = {})
      : MapClient(std::make_shared<raft::Client>(servers, options)) {}
  template <std::same_as<raft::Client> Shared>  // so that a list in braces means servers
  explicit MapClient(std::shared_ptr<Shared> client) : client_(std::move(client)) {}

  // Read one key, all keys, or those with a prefix. The result includes every write that was
  // acknowledged before the call. A large map is read in pages, each of which may take up to
  // `timeout`. Those of dump() show one moment; those of list() may show several.
  //   Returns    the current value; nullopt if there is no such key.
  //   Throws     TimedOut when no server could answer; net::RpcError when the answer is too large
  //              for a message.
  //   Canceled   throws.
  [[nodiscard]] Task<std::optional<std::string>> get(std::string key);
  [[nodiscard]] Task<MapPairs> dump();
  [[nodiscard]] Task<MapPairs> list(std::string prefix);

  // Write. `append` appends to the current value. `compare_and_set` writes only if the current
  // value is `expected` (nullopt: if there is no such key).
  //   Returns    the previous value, once the write is committed; compare_and_set also whether it
  //              has written.
  //   Throws     TimedOut: the write has no effect, and never will. raft::OutcomeUnknown: it may
  //              have taken effect, or may still do so. net::RpcError: it has no effect, because it
  //              is too large (`bad_command`) or the servers' disks are full (`disk_full`).
  //   Canceled   throws; like raft::OutcomeUnknown.
  [[nodiscard]] Task<std::optional<std::string>> put(std::string key, std::string value);
  [[nodiscard]] Task<std::optional<std::string>> append(std::string key, std::string value);
  [[nodiscard]] Task<std::optional<std::string>> remove(std::string key);
  [[nodiscard]] Task<raft::MapResult> compare_and_set(std::string key,
                                                      std::optional<std::string> expected,
                                                      std::string value);

  // Runs any of these as a command, including a `get` that goes through the log.
  //   Returns, Throws, Canceled   as for the writes above.
  [[nodiscard]] Task<raft::MapResult> apply(raft::MapCommand command);

  // Returns    whether it has sent a write. If not, canceling one means that it never takes effect.
  [[nodiscard]] bool has_sent_write() const { return client_->has_sent_write(); }

  // Closes the session, so that the servers need not keep it until it expires. The next write opens
  // a new one. Gives up without an error if no server answers within the timeout of one attempt.
  //   Canceled   throws.
  //   Requires   no write in progress.
  [[nodiscard]] Task<> close() { return client_->close(); }

 private:
  [[nodiscard]] Task<MapPage> page_after(std::optional<std::string> key);

  std::shared_ptr<raft::Client> client_;
};

// Reads one server's own copy of the map, which may be out of date. Reads in pages, like
// MapClient::dump().
//   Throws     Error when the server takes longer than `timeout` for one page.
[[nodiscard]] Task<MapPairs> ask_held(net::HostPort server, Duration timeout,
                                      const net::Encryption* encryption = nullptr);

}  // namespace coracle::app
