#include <coracle/raft/read_flags.h>

#include <coracle/runtime/quote.h>

namespace coracle::raft {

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

std::optional<ReadBounds> ReadFlags::bounds() const {
  if (!local_ && !max_age_ && !min_position_) return std::nullopt;
  const std::string text = min_position_.value_or("");
  const std::optional<WatchPosition> position = WatchPosition::parse(text);
  if (!position) throw FlagError("--min-position", quote(text) + " is not of the form 83160-7-0");
  return ReadBounds{.max_age = max_age_, .min_position = *position};
}

std::string ReadFlags::position_line(const Freshness& seen) const {
  if (!shows_position_) return {};
  const std::string age = bounds() ? " age=" + service_detail::print_age(seen.age) : "";
  return "position=" + seen.position.to_string() + age + "\n";
}

}  // namespace coracle::raft

std::string coracle::raft::service_detail::print_age(std::optional<Duration> age) {
  if (!age) return "unknown";
  return std::to_string(std::chrono::ceil<std::chrono::milliseconds>(*age).count()) + "ms";
}
