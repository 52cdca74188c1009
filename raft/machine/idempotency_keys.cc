#include <coracle/raft/machine/idempotency_keys.h>

#include <string>

#include <coracle/raft/log/little_endian.h>
#include <coracle/raft/log/log_clock.h>

namespace coracle::raft {
namespace {

std::string fingerprint_of(const KeyedCommand& command) {
  std::string bytes(sizeof(command.fingerprint), '\0');
  put_little_endian(std::as_writable_bytes(std::span(bytes)), 0, command.fingerprint);
  return bytes;
}

std::string_view owner_of(std::string_view key) { return key.substr(0, key.find('\n') + 1); }

class BothImages final : public StateImage {
 public:
  BothImages(std::unique_ptr<StateImage> one, std::unique_ptr<StateImage> other)
      : one_(std::move(one)), other_(std::move(other)) {}

  Task<> write(SnapshotWriter& out) override {
    co_await one_->write(out);
    co_await other_->write(out);
  }

 private:
  std::unique_ptr<StateImage> one_;
  std::unique_ptr<StateImage> other_;
};

}  // namespace

std::optional<SharedBytes> IdempotencyKeys::look_up(const KeyedCommand& command,
                                                    std::int64_t time) {
  std::optional<std::string_view> kept = long_.find_pending(command.key, time);
  if (!kept) kept = short_.find_pending(command.key, time);
  if (kept && !kept->starts_with(fingerprint_of(command))) return keyed_result(KeyVerdict::reused);
  if (kept) return SharedBytes(kept->substr(sizeof(command.fingerprint)));
  if (command.lifetime <= Duration::zero()) return keyed_result(KeyVerdict::no_room);
  if (!command.since || time < time_after(*command.since, kDelayMax)) return std::nullopt;
  ValueWriter out;
  out.number(static_cast<std::uint64_t>(time));
  return keyed_result(KeyVerdict::too_late, out.take());
}

void IdempotencyKeys::answered(const KeyedCommand& command, std::int64_t time,
                               const SharedBytes& result) {
  const std::string kept = fingerprint_of(command).append(result.text());
  ReplicatedTimers& place = place_for(kept);
  const std::size_t before = short_.bytes();
  (&place == &long_ ? short_ : long_).cancel(command.key);  // it may be there, expired
  if (command.since) time = time_after(time, kDelayMax);
  place.set(command.key, time_after(time, command.lifetime), kept);
  add_to_share(command.key, short_.bytes() - before);
}

void IdempotencyKeys::add_to_share(std::string_view key, std::size_t bytes) {
  if (bytes == 0) return;
  auto share = shares_.find(owner_of(key));
  if (share == shares_.end()) share = shares_.emplace(owner_of(key), 0).first;
  share->second += bytes;
  if (share->second == 0) shares_.erase(share);
}

std::size_t IdempotencyKeys::share_of_owner(std::string_view key) const {
  const auto share = shares_.find(owner_of(key));
  return share == shares_.end() ? 0 : share->second;
}

ReplicatedTimers& IdempotencyKeys::place_for(std::string_view kept) {
  constexpr std::size_t kShortBytesMax =
      sizeof(KeyedCommand::fingerprint) + sizeof(KeyVerdict) + 32;
  return kept.size() > kShortBytesMax ? long_ : short_;
}

void IdempotencyKeys::collect(std::int64_t time) {
  constexpr int kDroppedMax = 4;  // more than come between two calls, and too few to block the loop
  for (int dropped = 0; dropped < kDroppedMax; ++dropped) {
    if (long_.take_due(time, 0)) continue;
    const std::size_t before = short_.bytes();
    const std::optional<ReplicatedTimers::Fired> expired = short_.take_due(time, 0);
    if (!expired) return;
    add_to_share(expired->key, short_.bytes() - before);
  }
}

std::optional<std::int64_t> IdempotencyKeys::expiry_that_frees(std::size_t bytes) const {
  constexpr std::size_t kResultsAtOnce = 4096;  // more would block the loop
  return long_.deadline_of_first(kResultsAtOnce, bytes);
}

void IdempotencyKeys::drop_results(std::int64_t expiry) {
  for (auto first = long_.first_deadline(); first && *first <= expiry;
       first = long_.first_deadline()) {
    ReplicatedTimers::Fired key = long_.take_due(*first, sizeof(KeyedCommand::fingerprint)).value();
    short_.set(key.key, *first, key.command.append(keyed_result(KeyVerdict::dropped).text()));
    add_to_share(key.key, ReplicatedTimers::bytes_of(key.key, key.command));
  }
}

std::unique_ptr<StateImage> IdempotencyKeys::image() const {
  return std::make_unique<BothImages>(long_.image(), short_.image());
}

std::unique_ptr<StateImage> IdempotencyKeys::image_to_compare(std::int64_t time) const {
  constexpr std::size_t kBytes = sizeof(KeyedCommand::fingerprint);
  return std::make_unique<BothImages>(long_.image_to_compare(time, kBytes),
                                      short_.image_to_compare(time, kBytes));
}

Task<> IdempotencyKeys::read(SnapshotReader& in, std::uint64_t count) {
  return ReplicatedTimers::read_into(
      in, count, [this](std::string_view key, std::string_view kept) -> ReplicatedTimers& {
        ReplicatedTimers& place = place_for(kept);
        if (&place == &short_) add_to_share(key, ReplicatedTimers::bytes_of(key, kept));
        return place;
      });
}

}  // namespace coracle::raft
