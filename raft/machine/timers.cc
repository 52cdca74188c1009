#include <coracle/raft/machine/timers.h>

#include <algorithm>
#include <cerrno>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include <coracle/runtime/core/leaf.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/run/run_aside.h>

namespace coracle::raft {

using runtime_detail::YieldPoint;

namespace {

constexpr std::size_t kDeadlineBytes = 8;

std::string sortable(std::uint64_t deadline) {
  std::string text(kDeadlineBytes, '\0');
  for (std::size_t i = kDeadlineBytes; i-- > 0; deadline >>= 8U) {
    text[i] = static_cast<char>(deadline);
  }
  return text;
}

std::int64_t deadline_in(std::string_view place) {
  return static_cast<std::int64_t>(PackedMap::head_of(place));
}

class TimersImage final : public StateImage {
 public:
  explicit TimersImage(PackedMap::Blocks blocks) : blocks_(std::move(blocks)) {}

  Task<> write(SnapshotWriter& out) override {
    for (std::shared_ptr<const std::string>& block : blocks_) {
      co_await out.write(std::as_bytes(std::span(*block)));
      block.reset();
    }
  }

 private:
  PackedMap::Blocks blocks_;
};

class ComparedTimers final : public StateImage {
 public:
  ComparedTimers(PackedMap::Blocks blocks, std::int64_t time, std::size_t command_bytes)
      : blocks_(std::move(blocks)), time_(time), command_bytes_(command_bytes) {}

  Task<> write(SnapshotWriter& out) override {
    for (std::shared_ptr<const std::string>& block : blocks_) {
      for (std::string_view rest = *block; !rest.empty();) {
        const PackedMap::Pair timer = PackedMap::parse(rest).value();
        if (deadline_in(timer.key) <= time_) continue;
        co_await out.write(timer.key, timer.value.substr(0, command_bytes_));
      }
      block.reset();
    }
  }

 private:
  PackedMap::Blocks blocks_;
  const std::int64_t time_;
  const std::size_t command_bytes_;
};

// A deadline and a key.
struct SortedPlace {
  std::uint64_t head = 0;  // 8 bytes of the key, after those that all keys share
  std::string_view place;

