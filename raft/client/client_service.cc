#include <coracle/raft/client_service.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include <coracle/net/rpc_fault.h>
#include <coracle/raft/client/backup_stream.h>
#include <coracle/raft/client/operator_methods.h>
#include <coracle/raft/client/refusals.h>
#include <coracle/raft/disk/snapshot_folder.h>
#include <coracle/raft/log/version_rules.h>
#include <coracle/raft/node/internals.h>
#include <coracle/raft/server_status.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/core/scope_guard.h>

namespace coracle::raft {

using runtime_detail::ScopeGuard;

namespace {

using client_detail::with_codes;

}  // namespace

void ClientService::add_to(net::RpcServer& server) {
  const auto add = [&server](std::string_view name, auto method) {
    server.handle_reserved({.name = name, .has_short_label = true}, std::move(method));
  };
  add("open_session", [this](std::int64_t idle_max) { return open_session(idle_max); });
  add("close_session",
      [this](std::uint64_t session) { return with_codes(node_, node_.close_session(session)); });
  add("read_barrier", [this] { return read_barrier(); });
  client_detail::add_operator_methods(server, node_, NodeInternals::of(node_).member_encryption());
  add("members", [this] { return members(); });
  add("take_backup", [this](net::RpcPeer& caller, std::optional<bool> streams) {
    constexpr std::uint64_t kNearlyFull = 80;  // percent
    if (streams == false && (NodeInternals::of(node_).space() != Space::enough ||
                             node_.status().disk_use >= kNearlyFull))
      throw net::RpcError(net::kFailed, "the disk is nearly full: stream the backup");
    return streams.value_or(false) ? stream_backup(caller) : take_backup();
  });
  add("read_backup", [this](net::RpcPeer& caller, std::uint64_t snapshot, std::uint64_t offset) {
    return read_backup(caller, snapshot, offset);
  });
  server.handle_reserved({.name = "status"}, [this] { return status_of(node_); });
  const auto cluster = [this](net::RpcPeer& caller, std::optional<bool> reports_progress) {
    if (reports_progress.value_or(false)) caller.report_progress();
    const Membership& members = NodeInternals::of(node_).members();
    return ClusterInfo{.id = members.cluster,
                       .release = members.empty() ? 0 : members.release.number,
                       .server = NodeInternals::of(node_).identity().self};
  };
  server.handle_reserved({.name = "cluster"}, cluster);
  server.handle_reserved({.name = "await_leader"},
                         [this](net::RpcPeer& caller, std::optional<Term> after) {
                           return await_leader(caller, after);
                         });
  server.handle_reserved(
      {.name = "watch"},
      [this](net::RpcPeer& caller, std::optional<WatchPosition> after,
             std::optional<std::string> prefix, std::optional<Duration> wait_max) {
        return watch(caller, after.value_or(WatchPosition()), std::move(prefix).value_or(""),
                     wait_max.value_or(std::chrono::seconds(1)));
      });
}

Task<WatchBatch> ClientService::watch(net::RpcPeer& caller, WatchPosition after, std::string prefix,
                                      Duration wait_max) {
  if (check_watch_) check_watch_(prefix);
  co_await caller.caught_up();
  WatchBatch batch = co_await with_codes(
      node_,
      node_.watch(after, std::move(prefix), std::min(wait_max, client_detail::kLongestPoll)));
  std::size_t bytes = 0;  // which all watchers share, until each reply has its copy
  for (const WatchEvent& event : batch.events) bytes += event.key.size() + event.data.size();
  if (bytes > net::HeldBytes::kFreeBytes && caller.room_for_replies() != nullptr)
    static_cast<void>(co_await caller.room_for_replies()->reserve(bytes));
  co_return batch;
}

Task<WatchPosition> ClientService::position_with_codes(Task<WatchPosition> task) {
  return with_codes(node_, std::move(task));
}

Task<Freshness> ClientService::freshness_with_codes(Task<Freshness> task) {
  return with_codes(node_, std::move(task));
}

// A client does not say when it gives up one call, and its calls must not use up its connection.
Task<LeaderInfo> ClientService::await_leader(net::RpcPeer& caller, std::optional<Term> after) {
  if (after) {
    coracle::Event replaced;
    const ScopeGuard at_end([&] {
      if (!replaced.is_set()) awaiting_.erase(&caller);
    });
    coracle::Event* const earlier = std::exchange(awaiting_[&caller], &replaced);
    if (earlier != nullptr) earlier->set();
    co_await when_any(
        node_.await_leader_after(*after, deadline_after(now(), client_detail::kLongestPoll)),
        replaced.wait());
  }
  const NodeInternals& internals = NodeInternals::of(node_);
  const Duration timeout = internals.options().timing.timeout_min;
  co_return LeaderInfo{.server = internals.identity().self,
                       .term = internals.term(),
                       .leader = internals.leader(),
                       .address = internals.address_of(internals.leader()),
                       .timeout = timeout,
                       .former = internals.former_leader(timeout)};
}

std::vector<MemberInfo> members_of(const Membership& membership) {
  std::vector<MemberInfo> members;
  for (const Member& member : membership.members) {
    const std::string role = member.votes ? "voter" : member.joins ? "joining" : "learner";
    const std::uint64_t directory = removes_by_directory(membership.release) ? member.directory : 0;
    members.push_back(
        {.id = member.id, .address = member.address, .role = role, .directory = directory});
  }
  return members;
}

// Read after a barrier, so that it includes every change that was made before.
Task<std::vector<MemberInfo>> ClientService::members() {
  co_await read_barrier();
  co_return members_of(NodeInternals::of(node_).members());
}

// The read barrier makes sure that it includes every write that was acknowledged before.
Task<BackupInfo> ClientService::take_backup() {
  co_await read_barrier();
  const Snapshot snapshot = co_await node_.take_snapshot();
  co_return BackupInfo{.snapshot = snapshot.header.id,
                       .last_index = snapshot.header.position.index,
                       .bytes = snapshot.bytes};
}

Task<BackupInfo> ClientService::stream_backup(const net::RpcPeer& caller) {
  const auto stream = std::make_shared<BackupStream>();
  if (!backups_.emplace(&caller, stream).second)
    throw net::RpcError(kBadCommand, "this connection is receiving a backup already");
  const ScopeGuard at_end([&] {
    backups_.erase(&caller);
    stream->end();
  });
  co_await read_barrier();
  BackupInfo backup;
  const NodeInternals::ImageUser write = [&](const SnapshotHeader& header,
                                             StateImage& image) -> Task<> {
    backup = {.snapshot = header.id, .last_index = header.position.index};
    backup.bytes = co_await stream->write(header, image);
  };
  co_await NodeInternals::of(node_).lend_image(write);
  co_return backup;
}

Task<std::vector<std::byte>> ClientService::read_backup(const net::RpcPeer& caller,
                                                        std::uint64_t snapshot,
                                                        std::uint64_t offset) {
  constexpr std::size_t kPieceBytes = std::size_t{1} << 20;
  if (snapshot == 0) {
    if (!backups_.contains(&caller)) co_return std::vector<std::byte>();
    const std::shared_ptr<BackupStream> stream = backups_[&caller];
    co_return co_await stream->fetch();
  }
  const SnapshotFolder* const folder = NodeInternals::of(node_).snapshots();
  if (folder == nullptr) throw net::RpcError(kBadCommand, "this server has no snapshots");
  co_return co_await folder->read_piece(snapshot, offset, kPieceBytes);
}

Task<std::uint64_t> ClientService::open_session(std::int64_t idle_max) {
  if (idle_max <= 0)
    throw net::RpcError(kBadCommand, "a session must live longer than 0 nanoseconds");
  co_return co_await with_codes(node_, node_.open_session(Duration(idle_max)));
}

Task<SharedBytes> ClientService::propose(SharedBytes command, std::optional<SessionCommand> once) {
  return with_codes(node_, node_.try_propose(std::move(command), once));
}

Task<> ClientService::read_barrier() { return with_codes(node_, node_.read_barrier()); }

}  // namespace coracle::raft
