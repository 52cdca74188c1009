#include "apps/cli/map/map_client.h"

#include <cerrno>
#include <utility>

#include <coracle/net/rpc_client.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/timeout.h>

namespace coracle::app {
namespace {

enum class Moments : std::uint8_t { one, any };

// Reads the pairs whose keys are `prefix` and more, or all pairs. `ask` returns the page that
// starts after a key.
//   Returns    nothing if the pages must be of one moment and are not, as after a change of server.
template <class Ask>
Task<std::optional<MapPairs>> read_pages(Ask ask, std::optional<std::string> prefix,
                                         Moments moments) {
  MapPairs pairs;
  std::optional<std::string> after = prefix;
  std::optional<std::uint64_t> applied;
  const auto is_beyond = [&](const auto& pair) {
    return prefix && !pair.first.starts_with(*prefix);
  };
  for (bool more = true; more;) {
    MapPage page = co_await ask(after);
    if (!applied) applied = page.applied;
    if (moments == Moments::one && page.applied != *applied) co_return std::nullopt;
    more = std::erase_if(page.pairs, is_beyond) == 0 && page.more && !page.pairs.empty();
    if (more) after = page.pairs.rbegin()->first;
    pairs.merge(page.pairs);
  }
  co_return pairs;
}

template <class Ask>
Task<MapPairs> all_pages(Ask ask) {
  constexpr int kAttemptsMax = 10;
  for (int attempt = 0; attempt < kAttemptsMax; ++attempt) {
    std::optional<MapPairs> pairs = co_await read_pages(ask, std::nullopt, Moments::one);
    if (pairs) co_return *std::move(pairs);
  }
  throw Error(EAGAIN, "dump",
              "the store (it changes, and no server has kept one moment of it until the last "
              "page: upgrade servers of 0.5, or try again later)");
}

}  // namespace

Task<std::optional<std::string>> MapClient::get(std::string key) {
  const raft::ClientMethod method("read", "get " + quote(key));
  co_return co_await client_->read<std::optional<std::string>>(method, key);
}

Task<MapPage> MapClient::page_after(std::optional<std::string> key) {
  const raft::ClientMethod method("dump", "dump the map");
  co_return co_await client_->read<MapPage>(method, key);
}

Task<MapPairs> MapClient::dump() {
  return all_pages([this](const std::optional<std::string>& key) { return page_after(key); });
}

Task<MapPairs> MapClient::list(std::string prefix) {
  const auto ask = [this](const std::optional<std::string>& key) { return page_after(key); };
  const std::optional<std::string> own = co_await get(prefix);
  std::optional<MapPairs> pairs = co_await read_pages(ask, prefix, Moments::any);
  if (own) pairs.value()[prefix] = *own;
  co_return std::move(pairs).value();
}

Task<std::optional<std::string>> MapClient::put(std::string key, std::string value) {
  raft::MapCommand command{
      .kind = raft::MapCommand::Kind::put, .key = std::move(key), .value = std::move(value)};
  raft::MapResult result = co_await apply(std::move(command));
  co_return std::move(result.found);
}

Task<std::optional<std::string>> MapClient::append(std::string key, std::string value) {
  raft::MapCommand command{
      .kind = raft::MapCommand::Kind::append, .key = std::move(key), .value = std::move(value)};
  raft::MapResult result = co_await apply(std::move(command));
  co_return std::move(result.found);
}

Task<std::optional<std::string>> MapClient::remove(std::string key) {
  raft::MapCommand command{.kind = raft::MapCommand::Kind::remove, .key = std::move(key)};
  raft::MapResult result = co_await apply(std::move(command));
  co_return std::move(result.found);
}

Task<raft::MapResult> MapClient::compare_and_set(std::string key,
                                                 std::optional<std::string> expected,
                                                 std::string value) {
  raft::MapCommand command{.kind = raft::MapCommand::Kind::compare_and_set,
                           .key = std::move(key),
                           .value = std::move(value),
                           .expected = std::move(expected)};
  co_return co_await apply(std::move(command));
}

Task<raft::MapResult> MapClient::apply(raft::MapCommand command) {
  const std::string kind(name_of(command.kind));
  const auto ttl = std::chrono::ceil<std::chrono::milliseconds>(command.time_to_live);
  const raft::ClientMethod method(ttl.count() > 0 ? "command_with_ttl" : "command",
                                  kind + " " + quote(command.key));
  MapAnswer answer;
  if (ttl.count() > 0) {
    answer = co_await client_->write<MapAnswer>(method, kind, command.key, command.value,
                                                command.expected, ttl);
  } else {
    answer = co_await client_->write<MapAnswer>(method, kind, command.key, command.value,
                                                command.expected);
  }
  co_return raft::MapResult{.done = answer.done, .found = std::move(answer.found)};
}

// ---- One server ----

Task<MapPairs> ask_held(net::HostPort server, Duration timeout, const net::Encryption* encryption) {
  net::RpcClientOptions options;
  options.connect_timeout = timeout;
  options.encryption = encryption;
  net::RpcClient client = co_await net::RpcClient::connect(server, options);
  const auto ask = [&](const std::optional<std::string>& after) {
    return with_timeout(timeout, client.call<MapPage>("dump", after, true));
  };
  co_return co_await all_pages(ask);
}

}  // namespace coracle::app
