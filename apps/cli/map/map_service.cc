#include "apps/cli/map/map_service.h"

#include <utility>

#include <coracle/net/rpc_fault.h>
#include <coracle/runtime/quote.h>

namespace coracle::app {
namespace {

// A page is full once it has this many bytes. Each pair counts as kPairOverhead bytes more than it
// has, because a million empty pairs would also block the loop.
constexpr std::size_t kPageBytes = std::size_t{64} << 10;
constexpr std::size_t kPairOverhead = 64;

raft::MapCommand command_of(const std::string& kind, std::string key, std::string value,
                            std::optional<std::string> expected) {
  const auto known = kind_named(kind);
  if (!known) throw net::RpcError(kBadCommand, "unknown command " + quote(kind));
  return {.kind = *known,
          .key = std::move(key),
          .value = std::move(value),
          .expected = std::move(expected)};
}

}  // namespace

void MapService::add_to(net::RpcServer& server) {
  clients_.add_to(server);
  server.handle("command", [this](std::string kind, std::string key, std::string value,
                                  std::optional<std::string> expected,
                                  std::optional<raft::SessionCommand> once) {
    return carry_out(command_of(kind, std::move(key), std::move(value), std::move(expected)), once);
  });
  server.handle("command_with_ttl",
                [this](std::string kind, std::string key, std::string value,
                       std::optional<std::string> expected, std::chrono::milliseconds ttl,
                       std::optional<raft::SessionCommand> once) {
                  if (ttl.count() <= 0)
                    throw net::RpcError(kBadCommand, "a time to live must be at least 1 ms");
                  raft::MapCommand command =
                      command_of(kind, std::move(key), std::move(value), std::move(expected));
                  command.time_to_live = TimeSpan(ttl);
                  return carry_out(std::move(command), once);
                });
  server.handle("read", [this](std::string key) { return read(std::move(key)); });
  server.handle("dump", [this](net::RpcPeer& client, std::optional<std::string> after,
                               std::optional<bool> local) {
    return dump(client, std::move(after), local.value_or(false));
  });
}

Task<MapAnswer> MapService::carry_out(raft::MapCommand command,
                                      std::optional<raft::SessionCommand> once) {
  const raft::SharedBytes bytes = encode(command);
  const raft::SharedBytes result = co_await clients_.propose(bytes, once);
  std::optional<raft::MapResult> decoded = decode_map_result(result);
  if (!decoded) {
    throw net::RpcError(kBadCommand,
                        "a time to live needs cluster version 3: finish the upgrade first");
  }
  if (decoded->too_long) {
    throw net::RpcError(
        kBadCommand, "value_too_large: a key has at most " + std::to_string(raft::kMapKeyBytesMax) +
                         " bytes and a value " + std::to_string(raft::kMapValueBytesMax) +
                         "; use another key for more data");
  }
  co_return MapAnswer{.done = decoded->done, .found = std::move(decoded->found)};
}

Task<std::optional<std::string>> MapService::read(std::string key) {
  co_await clients_.read_barrier();
  co_return map_.find(key);
}

Task<MapPage> MapService::dump(net::RpcPeer& client, std::optional<std::string> after, bool local) {
  if (local) {
    co_await node_.local_read_barrier();
  } else {
    co_await clients_.read_barrier();
  }
  co_await client.caught_up();
  MapPage page;
  page.applied = node_.status().applied_index;
  const auto* next = after ? map_.all().next_after(*after) : map_.all().first();
  for (std::size_t bytes = 0; next != nullptr && bytes < kPageBytes;) {
    bytes += kPairOverhead + next->key.size() + next->value->size();
    page.pairs.emplace_hint(page.pairs.end(), next->key, *next->value);
    next = map_.all().next_after(next->key);
  }
  page.more = next != nullptr;
  co_return page;
}

}  // namespace coracle::app
