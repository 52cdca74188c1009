#include <coracle/net/core/held_bytes.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdint>
#include <iterator>
#include <utility>
#include <vector>

#include <coracle/runtime/core/loop.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/log.h>

namespace coracle::net {
namespace {

constexpr Duration kLookAtHoldersEvery = std::chrono::milliseconds(250);
// Progress is so many bytes within this time. A kernel acknowledges what a slow program reads only
// after many seconds, so readers have longer.
constexpr std::uint32_t kProgressBytes = 5000;
constexpr Duration kProgressTime = std::chrono::seconds(5);
constexpr Duration kProgressTimeOfReaders = std::chrono::seconds(15);
constexpr Duration kGuessEvery = std::chrono::seconds(1);
constexpr Duration kGuessLasts = std::chrono::seconds(5);
// Multiples of the limit.
constexpr std::size_t kGuessesUpTo = 4;
constexpr std::size_t kResponsesUpTo = 8;

}  // namespace

struct HeldBytes::Wish {
  Share& share;
  std::size_t bytes;
  const Estimate* estimate = nullptr;  // of a guess
  Event granted{};

  [[nodiscard]] Use use() const { return estimate == nullptr ? Use::request : Use::guess; }
};

HeldBytes::Share::Share(HeldBytes& all, Stream& stream, std::function<void()> give_up)
    : all_(all), stream_(stream), give_up_(std::move(give_up)) {}

HeldBytes::Share::~Share() { update(0, 0); }

bool HeldBytes::Share::try_take(std::size_t bytes, Use use) {
  if (all_.has_its_half(*this, bytes)) return false;
  if (!all_.admits(*this, bytes, use)) return false;
  count_more(bytes, use);
  all_.watch();
  return true;
}

Task<> HeldBytes::Share::take(std::size_t bytes) {
  Wish wish{*this, bytes};
  co_await wait_for(wish);
}

Task<std::size_t> HeldBytes::Share::take_guess(const Estimate& estimate) {
  Wish wish{*this, estimate.bytes(), &estimate};
  co_await wait_for(wish);
  co_return wish.bytes;
}

Task<> HeldBytes::Share::wait_for(Wish& wish) {
  const auto place = all_.wishes_.insert(all_.wishes_.end(), &wish);
  const ScopeGuard at_end([&] {
    if (!wish.granted.is_set()) all_.wishes_.erase(place);
    all_.watch();
  });
  all_.grant_wishes();
  all_.watch();
  try {
    co_await wish.granted.wait();
  } catch (const Canceled&) {
    if (wish.granted.is_set())
      wish.use() == Use::guess ? end_guess(wish.bytes) : remove(wish.bytes);
    throw;
  }
}

bool HeldBytes::Share::add(std::size_t bytes) {
  const bool may_be_refused = bytes > kFreeBytes && !is_exempt_ && all_.exceeds_ != this;
  if (may_be_refused && all_.is_beyond(kResponsesUpTo - (all_.has_its_half(*this, bytes) ? 1 : 0)))
    return false;
  hold(bytes_ + bytes);
  return true;
}

void HeldBytes::Share::update(std::size_t bytes, std::size_t guessed) {
  const std::size_t before = counted_;
  count(bytes, guessed);
  const bool shrinks = counted_ < before;
  const bool is_over = shrinks && all_.bytes_ <= all_.bytes_max_;
  if (is_over || (all_.exceeds_ == this && counted_ == 0)) all_.exceeds_ = nullptr;
  if (shrinks) all_.grant_wishes();
  all_.watch();
}

void HeldBytes::Share::count(std::size_t bytes, std::size_t guessed) {
  if (is_exempt_) bytes = guessed = 0;
  if (guessed_ == 0 && guessed > 0) guessed_at_ = now();
  bytes_ = bytes;
  guessed_ = guessed;
  const std::size_t before =
      std::exchange(counted_, bytes + guessed > kFreeBytes ? bytes + guessed : 0);
  all_.bytes_ = all_.bytes_ - before + counted_;
  if (before > 0 && counted_ == 0) all_.holders_.erase(place_);
  if (before > 0 || counted_ == 0) return;
  place_ = all_.holders_.insert(all_.holders_.end(), this);
  progressed_at_ = kNever;
}

void HeldBytes::Share::count_more(std::size_t bytes, Use use) {
  use == Use::guess ? count(bytes_, guessed_ + bytes) : count(bytes_ + bytes, guessed_);
}

void HeldBytes::Share::exempt() {
  is_exempt_ = true;
  update(0, 0);
}

void HeldBytes::Share::note_progress() {
  const std::uint32_t traffic = received_ != nullptr ? *received_ : stream_.traffic();
  const bool is_awaited = is_receiving_ || (received_ == nullptr && stream_.unsent_bytes() > 0);
  if (is_awaited && progressed_at_ != kNever && traffic - traffic_ < kProgressBytes) return;
  traffic_ = traffic;
  progressed_at_ = now();
}

void HeldBytes::Share::break_connection() {
  is_broken_ = true;
  if (const std::uint64_t count = all_.broken_.count()) {
    log_warn("{} peer={} reason=\"{}: {} bytes are waiting\" count={}", all_.event_,
             stream_.peer_name(), all_.fault_, bytes_, count);
  }
  if (received_ == nullptr) stream_.stop_sending(ENOBUFS);
  if (give_up_) give_up_();
}

// One connection alone may hold any amount.
bool HeldBytes::is_beyond(std::size_t times) const {
  if (bytes_ / times <= bytes_max_) return false;
  std::size_t largest = 0;
  for (const Share* holder : holders_) largest = std::max(largest, holder->counted_);
  return (bytes_ - largest) / times > bytes_max_;
}

// Each other stream counts as no larger than this one, and one alone holds up nothing.
bool HeldBytes::has_its_half(const Share& share, std::size_t bytes) const {
  if (share.received_ == nullptr || share.bytes_ > kFreeBytes || exceeds_ == &share ||
      bytes <= kFreeBytes || !is_room_scarce())
    return false;
  std::size_t held = 0;
  for (const Share* holder : holders_) {
    if (holder != &share && &holder->stream_ == &share.stream_)
      held += std::min(holder->bytes_, bytes);
  }
  return held > std::max(bytes, bytes_max_ / 2);
}

// The one that exceeds the limit may read its request to the end, but not begin further calls.
bool HeldBytes::admits(const Share& share, std::size_t bytes, Use use) const {
  const std::size_t size = share.bytes_ + share.guessed_ + bytes;
  if (size <= kFreeBytes || share.is_exempt_) return true;
  if (bytes_beside(share) + bytes <= bytes_max_) return true;
  if (exceeds_ == &share && use == Use::request) return true;
  std::size_t among_equals = size;
  for (const Share* holder : holders_) {
    if (among_equals > bytes_max_ / 4) break;
    if (holder != &share) among_equals += std::min(holder->counted_, size);
  }
  return among_equals <= bytes_max_ / 4;
}

bool HeldBytes::is_room_lacking(const Stream* connection) const {
  return is_beyond(1) || std::ranges::any_of(wishes_, [&](const Wish* wish) {
           return &wish->share.stream_ == connection || !has_its_half(wish->share, wish->bytes);
         });
}

void HeldBytes::grant_wishes() {
  for (auto wish = wishes_.begin(); wish != wishes_.end();) {
    if ((*wish)->estimate != nullptr) (*wish)->bytes = (*wish)->estimate->bytes();
    if (has_its_half((*wish)->share, (*wish)->bytes)) {
      ++wish;
      continue;
    }
    const bool fits = admits((*wish)->share, (*wish)->bytes, (*wish)->use());
    wish = fits || exceeds_ == nullptr ? grant(wish, /*exceeds=*/!fits) : std::next(wish);
  }
}

std::list<HeldBytes::Wish*>::iterator HeldBytes::grant(std::list<Wish*>::iterator wish,
                                                       bool exceeds) {
  Share& share = (*wish)->share;
  if (exceeds) {
    exceeds_ = &share;
    exceeds_since_ = now();
  }
  share.count_more((*wish)->bytes, (*wish)->use());
  (*wish)->granted.set();
  return wishes_.erase(wish);
}

void HeldBytes::watch() {
  const bool is_needed = is_room_scarce() || !wishes_.empty();
  if (is_needed == armed()) return;
  TimerHeap& timers = Loop::current().timers();
  is_needed ? timers.arm(*this, deadline_after(now(), kLookAtHoldersEvery)) : timers.disarm(*this);
}

// A broken connection frees its bytes when its tasks run next.
void HeldBytes::expired() {
  const bool is_lacking = is_room_lacking(nullptr);
  for (Share* holder : std::vector(holders_.begin(), holders_.end())) {
    if (holder->is_broken_) continue;
    holder->note_progress();
    const Duration allowed = holder->is_receiving_ ? kProgressTime : kProgressTimeOfReaders;
    if (is_lacking && now() - holder->progressed_at_ >= allowed) holder->break_connection();
    if (holder->guessed_ > 0 && now() - holder->guessed_at_ >= kGuessLasts) {
      holder->end_guess(holder->guessed_);
    }
  }
  grant_wishes();
  if (now() - exceeds_since_ >= kGuessEvery && !is_beyond(kGuessesUpTo)) {
    const auto guess = std::ranges::find_if(wishes_, [this](const Wish* wish) {
      return wish->use() == Use::guess && !has_its_half(wish->share, wish->bytes);
    });
    if (guess != wishes_.end()) grant(guess, /*exceeds=*/true);
  }
  watch();
}

}  // namespace coracle::net
