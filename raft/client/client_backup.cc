#include <coracle/raft/client_backup.h>

#include <cerrno>
#include <vector>

#include <coracle/net/rpc_client.h>
#include <coracle/net/rpc_fault.h>
#include <coracle/raft/client_service.h>
#include <coracle/raft/disk/snapshot_file.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/file.h>
#include <coracle/runtime/files/draft.h>
#include <coracle/runtime/shielded.h>
#include <coracle/runtime/timeout.h>

namespace coracle::raft {
namespace {

struct Download {
  BackupInfo backup;
  std::string path;
  std::string unfinished;
  Duration timeout;
};

Task<> receive(net::RpcClient& client, const Download& download) {
  const auto& [backup, path, unfinished, timeout] = download;
  File file = co_await File::open(unfinished, OpenMode::update);
  for (std::uint64_t offset = 0; offset < backup.bytes;) {
    const auto piece = co_await with_timeout(timeout, client.call_reserved<std::vector<std::byte>>(
                                                          "read_backup", backup.snapshot, offset));
    if (piece.empty()) throw Error(EBADMSG, "download", path + " (it ends too early)");
    co_await file.write_at(piece, offset);
    offset += piece.size();
  }
  co_await file.datasync();
  const std::string damage = co_await find_damage(unfinished);
  if (!damage.empty()) throw Error(EBADMSG, "download", damage);
}

Task<> publish(const Download& download) {
  co_await rename_file(download.unfinished, download.path);
  co_await sync_directory(parent_directory(download.path));
}

Task<BackupInfo> take_backup(net::RpcClient& client) {
  try {
    co_return co_await client.call_reserved<BackupInfo>("take_backup");
  } catch (const net::RpcError& refusal) {
    if (refusal.fault().code != kNotLeader) throw;
  }
  throw Error(EAGAIN, "back up",
              client.peer_name() +
                  " (it knows no leader: does a majority run? If it is lost for good, restore the "
                  "data directory of a surviving server)");
}

Task<> save(net::RpcClient& client, const Download& download) {
  co_await receive(client, download);
  co_await shielded(std::chrono::minutes(1), publish(download));  // all of it, or nothing
}

}  // namespace

Task<BackupInfo> download_backup(net::HostPort server, std::string path, Duration timeout,
                                 const net::Encryption* encryption) {
  path = co_await file_to_replace(path);
  net::RpcClientOptions options;
  options.connect_timeout = timeout;
  options.encryption = encryption;
  options.call_timeout = std::chrono::hours(24);  // to write a large snapshot can take long
  net::RpcClient client = co_await net::RpcClient::connect(server, options);
  const BackupInfo backup = co_await take_backup(client);
  const std::string draft = (co_await make_draft_file(path)).path();
  const Download download{.backup = backup, .path = path, .unfinished = draft, .timeout = timeout};
  co_await finish_draft(draft, save(client, download));
  co_return backup;
}

}  // namespace coracle::raft
