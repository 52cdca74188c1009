#include "apps/cli/write_key.h"

#include <spdlog/fmt/fmt.h>

#include <cstdio>
#include <string>

#include <coracle/runtime/canceled.h>
#include <coracle/runtime/shielded.h>
#include "apps/cli/map/map_client.h"
#include "apps/cli/map/map_text.h"
#include "apps/cli/map/store.h"

namespace coracle::app {
namespace {

constexpr int kDone = 0;
constexpr int kFailed = 1;
constexpr int kUnknown = 2;

int report(const raft::MapCommand& command, const raft::MapResult& result) {
  using enum raft::MapCommand::Kind;
  const std::string key = map_text(command.key);
  const std::string before = result.found ? map_text(*result.found) : "absent";
  if (!result.done) {
    fmt::print(stderr, "{} was not changed: it is {}\n", key, before);
    return kFailed;
  }
  if (command.kind == remove) {
    fmt::print("{} deleted (was {})\n", key, before);
    return kDone;
  }
  const std::string kept = command.kind == append ? result.found.value_or("") : "";
  fmt::print("{}={} (was {})\n", key, map_text(kept + command.value), before);
  return kDone;
}

}  // namespace

Task<int> write_key(const WriteFlags& flags, raft::MapCommand command) {
  const auto store = make_store();
  const auto cluster = std::make_shared<StoreClient>(store, flags.addresses(), flags.options());
  MapClient client(std::static_pointer_cast<raft::Client>(cluster));
  raft::MapResult result;
  raft::Freshness seen;
  try {
    if (flags.position.shows_position()) {
      result = co_await write_with_position(*cluster, command, seen.position);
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
  fmt::print("{}", flags.position.position_line(seen));
  co_await shielded(kCleanupTimeout, client.close());  // an interrupt no longer changes the result
  co_return exit_code;
}

}  // namespace coracle::app
