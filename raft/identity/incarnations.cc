#include <coracle/raft/identity/incarnations.h>

#include <utility>

namespace coracle::raft {

Incarnations::Incarnations(ServerId server, const Incarnation& current,
                           std::vector<std::uint64_t> draws, std::vector<std::uint32_t> checkpoints)
    : server_(server),
      current_(current),
      draws_(std::move(draws)),
      checkpoints_(std::move(checkpoints)) {
  if (checkpoints_.size() != draws_.size()) checkpoints_.assign(draws_.size(), 0);
}

void Incarnations::set_checkpoint(std::uint32_t checkpoint) {
  if (!checkpoints_.empty()) checkpoints_.back() = checkpoint;
}

KnownStart Incarnations::last_known() const {
  KnownStart known{.server = server_, .directory = current_.directory, .start = current_.start};
  std::size_t count = draws_.size();
  for (; count > 0 && known.start > 0 && checkpoints_[count - 1] == 1; --count) --known.start;
  if (count > 0) {
    known.drawn = draws_[count - 1];
    known.checkpoint = checkpoints_[count - 1];
  }
  return known;
}

bool Incarnations::lacks(const KnownStart& known) const {
  if (!remembers(current_.start, draws_, known)) return true;
  const std::uint64_t later = current_.start - known.start;  // starts since
  if (later >= checkpoints_.size()) return false;
  const std::uint64_t reached = checkpoints_[checkpoints_.size() - 1 - later];
  const std::uint64_t overtaken = later == 0 ? 1 : 0;
  if (reached == 0) return (known.checkpoint & kIndelible) != 0;
  return (reached & ~kIndelible) + overtaken < (known.checkpoint & ~kIndelible);
}

}  // namespace coracle::raft
