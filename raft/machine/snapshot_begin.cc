#include <coracle/raft/machine/snapshot_begin.h>

#include <coracle/raft/log/bytes_codec.h>

namespace coracle::raft {

Task<std::optional<SnapshotBegin>> SnapshotBegin::read(SnapshotReader& in) {
  const auto record = co_await in.read<SharedBytes, std::uint64_t, std::optional<SteadyClock>,
                                       std::optional<SnapshotEffects>>();
  if (!record) co_return std::nullopt;
  const auto& [configuration, sessions, clock, effects] = *record;
  co_return SnapshotBegin{
      .configuration = configuration, .sessions = sessions, .clock = clock, .effects = effects};
}

Task<> SnapshotBegin::write(SnapshotWriter& out) const {
  if (effects) {
    co_await out.write(configuration, sessions, clock, *effects);
  } else if (clock) {
    co_await out.write(configuration, sessions, *clock);
  } else {
    co_await out.write(configuration, sessions);
  }
}

}  // namespace coracle::raft
