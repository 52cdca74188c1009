#include "apps/cli/map/store.h"

#include <sstream>

#include <coracle/net/binary_string.h>
#include <coracle/net/json.h>
#include <coracle/raft/map/map_description.h>
#include <coracle/raft/server_status.h>
#include <coracle/raft/service_server.h>
#include <coracle/runtime/dump_tasks.h>
#include <coracle/runtime/flags.h>
#include <coracle/runtime/quote.h>
#include "apps/cli/map/map_listing.h"
#include "apps/cli/map/map_quota.h"
#include "apps/cli/map/map_service.h"

namespace coracle::app {
namespace {

using Write = raft::MapCommand::Kind;
using net::BinaryString;

struct Get {
  static constexpr std::size_t kRequiredFields = 1;
  BinaryString key;
};
CORACLE_FIELDS(Get, key)

struct Set {
  static constexpr std::size_t kRequiredFields = 2;
  BinaryString key;
  BinaryString value;
  std::chrono::milliseconds ttl_ms{};
};
CORACLE_FIELDS(Set, key, value, ttl_ms)

struct Append : Set {};
CORACLE_FIELDS(Append, key, value, ttl_ms)

struct CompareAndSet {
  static constexpr std::size_t kRequiredFields = 3;
  BinaryString key;
  BinaryString value;
  std::optional<BinaryString> expected;
  std::chrono::milliseconds ttl_ms{};
};
CORACLE_FIELDS(CompareAndSet, key, value, expected, ttl_ms)

struct Delete : Get {};
CORACLE_FIELDS(Delete, key)

struct Written {
  bool done = false;
  std::optional<BinaryString> previous;
};
CORACLE_FIELDS(Written, done, previous)

// A raft::MapEvent, with names.
struct Change {
  std::string kind;
  std::optional<BinaryString> value;
};
CORACLE_FIELDS(Change, kind, value)

template <Write kind, class Request>
raft::SharedBytes encode_write(const Request& request) {
  raft::MapCommand command{.kind = kind, .key = request.key};
  if constexpr (kind == Write::compare_and_set) command.expected = request.expected;
  if constexpr (kind != Write::remove) {
    if (request.ttl_ms.count() < 0)
      throw raft::Refused("bad_request", "field \"ttl_ms\" must not be negative", 400);
    command.value = request.value;
    command.time_to_live = TimeSpan(request.ttl_ms);
  }
  return encode(command);
}

Written decode_written(const raft::SharedBytes& result) try {
  MapAnswer answer = answer_in(result);
  return {.done = answer.done, .previous = std::move(answer.found)};
} catch (const net::RpcError& refusal) {
  throw raft::Refused(refusal.fault().code, refusal.fault().text, 400);
}

std::optional<std::string> json_of_written(const raft::SharedBytes& result) {
  const std::optional<raft::MapResult> written = raft::decode_map_result(result);
  if (!written) return std::nullopt;
  Written shown{.done = written->done, .previous = {}};
  if (written->found)
    append_printable(shown.previous.emplace(), *written->found, std::string::npos);
  return net::print_json(shown);
}

void extend_server(raft::ServiceServer& server, std::uint64_t quota) {
  const auto& map = raft::Service<raft::ReplicatedMap>::state_in(server.machine());
  const auto dumps = add_map_methods(server.rpc(), server.node(), server.clients(), map);
  server.tasks().spawn("dumps", &OpenDumps::free_ended, dumps.get());
  server.rpc().handle("status", [&server] { return status_of(server.node()); });
  server.rpc().handle("tasks", [] {
    std::ostringstream text;
    dump_tasks(text);
    return text.str();
  });
  if (quota > 0) set_quota(server.node(), map, quota);
  server.metrics().add([&map, quota](net::MetricWriter& out) {
    out.gauge("coracle_map_keys", "Keys in this server's copy of the map", map.all().size());
    out.gauge("coracle_map_bytes", "The size of that copy, as the quota counts it",
              map.all().bytes());
    out.gauge("coracle_map_quota_bytes", "The value of --quota; 0 if there is none", quota);
  });
}

Task<Written> send_write(StoreClient& client, const raft::MapCommand& command,
                         raft::WatchPosition& position) {
  const auto send = [&](const auto& request) { return client.call<Written>(request, &position); };
  const auto ttl = std::chrono::ceil<std::chrono::milliseconds>(command.time_to_live);
  const Set set{.key = command.key, .value = command.value, .ttl_ms = ttl};
  switch (command.kind) {
    case Write::append: return send(Append{set});
    case Write::compare_and_set:
      return send(CompareAndSet{set.key, set.value, command.expected, ttl});
    case Write::remove: return send(Delete{{.key = command.key}});
    default: return send(set);
  }
}

}  // namespace

raft::Service<raft::ReplicatedMap> make_store() {
  using raft::ReplicatedMap;
  raft::Service<ReplicatedMap> store("coracle");
  store
      .query<Get>("get",
                  [](const ReplicatedMap& map, const Get& get) {
                    return std::optional<BinaryString>(map.find(get.key));
                  })
      .describe("Returns the value of a key, or null");
  store.query<listing::List>("list", listing::list)
      .describe("Returns a page of keys; with `more`, pass its `cursor` to get the next page");
  store.command<Set>("set", encode_write<Write::put, Set>, decode_written)
      .describe("Writes a key; it expires if ttl_ms is above 0");
  store.command<Append>("append", encode_write<Write::append, Append>, decode_written)
      .describe("Appends to the value of a key");
  store
      .command<CompareAndSet>("compare_and_set",
                              encode_write<Write::compare_and_set, CompareAndSet>, decode_written)
      .describe("Writes a key if its value is `expected`; with null, if it does not exist");
  store.command<Delete>("delete", encode_write<Write::remove, Delete>, decode_written)
      .describe("Deletes a key");
  store.events<Change>();
  store.describe_commands(raft::text_of_map_command);
  store.describe_state([](const ReplicatedMap& map) { return text_of(map); });
  store.set_result_json(json_of_written);
  store.random_request([](const ReplicatedMap&, Random& random) {  // the load of the demo
    const char* const key = random.chance(0.5) ? "x" : "y";
    return Set{.key = key, .value = std::to_string(random.below(100))};
  });
  const auto quota = std::make_shared<SizeFlag>();
  store.add_flags([quota](Flags& serve) {
    serve.add("--quota", *quota,
              "Refuses writes that would let the store grow beyond this size; deletes always pass. "
              "Give all servers the same. With 0, there is no quota");
  });
  store.on_start([quota](raft::ServiceServer& server) { extend_server(server, quota->bytes); });
  return store;
}

Task<std::optional<std::string>> get_with_position(StoreClient& client, std::string key,
                                                   std::optional<raft::ReadBounds> bounds,
                                                   raft::Freshness& seen) {
  const Get get{.key = std::move(key)};
  using Value = std::optional<BinaryString>;
  Task<Value> reading = bounds ? client.call_local<Value>(get, *bounds, &seen)
                               : client.call<Value>(get, &seen.position);
  co_return co_await std::move(reading);
}

Task<raft::MapResult> write_with_position(StoreClient& client, raft::MapCommand command,
                                          raft::WatchPosition& position) {
  Written written = co_await send_write(client, command, position);
  raft::MapResult result{.done = written.done};
  result.found = std::move(written.previous);
  co_return result;
}

}  // namespace coracle::app