  [[nodiscard]] std::string_view key() const { return place.substr(kDeadlineBytes); }
};

std::vector<SortedPlace> sorted_by_key(const PackedMap::Blocks& queue, std::size_t count) {
  std::vector<SortedPlace> all;
  all.reserve(count);
  std::string_view shared;
  for (const std::shared_ptr<const std::string>& block : queue) {
    for (std::string_view rest = *block; !rest.empty();) {
      all.push_back({.place = PackedMap::parse(rest).value().key});
      const std::string_view key = all.back().key();
      if (all.size() == 1) shared = key;
      shared = {shared.begin(), std::ranges::mismatch(shared, key).in1};
    }
  }
  for (SortedPlace& each : all) each.head = PackedMap::head_of(each.key().substr(shared.size()));
  std::ranges::sort(all, [](const SortedPlace& a, const SortedPlace& b) {
    if (a.head != b.head) return a.head < b.head;
    return std::pair(a.key(), a.place) < std::pair(b.key(), b.place);
  });
  return all;
}

[[noreturn]] void refuse_timers() { throw Error(EBADMSG, "read", "the timers of the snapshot"); }

}  // namespace

void ReplicatedTimers::set(std::string_view key, std::int64_t deadline, std::string_view command) {
  std::string place = sortable(static_cast<std::uint64_t>(deadline));
  if (auto before = deadlines_.put(key, place)) queue_.erase(before->append(key));
  queue_.put(place.append(key), command);
}

void ReplicatedTimers::cancel(std::string_view key) {
  if (auto deadline = deadlines_.take(key)) queue_.erase(deadline->append(key));
}

std::optional<ReplicatedTimers::Fired> ReplicatedTimers::take_due(std::int64_t time,
                                                                  std::size_t bytes_max) {
  const std::optional<PackedMap::Pair> first = queue_.first();
  if (!first || deadline_in(first->key) > time) return std::nullopt;
  Fired fired{.key = std::string(first->key.substr(kDeadlineBytes)),
              .command = std::string(first->value.substr(0, bytes_max))};
  cancel(fired.key);
  return fired;
}

std::optional<std::string_view> ReplicatedTimers::find_pending(std::string_view key,
                                                               std::int64_t time) {
  const std::optional<std::string_view> deadline = deadlines_.find(key);
  if (!deadline || deadline_in(*deadline) <= time) return std::nullopt;
  return queue_.find(std::string(*deadline).append(key));
}

std::size_t ReplicatedTimers::bytes_of(std::string_view key, std::string_view command) {
  return 2 * (PackedMap::kPairBytes + kDeadlineBytes + key.size()) + command.size();
}

std::optional<std::int64_t> ReplicatedTimers::first_deadline() const {
  const std::optional<PackedMap::Pair> first = queue_.first();
  return first ? std::optional(deadline_in(first->key)) : std::nullopt;
}

std::size_t ReplicatedTimers::count_due(std::int64_t time, std::size_t count_max) const {
  return queue_.count_before(sortable(static_cast<std::uint64_t>(time) + 1), count_max);
}

std::optional<std::int64_t> ReplicatedTimers::deadline_of_first(std::size_t count,
                                                                std::size_t bytes) const {
  std::optional<std::int64_t> deadline;
  queue_.visit([&](const PackedMap::Pair& timer) {
    deadline = deadline_in(timer.key);
    bytes -= std::min(bytes, timer.value.size());
    return --count > 0 && bytes > 0;
  });
  return deadline;
}

std::unique_ptr<StateImage> ReplicatedTimers::image() const {
  return std::make_unique<TimersImage>(queue_.blocks());
}

std::unique_ptr<StateImage> ReplicatedTimers::image_to_compare(std::int64_t time,
                                                               std::size_t command_bytes) const {
  return std::make_unique<ComparedTimers>(queue_.blocks(), time, command_bytes);
}

Task<> ReplicatedTimers::read(SnapshotReader& in, std::uint64_t count) {
  return read_into(
      in, count, [this](std::string_view, std::string_view) -> ReplicatedTimers& { return *this; });
}

Task<> ReplicatedTimers::read_into(SnapshotReader& in, std::uint64_t count, Choose choose) {
  std::vector<ReplicatedTimers*> chosen;
  while (count > 0) {
    const std::optional<std::string> block = co_await in.read<std::string>();
    if (!block) refuse_timers();
    for (std::string_view rest = *block; !rest.empty(); --count) {
      const std::optional<PackedMap::Pair> timer = PackedMap::parse(rest);
      const bool is_valid =
          timer && timer->key.size() >= kDeadlineBytes && deadline_in(timer->key) >= 0;
      if (!is_valid || count == 0) refuse_timers();
      ReplicatedTimers& timers = choose(timer->key.substr(kDeadlineBytes), timer->value);
      if (std::ranges::count(chosen, &timers) == 0) chosen.push_back(&timers);
      timers.queue_.put(timer->key, timer->value);
    }
    co_await YieldPoint();  // one read of the disk brings many blocks
  }
  for (ReplicatedTimers* timers : chosen) co_await timers->index_queue();
}

// Appending sorted keys takes a fraction of the time of inserting them.
Task<> ReplicatedTimers::index_queue() {
  constexpr std::size_t kAtOnce = 256;
  const PackedMap::Blocks queue = queue_.blocks();
  std::vector<SortedPlace> sorted;
  const auto sort = [&, count = size()] { sorted = sorted_by_key(queue, count); };
  if (size() <= kAtOnce) sort();
  if (size() > kAtOnce) co_await run_aside(runtime_detail::WorkerPool::state, sort);
  for (std::size_t i = 0; i < sorted.size(); ++i) {
    if (i + 8 < sorted.size()) __builtin_prefetch(sorted[i + 8].place.data());
    const std::string_view key = sorted[i].key();
    if (auto before = deadlines_.put(key, sorted[i].place.substr(0, kDeadlineBytes)))
      queue_.erase(before->append(key));
    if (i % kAtOnce == 0) co_await YieldPoint();
  }
}

}  // namespace coracle::raft
