#include <coracle/raft/state/timers.h>

#include <cerrno>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include <coracle/runtime/error.h>

namespace coracle::raft {
namespace {

constexpr std::size_t kDeadlineBytes = 8;

std::string sortable(std::int64_t deadline) {
  std::string text(kDeadlineBytes, '\0');
  auto rest = static_cast<std::uint64_t>(deadline);
  for (std::size_t i = kDeadlineBytes; i-- > 0; rest >>= 8U) text[i] = static_cast<char>(rest);
  return text;
}

std::int64_t deadline_in(std::string_view place) {
  std::uint64_t deadline = 0;
  for (const char byte : place.substr(0, kDeadlineBytes)) {
    deadline = deadline << 8U | static_cast<unsigned char>(byte);
  }
  return static_cast<std::int64_t>(deadline);
}

class TimersImage final : public StateImage {
 public:
  explicit TimersImage(CopyOnWriteMap queue) : groups_(std::move(queue).take_groups()) {}

  Task<> write(SnapshotWriter& out) override {
    for (std::shared_ptr<const CopyOnWriteMap::Group>& group : groups_) {
      for (const auto& [place, command] : *group) {
        const std::string_view key = std::string_view(place).substr(kDeadlineBytes);
        co_await out.write(key, deadline_in(place), std::as_bytes(std::span(*command)));
      }
      group.reset();
    }
  }

 private:
  std::vector<std::shared_ptr<const CopyOnWriteMap::Group>> groups_;
};

}  // namespace

void ReplicatedTimers::set(std::string_view key, std::int64_t deadline, std::string_view command) {
  if (const std::string* const before = deadlines_.find(key)) {
    queue_.erase(std::string(*before).append(key));
  }
  deadlines_.put(key, sortable(deadline));
  queue_.put(sortable(deadline).append(key), std::string(command));
}

void ReplicatedTimers::cancel(std::string_view key) {
  const std::string* const deadline = deadlines_.find(key);
  if (deadline == nullptr) return;
  queue_.erase(std::string(*deadline).append(key));
  deadlines_.erase(key);
}

std::optional<ReplicatedTimers::Fired> ReplicatedTimers::take_due(std::int64_t time) {
  const CopyOnWriteMap::Pair* const first = queue_.first();
  if (first == nullptr || deadline_in(first->key) > time) return std::nullopt;
  Fired fired{.key = first->key.substr(kDeadlineBytes), .command = *first->value};
  cancel(fired.key);
  return fired;
}

std::optional<std::int64_t> ReplicatedTimers::first_deadline() const {
  const CopyOnWriteMap::Pair* const first = queue_.first();
  return first == nullptr ? std::nullopt : std::optional(deadline_in(first->key));
}

std::size_t ReplicatedTimers::count_due(std::int64_t time, std::size_t count_max) const {
  std::size_t count = 0;
  for (const auto& [place, command] : queue_) {
    if (count == count_max || deadline_in(place) > time) break;
    ++count;
  }
  return count;
}

std::unique_ptr<StateImage> ReplicatedTimers::image() const {
  return std::make_unique<TimersImage>(queue_);
}

Task<> ReplicatedTimers::read(SnapshotReader& in, std::uint64_t count) {
  for (; count > 0; --count) {
    const auto timer = co_await in.read<std::string, std::int64_t, std::string>();
    if (!timer || std::get<1>(*timer) < 0) {
      throw Error(EBADMSG, "read", "the timers of the snapshot");
    }
    set(std::get<0>(*timer), std::get<1>(*timer), std::get<2>(*timer));
  }
}

}  // namespace coracle::raft
