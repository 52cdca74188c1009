#include <coracle/net/core/held_bytes.h>

#include <cerrno>
#include <chrono>
#include <vector>

#include <coracle/net/core/back_end.h>
#include <coracle/runtime/core/loop.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/run/limit_reports.h>

namespace coracle::net {

using runtime_detail::ScopeGuard;

namespace {

constexpr Duration kLookAtHoldersEvery = std::chrono::milliseconds(250);
// Progress is so many bytes within this time. A kernel acknowledges what a slow program reads only
// after many seconds, so readers have longer.
constexpr std::uint32_t kProgressBytes = 5000;
constexpr Duration kProgressTime = std::chrono::seconds(5);
constexpr Duration kProgressTimeOfReaders = std::chrono::seconds(15);
constexpr std::size_t kBudgetsBeforeRefusal = 8;

}  // namespace

struct HeldBytes::Wish {
  Share& share;
  std::size_t bytes;
  Use use;
  Event granted{};
};

// ---- One connection ----

bool HeldBytes::Share::try_take(std::size_t bytes, Use use) {
  if (!has_room(bytes, use)) return false;
  hold(bytes_ + bytes);
  return true;
}

Task<> HeldBytes::Share::take(std::size_t bytes, Use use) {
  if (try_take(bytes, use)) co_return;
  Wish wish{*this, bytes, use};
  const auto place = all_.wishes_.insert(all_.wishes_.end(), &wish);
  const ScopeGuard at_end([&] {
    if (Loop::current().tearing_down()) return;  // see forget_all()
    if (!wish.granted.is_set()) all_.wishes_.erase(place);
    all_.watch();
  });
  all_.grant_wishes();
  all_.watch();
  const LimitWait wait(all_.option_, stream_.peer_name());
  try {
    co_await wish.granted.wait();
  } catch (const Canceled&) {
    if (wish.granted.is_set()) remove(bytes);
    throw;
  }
}

Task<HeldBytes::Part> HeldBytes::Share::reserve(std::size_t bytes) {
  Part part(*this, 0);
  co_await take(bytes, Use::response);
  part.bytes_ = bytes;
  co_return part;
}

bool HeldBytes::Share::refuses_large(std::size_t bytes, const void* common) const {
  if (is_exempt_ || all_.common_.contains(common) || !all_.is_beyond(kBudgetsBeforeRefusal) ||
      all_.fits_among_equals(*this, bytes_ + common_ + bytes))
    return false;
  report_refusal(all_.option_, stream_.peer_name());
  return true;
}

void HeldBytes::Share::update(std::size_t bytes, std::size_t common) {
  if (Loop::current().tearing_down()) return all_.forget_all();
  const std::size_t before = counted_ + common_;
  count(bytes, common);
  const bool shrinks = counted_ + common_ < before;
  const bool is_over = shrinks && all_.bytes_ <= all_.bytes_max_;
  if (is_over || (all_.exceeds_ == this && counted_ == 0)) all_.exceeds_ = nullptr;
  // A backlog of thousands of short messages may go at once. The timer grants what this leaves.
  const bool frees_much = !holds_much() || (counted_ + common_) / kFreeBytes < before / kFreeBytes;
  if (shrinks && frees_much) all_.grant_wishes();
  all_.watch();
}

void HeldBytes::Share::count(std::size_t bytes, std::size_t common) {
  const std::size_t before = counted_ + common_;
  const std::size_t others = all_.bytes_ - counted_;
  bytes_ = bytes;
  counted_ = bytes > kFreeBytes && !is_exempt_ ? bytes : 0;
  common_ = common;
  all_.set_bytes(others + counted_);
  const std::size_t after = counted_ + common_;
  largest_ = after > before ? std::max(largest_, after - before) : std::min(largest_, after);
  if (before > 0 && after == 0) all_.holders_.erase(place_);
  if (before > 0 || after == 0) return;
  place_ = all_.holders_.insert(all_.holders_.end(), this);
  progressed_at_ = kNever;
}

void HeldBytes::Share::exempt() {
  is_exempt_ = true;
  update(bytes_, common_);
}

std::optional<std::uint32_t> HeldBytes::Share::awaited_traffic() {
  if (output_ != nullptr) return output_->bytes_read();
  if (received_ != nullptr) return is_receiving_ ? std::optional(*received_) : std::nullopt;
  if (is_receiving_ || stream_.unsent_bytes() > 0) return stream_.traffic();
  return std::nullopt;
}

void HeldBytes::Share::note_progress() {
  const std::optional<std::uint32_t> traffic = awaited_traffic();
  if (traffic && progressed_at_ != kNever && *traffic - traffic_ < kProgressBytes) return;
  traffic_ = traffic.value_or(0);
  progressed_at_ = traffic ? now() : kNever;
}

void HeldBytes::Share::break_connection() {
  is_broken_ = true;
  report_refusal(all_.option_, stream_.peer_name());
  if (const std::uint64_t count = all_.broken_.count()) {
    log_warn("{} peer={} reason=\"{}: {} bytes are waiting\" count={}", all_.event_,
             stream_.peer_name(), all_.fault_, bytes_ + common_, count);
  }
  if (output_ != nullptr) {
    output_->stop_sending();
  } else if (received_ == nullptr) {
    stream_.stop_sending(ENOBUFS);
  }
  if (give_up_) give_up_();
}

// ---- One message ----

void HeldBytes::Part::join() {
  HeldBytes& all = share_->all_;
  const auto [message, is_new] = all.common_.try_emplace(common_, Common{.bytes = bytes_});
  ++message->second.parts;
  if (is_new) all.set_bytes(all.bytes_ + bytes_);
  share_->update(share_->bytes_, share_->common_ + bytes_);
}

void HeldBytes::Part::leave() {
  Share* const share = std::exchange(share_, nullptr);
  if (Loop::current().tearing_down()) return;  // its task may be that of another connection
  if (common_ == nullptr) return share->remove(bytes_);
  HeldBytes& all = share->all_;
  if (const auto message = all.common_.find(common_); --message->second.parts == 0) {
    all.set_bytes(all.bytes_ - message->second.bytes);
    all.common_.erase(message);
  }
  share->update(share->bytes_, share->common_ - bytes_);
}

// ---- All connections ----

HeldBytes::HeldBytes(std::size_t bytes_max, std::string_view fault, std::string_view event,
                     std::string_view option)
    : bytes_max_(bytes_max), fault_(fault), event_(event), option_(option) {}

// The process dies, and its tasks end in any order. A simulation may use the server again.
void HeldBytes::forget_all() {
  bytes_ = 0;
  holders_.clear();
  common_.clear();
  wishes_.clear();
  exceeds_ = nullptr;
  watch();
}

void HeldBytes::set_bytes(std::size_t bytes) {
  Tally& of_loop = BackEnd::current().statistics().held_bytes;
  of_loop.set(of_loop.value() + bytes - std::exchange(bytes_, bytes));
}

std::size_t HeldBytes::bytes_beside(const Share& share) const {
  return exceeds_ == nullptr || exceeds_ == &share ? bytes_ : bytes_ - exceeds_->counted_;
}

bool HeldBytes::is_beyond(std::size_t times) const {
  if (bytes_ / times <= bytes_max_) return false;
  std::size_t largest = exceeds_ == nullptr ? 0 : exceeds_->counted_;
  for (const Share* holder : holders_) largest = std::max(largest, holder->largest_);
  return (bytes_ - std::min(largest, bytes_)) / times > bytes_max_;
}

// `size`: of all that `share` would then hold.
bool HeldBytes::fits_among_equals(const Share& share, std::size_t size) const {
  std::size_t sum = size;
  for (const Share* holder : holders_) {
    if (sum > bytes_max_ / 4) break;
    if (holder != &share) sum += std::min(holder->counted_ + holder->common_, size);
  }
  return sum <= bytes_max_ / 4;
}

bool HeldBytes::admits(const Share& share, std::size_t bytes, Use use) const {
  const std::size_t size = share.bytes_ + share.common_ + bytes;
  if (size <= kFreeBytes || share.is_exempt_) return true;
  const bool fits = use == Use::response
                        ? bytes <= kFreeBytes || !is_beyond(1)
                        : exceeds_ == &share || bytes_beside(share) + bytes <= bytes_max_;
  return fits || fits_among_equals(share, size);
}

// Thousands may wait, so it looks only at those that ask for less than the ones before them.
void HeldBytes::grant_wishes() {
  std::size_t too_much = SIZE_MAX;
  for (auto place = wishes_.begin(); place != wishes_.end();) {
    Wish& wish = **place;
    if (wish.bytes >= too_much || !admits(wish.share, wish.bytes, wish.use)) {
      if (wish.use == Use::response || exceeds_ != nullptr) {
        too_much = std::min(too_much, wish.bytes);
        ++place;
        continue;
      }
      exceeds_ = &wish.share;
    }
    wish.share.count(wish.share.bytes_ + wish.bytes, wish.share.common_);
    wish.granted.set();
    place = wishes_.erase(place);
  }
}

void HeldBytes::watch() {
  const bool is_needed = is_room_scarce() || !wishes_.empty();
  if (is_needed == armed()) return;
  runtime_detail::TimerHeap& timers = Loop::current().timers();
  is_needed ? timers.arm(*this, deadline_after(now(), kLookAtHoldersEvery)) : timers.disarm(*this);
}

// A broken connection frees its bytes when its tasks run next.
void HeldBytes::expired() {
  grant_wishes();
  const bool is_lacking = is_room_lacking();
  for (Share* holder : std::vector(holders_.begin(), holders_.end())) {
    if (holder->is_broken_) continue;
    holder->note_progress();
    const Duration allowed = holder->is_receiving_ ? kProgressTime : kProgressTimeOfReaders;
    if (is_lacking && holder->progressed_at_ <= now() - allowed) holder->break_connection();
  }
  watch();
}

}  // namespace coracle::net
