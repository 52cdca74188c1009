#include <coracle/raft/client_backup.h>

#include <cerrno>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coracle/net/rpc_client.h>
#include <coracle/net/rpc_fault.h>
#include <coracle/raft/client_service.h>
#include <coracle/raft/disk/snapshot_decoder.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/file.h>
#include <coracle/runtime/files/draft.h>
#include <coracle/runtime/shielded.h>
#include <coracle/runtime/timeout.h>

namespace coracle::raft {
namespace {

struct Download {
  std::optional<BackupInfo> backup;  // nothing while the server streams it
  const WriteBackup& write;
  SnapshotDecoder check;
  Duration timeout;
};

// A stream begins only when the server has taken an image, which can take long.
Task<> receive(net::RpcClient& client, Download& download) {
  const BackupInfo backup = download.backup.value_or(BackupInfo{.bytes = UINT64_MAX});
  for (std::uint64_t offset = 0; offset < backup.bytes;) {
    const Duration timeout = download.backup || offset > 0 ? download.timeout : Duration::max();
    const auto piece = co_await with_timeout(timeout, client.call_reserved<std::vector<std::byte>>(
                                                          "read_backup", backup.snapshot, offset));
    if (piece.empty()) break;
    download.check.add(piece);
    co_await download.write(piece);
    offset += piece.size();
  }
}

[[noreturn]] void refuse_to_replace(const std::string& path, const std::string& why) {
  throw Error(EEXIST, "replace", path + " (" + why + ": choose another name, or move it away)");
}

// Returns    nothing if there is no such file, or it is empty.
Task<std::optional<SnapshotHeader>> header_of_backup(std::string path) {
  const bool exists = co_await file_exists(path);
  if (!exists) co_return std::nullopt;
  File file = co_await File::open(path, OpenMode::read);
  const std::uint64_t size = co_await file.size();
  if (size == 0) co_return std::nullopt;
  std::optional<SnapshotHeader> header;
  try {
    header = (co_await SnapshotFileReader::open(path)).header();
  } catch (const Error& error) {
    if (error.code() != std::errc::bad_message) throw;
    refuse_to_replace(path, "it is no backup, or is damaged");
  }
  const std::string folder = parent_directory(co_await real_path(path));
  if (folder.ends_with("/snapshots")) {
    const bool is_of_server = co_await file_exists(parent_directory(folder) + "/hard_state");
    if (is_of_server)
      throw Error(EEXIST, "replace", path + " (it is a server's snapshot: choose another folder)");
  }
  co_return header;
}

// The file may be the only copy of a cluster that has been lost.
void demand_earlier(const std::string& path, const std::optional<SnapshotHeader>& old,
                    const SnapshotHeader& next) {
  if (!old) return;
  if (old->cluster != next.cluster) {
    refuse_to_replace(path, "it is a backup of cluster " + std::to_string(old->cluster) +
                                ", but the server belongs to cluster " +
                                std::to_string(next.cluster));
  }
  if (old->position.index > next.position.index)
    refuse_to_replace(path, "it has later entries than the cluster");
}

Task<> publish(std::string draft, std::string path) {
  co_await rename_file(draft, path);
  try {
    co_await sync_directory(parent_directory(path));
  } catch (const Error& error) {
    throw Error(error.code(), error.operation(),
                error.subject() + " (" + path +
                    " is the new backup now, but a power failure may undo that)");
  }
}

// With `false`, a server whose disk is nearly full refuses, and can then be asked for a stream.
Task<BackupInfo> take_backup(net::RpcClient& client) {
  try {
    co_return co_await client.call_reserved<BackupInfo>("take_backup", false);
  } catch (const net::RpcError& refusal) {
    if (refusal.fault().code != kNotLeader) throw;
  }
  throw Error(EAGAIN, "back up",
              client.peer_name() +
                  " (it knows no leader: does a majority run? If it is lost for good, restore the "
                  "data directory of a surviving server)");
}

Task<> receive_all(net::RpcClient& client, Download& download) {
  if (download.backup) {
    co_await receive(client, download);
  } else {
    const auto both = co_await when_all(client.call_reserved<BackupInfo>("take_backup", true),
                                        receive(client, download));
    download.backup = std::get<0>(both);
  }
  download.check.finish();  // only now, because the server's error says more
}

}  // namespace

Task<BackupInfo> download_backup(net::HostPort server, std::string path, Duration timeout,
                                 const net::Encryption* encryption) {
  path = co_await file_to_replace(path);
  // Before it costs the server a snapshot.
  std::optional<SnapshotHeader> old = co_await header_of_backup(path);
  SnapshotHeader next;
  File draft = co_await make_draft_file(path);
  std::uint64_t offset = 0;
  const WriteBackup write = [&](std::span<const std::byte> piece) -> Task<> {
    const std::uint64_t begin = std::exchange(offset, offset + piece.size());
    co_await draft.write_at(piece, begin);
    if (begin >= kSnapshotHeaderBytes || offset < kSnapshotHeaderBytes) co_return;
    next = (co_await SnapshotFileReader::open(draft.path())).header();
    demand_earlier(path, old, next);
  };
  BackupInfo backup;
  const auto save = [&]() -> Task<> {
    backup = co_await stream_backup(server, write, timeout, encryption);
    co_await draft.datasync();
    old = co_await header_of_backup(path);  // another one may have come meanwhile
    demand_earlier(path, old, next);
    co_await shielded(std::chrono::minutes(1), publish(draft.path(), path));  // all, or nothing
  };
  co_await finish_draft(draft.path(), save());
  co_return backup;
}

Task<BackupInfo> stream_backup(net::HostPort server, const WriteBackup& write, Duration timeout,
                               const net::Encryption* encryption) {
  net::RpcClientOptions options;
  options.connect_timeout = timeout;
  options.encryption = encryption;
  options.call_timeout = std::chrono::hours(24);  // to write a large snapshot can take long
  net::RpcClient client = co_await net::RpcClient::connect(server, options);
  Download download{.backup = {},
                    .write = write,
                    .check = SnapshotDecoder("the backup from " + server.to_string()),
                    .timeout = timeout};
  try {
    download.backup = co_await take_backup(client);
  } catch (const net::RpcError& refusal) {
    if (refusal.fault().code != net::kFailed) throw;  // else its disk may be full: it streams
  }
  co_await receive_all(client, download);
  co_return *download.backup;
}

}  // namespace coracle::raft
