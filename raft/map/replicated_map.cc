#include <coracle/raft/replicated_map.h>

#include <utility>

#include <coracle/raft/client_codec.h>
#include <coracle/raft/log/version_rules.h>
#include <coracle/raft/machine/free_aside.h>
#include <coracle/runtime/run/run_aside.h>

namespace coracle::raft {
namespace {

// One record for each pair, in order.
class MapImage final : public StateImage {
 public:
  explicit MapImage(CopyOnWriteMap values) : values_(std::move(values)) {}

  Task<> write(SnapshotWriter& out) override {
    for (const auto& [key, value] : values_) co_await out.write(key, value);
  }
  [[nodiscard]] bool is_freed_on_thread() const override { return true; }

 private:
  const CopyOnWriteMap values_;
};

// A MapEvent, without another copy of the value.
SharedBytes map_event(std::string_view kind, std::optional<std::string_view> value = {}) {
  std::vector<std::byte> bytes;
  bytes.reserve(16 + value.value_or("").size());
  net::Packer out(bytes);
  net::pack_fields(out, std::tie(kind, value));
  return bytes;
}

bool is_known_at(const Release& version, const MapCommand& command) {
  if (command.time_to_live > Duration::zero() && !has_time_to_live(version)) return false;
  return !command.needs_version_5() || has_locks(version);
}

bool meets_condition(const MapCommand& command, const std::optional<std::string>& current) {
  using enum MapCommand::Kind;
  if (command.kind == renew) return current && current == command.expected;
  const bool has_condition = command.kind == compare_and_set || command.is_conditional_remove();
  return !has_condition || current == command.expected;
}

}  // namespace

std::optional<MapEvent> decode_map_event(std::span<const std::byte> bytes) {
  return unpack<MapEvent>(bytes);
}

Task<std::vector<SharedBytes>> ReplicatedMap::apply(std::span<const Command> commands) {
  std::vector<SharedBytes> results;
  results.reserve(commands.size());
  for (const Command& command : commands) results.push_back(apply_one(command));
  co_return results;
}

SharedBytes ReplicatedMap::apply_one(const Command& entry) {
  if (entry.timer) {
    values_.erase(*entry.timer);
    entry.publish(*entry.timer, map_event("expired"));
    return {};
  }
  std::optional<MapCommand> command = decode_map_command(entry.data);
  if (!command || !is_known_at({.number = entry.cluster_version}, *command)) return {};
  return encode(carry_out(*std::move(command), entry));
}

MapResult ReplicatedMap::carry_out(MapCommand command, const Command& entry) {
  using enum MapCommand::Kind;
  if (entry.behaviour >= 1 && is_too_long(command)) return {.too_long = true};
  const std::string& key = command.key;
  MapResult result{.found = find(key)};
  result.done = meets_condition(command, result.found);
  if (result.done && command.returns_token) result.fencing_token = entry.fencing_token;
  if (command.kind == get || !result.done) return result;
  if (command.kind != remove && command.time_to_live > Duration::zero()) {
    entry.set_timer(key, command.time_to_live);
  } else if (command.kind != append && result.found) {
    entry.cancel_timer(key);
  }
  if (command.kind == remove) {
    values_.erase(key);
    if (result.found) entry.publish(key, map_event("deleted"));
  } else if (command.kind == append) {
    values_.append(key, command.value);
    entry.publish(key, map_event("set", *values_.find(key)));
  } else if (command.kind != renew) {
    entry.publish(key, map_event("set", command.value));
    values_.put(key, std::move(command.value));
  }
  return result;
}

bool ReplicatedMap::is_too_long(const MapCommand& command) const {
  using enum MapCommand::Kind;
  if (command.kind == get || command.kind == remove || command.kind == renew) return false;
  std::size_t bytes = command.value.size();
  if (command.kind == append) {
    const std::string* const before = values_.find(command.key);
    if (before != nullptr) bytes += before->size();
  }
  return command.key.size() > kMapKeyBytesMax || bytes > kMapValueBytesMax;
}

std::optional<std::string> ReplicatedMap::find(std::string_view key) const {
  const std::string* const found = values_.find(key);
  return found == nullptr ? std::nullopt : std::optional(*found);
}

// ---- Snapshots ----

Task<std::unique_ptr<StateImage>> ReplicatedMap::image() {
  co_return std::make_unique<MapImage>(values_);
}

static Task<> read_values(SnapshotReader& in, CopyOnWriteMap& values) {
  while (auto pair = co_await in.read<std::string, std::string>()) {
    values.put(std::get<0>(*pair), std::get<1>(std::move(*pair)));
  }
}

Task<> ReplicatedMap::restore(SnapshotReader& in) {
  std::optional<CopyOnWriteMap> values = std::exchange(values_, {});
  if (!values->empty())
    co_await run_aside(runtime_detail::WorkerPool::state, [&values] { values.emplace(); });
  co_await free_aside_if_it_fails(read_values(in, *values), values);
  values_ = *std::move(values);
}

}  // namespace coracle::raft
