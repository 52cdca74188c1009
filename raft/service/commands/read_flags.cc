#include <coracle/raft/service/commands/read_flags.h>

#include <coracle/raft/service_client.h>
#include <coracle/runtime/quote.h>

namespace coracle::service_detail {

void ReadFlags::add_to(Flags& command) {
  command.add("--local", local_,
              "Reads the server's own state, which may be stale; works without a majority");
  command.add("--max-age", max_age_, "As --local, but only a state that is at most this old");
  command.add("--min-position", min_position_,
              "As --local, but only a state that includes this position");
  add_to_write(command);
}

void ReadFlags::add_to_write(Flags& command) {
  command.add("--show-position", shows_position_,
              "Prints a last line with the position, for --min-position of a later read");
}

Task<ReadFlags::Reply> ReadFlags::call(raft::Client& client, const Method& method,
                                       raft::SharedBytes request) const {
  Reply reply;
  raft::Freshness seen;
  if (is_local()) {
    if (method.kind != Method::Kind::query)
      throw FlagError("--local", method.name + " is a command: only a query can be a local read");
    const std::string text = min_position_.value_or("");
    const std::optional<raft::WatchPosition> position = raft::WatchPosition::parse(text);
    if (!position)
      throw FlagError("--min-position",
                      quote(text) + " is not a position that --show-position has printed");
    const raft::ReadBounds bounds{.max_age = max_age_, .min_position = *position};
    reply.packed = co_await call_packed_locally(client, method, std::move(request), bounds, &seen);
  } else {
    raft::WatchPosition* const position = shows_position_ ? &seen.position : nullptr;
    reply.packed = co_await call_packed(client, method, std::move(request), position);
  }
  if (shows_position_) {
    reply.position_line = "position=" + seen.position.to_string() +
                          (is_local() ? " age=" + print_age(seen.age) : "") + "\n";
  }
  co_return reply;
}

std::string print_age(std::optional<Duration> age) {
  if (!age) return "unknown";
  return std::to_string(std::chrono::ceil<std::chrono::milliseconds>(*age).count()) + "ms";
}

}  // namespace coracle::service_detail
