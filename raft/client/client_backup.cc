#include <coracle/raft/client_backup.h>

#include <cerrno>
#include <vector>

#include <coracle/net/rpc_client.h>
#include <coracle/net/rpc_fault.h>
#include <coracle/raft/client_service.h>
#include <coracle/raft/disk/snapshot_file.h>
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
  std::string path;
  std::string unfinished;
  Duration timeout;
};

// A stream begins only when the server has taken an image, which can take long.
Task<> receive(net::RpcClient& client, const Download& download) {
  const BackupInfo backup = download.backup.value_or(BackupInfo{.bytes = UINT64_MAX});
  File file = co_await File::open(download.unfinished, OpenMode::update);
  for (std::uint64_t offset = 0; offset < backup.bytes;) {
    const Duration timeout = download.backup || offset > 0 ? download.timeout : Duration::max();
    const auto piece = co_await with_timeout(timeout, client.call_reserved<std::vector<std::byte>>(
                                                          "read_backup", backup.snapshot, offset));
    if (piece.empty() && !download.backup) break;
    if (piece.empty()) throw Error(EBADMSG, "download", download.path + " (it ends too early)");
    co_await file.write_at(piece, offset);
    offset += piece.size();
  }
  co_await file.datasync();
}

Task<> publish(const Download& download) {
  co_await rename_file(download.unfinished, download.path);
  try {
    co_await sync_directory(parent_directory(download.path));
  } catch (const Error& error) {
    throw Error(error.code(), error.operation(),
                error.subject() + " (" + download.path +
                    " is the new backup now, but a power failure may undo that)");
  }
}

// Says that it could also take a stream, unless the server is of 0.3.
Task<BackupInfo> ask_for_snapshot(net::RpcClient& client) {
  try {
    co_return co_await client.call_reserved<BackupInfo>("take_backup", false);
  } catch (const net::RpcError& refusal) {
    if (refusal.fault().code != net::kBadParams) throw;
  }
  co_return co_await client.call_reserved<BackupInfo>("take_backup");
}

Task<BackupInfo> take_backup(net::RpcClient& client) {
  try {
    co_return co_await ask_for_snapshot(client);
  } catch (const net::RpcError& refusal) {
    if (refusal.fault().code != kNotLeader) throw;
  }
  throw Error(EAGAIN, "back up",
              client.peer_name() +
                  " (it knows no leader: does a majority run? If it is lost for good, restore the "
                  "data directory of a surviving server)");
}

Task<> save(net::RpcClient& client, Download& download) {
  if (download.backup) {
    co_await receive(client, download);
  } else {
    const auto both = co_await when_all(client.call_reserved<BackupInfo>("take_backup", true),
                                        receive(client, download));
    download.backup = std::get<0>(both);
  }
  const std::string damage = co_await find_damage(download.unfinished);
  if (!damage.empty()) throw Error(EBADMSG, "download", damage);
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
  Download download{.backup = {}, .path = path, .unfinished = {}, .timeout = timeout};
  std::exception_ptr not_stored;
  try {
    download.backup = co_await take_backup(client);
  } catch (const net::RpcError& refusal) {
    if (refusal.fault().code != net::kFailed) throw;
    not_stored = std::current_exception();  // its disk may be full
  }
  download.unfinished = (co_await make_draft_file(path)).path();
  try {
    co_await finish_draft(download.unfinished, save(client, download));
  } catch (const net::RpcError& refusal) {
    const bool cannot_stream = not_stored && refusal.fault().code == net::kBadParams;  // 0.3
    if (cannot_stream) std::rethrow_exception(not_stored);
    throw;
  }
  co_return *download.backup;
}

}  // namespace coracle::raft
