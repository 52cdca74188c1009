#include "apps/cli/write_key.h"

#include <spdlog/fmt/fmt.h>

#include <cstdio>
#include <string>

#include <coracle/raft/store.h>
#include <coracle/runtime/canceled.h>
#include <coracle/runtime/shielded.h>
#include "apps/cli/exit_codes.h"
#include "apps/cli/map/map_client.h"
#include "apps/cli/map/map_text.h"

namespace coracle::app {
namespace {

constexpr int kDone = 0;
constexpr int kUnknown = 2;

int report(const raft::MapCommand& command, const raft::MapResult& result) {
  using enum raft::MapCommand::Kind;
  const std::string key = map_text(command.key);
  const std::string before = result.found ? map_text(*result.found) : "absent";
  if (!result.done) {
    fmt::print(stderr, "{} was not changed: it is {}\n", key, before);
    return kAnswerIsNo;
  }
  if (command.kind == remove) {
    fmt::print("{} deleted (was {})\n", key, before);
    return kDone;
  }
  const std::string kept = command.kind == append ? result.found.value_or("") : "";
  fmt::print("{}={} (was {})\n", key, map_text(kept + command.value), before);
  return kDone;
}

using StoreClient = raft::ServiceClient<raft::ReplicatedMap>;

Task<raft::store::Written> send_typed(StoreClient& client, const raft::MapCommand& command,
                                      raft::WatchPosition& position) {
  using namespace raft::store;
  const auto send = [&](const auto& request) { return client.call<Written>(request, &position); };
  const auto ttl = std::chrono::ceil<std::chrono::milliseconds>(command.time_to_live);
  const bool token = command.returns_token;
  const Set set{.key = command.key, .value = command.value, .ttl_ms = ttl, .with_token = token};
  switch (command.kind) {
    case raft::MapCommand::Kind::append: return send(Append{set});
    case raft::MapCommand::Kind::compare_and_set:
      return send(CompareAndSet{set.key, set.value, command.expected, ttl, token});
    case raft::MapCommand::Kind::remove:
      if (command.expected) return send(CompareAndDelete{set.key, *command.expected, token});
      return send(Delete{set.key, token});
    default: return send(set);
  }
}

// Only the typed methods have positions and tokens. And the method `command` of a server of 0.5
// would ignore the condition of a delete.
Task<raft::MapResult> write_typed(StoreClient& client, const raft::MapCommand& command,
                                  raft::WatchPosition& position) {
  constexpr const char* kTooOld =  // until 0.7
      "finish the upgrade first: --show-token and `delete --if` need servers of 0.6";
  try {
    raft::store::Written written = co_await send_typed(client, command, position);
    raft::MapResult result{.done = written.done, .fencing_token = written.token.value_or(0)};
    result.found = std::move(written.previous);
    co_return result;
  } catch (const raft::Refused& refused) {
    if (!command.needs_version_5() || refused.code() != "bad_request")
      throw net::RpcError(refused.code(), refused.message());
  } catch (const net::RpcError& refusal) {
    if (!command.needs_version_5() || refusal.fault().code != net::kUnknownMethod) throw;
  }
  throw net::RpcError(kBadCommand, kTooOld);
}

}  // namespace

void WriteFlags::add_all_to(Flags& command) {
  add_to(command);
  position.add_to_write(command);
  command.add("--show-token", shows_token,
              "If the write is done, prints its fencing token, as a line `token=NUMBER`");
}

Task<int> write_key(const WriteFlags& flags, raft::MapCommand command) {
  command.returns_token = flags.shows_token;
  const auto store = raft::make_store();
  const auto cluster = std::make_shared<StoreClient>(store, flags.addresses(), flags.options());
  MapClient client(std::static_pointer_cast<raft::Client>(cluster));
  raft::MapResult result;
  raft::Freshness seen;
  try {
    if (flags.position.shows_position() || command.needs_version_5()) {
      result = co_await write_typed(*cluster, command, seen.position);
    } else {
      result = co_await client.apply(command);
    }
  } catch (const raft::OutcomeUnknown& unknown) {
    fmt::print(stderr, "coracle: {}\n", unknown.what());
    co_return kUnknown;
  } catch (const Canceled&) {
    if (!client.has_sent_write()) throw;  // so it never takes effect
    fmt::print(stderr,
               "coracle: interrupted: the write may have taken effect, or may still do so\n");
    co_return kUnknown;
  }
  const int exit_code = report(command, result);
  if (result.fencing_token != 0) fmt::print("token={}\n", result.fencing_token);
  fmt::print("{}", flags.position.position_line(seen));
  co_await shielded(kCleanupTimeout, client.close());  // an interrupt no longer changes the result
  co_return exit_code;
}

}  // namespace coracle::app
