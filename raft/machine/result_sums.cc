#include <coracle/raft/machine/result_sums.h>

#include <xxhash.h>

#include <algorithm>
#include <string_view>

namespace coracle::raft {

// The texts of exceptions differ between C libraries.
std::uint64_t hash_of_outcome(LogIndex index, std::span<const std::byte> result,
                              const CommandEffects& effects) {
  constexpr std::string_view kThrown =
      "\xc1\x93\xaeinternal_error";  // service/typed/struct_machine.cc
  std::uint64_t hash = index;
  const auto add = [&hash](std::string_view bytes) {
    hash = XXH3_64bits_withSeed(bytes.data(), bytes.size(), hash);
  };
  const std::string_view text(reinterpret_cast<const char*>(result.data()), result.size());
  add(text.starts_with(kThrown) ? kThrown : text);
  for (const CommandEffects::Timer& timer : effects.timers) {
    hash += timer.after ? 2 * static_cast<std::uint64_t>(timer.after->count()) + 2 : 1;
    add(timer.key);
    add(timer.command.text());
  }
  for (const CommandEffects::Published& event : effects.events) {
    add(event.key);
    add(event.data.text());
  }
  return hash;
}

void ResultSums::add(LogIndex index, std::uint64_t hash) {
  if (index != last_ + 1) restart_after(index - 1);
  last_ = index;
  entries_.push_back(entries_.back() + hash);
  if (index - origin_ >= kEntriesKept) entries_.pop_front();
  if (index % kWindow != 0) return;
  windows_.push_back(entries_.back());
  if (windows_.size() > kWindowsKept) windows_.pop_front();
}

void ResultSums::restart_after(LogIndex index) {
  origin_ = last_ = index;
  entries_.assign(1, 0);
  windows_.assign(index % kWindow == 0 ? 1 : 0, 0);
}

std::optional<std::uint64_t> ResultSums::at(LogIndex index) const {
  if (index > last_) return std::nullopt;
  if (last_ - index < entries_.size()) return entries_[entries_.size() - 1 - (last_ - index)];
  const LogIndex back = (last_ - index) / kWindow;
  if (index % kWindow != 0 || back >= windows_.size()) return std::nullopt;
  return windows_[windows_.size() - 1 - back];
}

// The oldest eighth may be gone when the answer arrives.
ResultSums::Request ResultSums::limit(Request request) const {
  const auto back = [this](LogIndex kept) {
    return last_ - std::min(last_ - origin_, kept / 8 * 7);
  };
  request.first = std::max(request.first, back(kWindowsKept * kWindow));
  request.last = std::min(request.last, last_);
  request.exact_from = std::max(request.exact_from, back(kEntriesKept));
  return request;
}

ResultSums::Excerpt ResultSums::answer(const Request& request) const {
  const auto [first, last, exact_from, parts] = limit(request);
  Excerpt excerpt{.origin = origin_};
  for (LogIndex part = 0; first <= last && parts > 0 && part <= parts; ++part) {
    LogIndex index = first + (last - first) * part / parts;
    if (index < exact_from) {
      const LogIndex next = std::min((index + kWindow - 1) / kWindow * kWindow, exact_from);
      index = next <= last ? next : index / kWindow * kWindow;
    }
    const bool is_new = excerpt.sums.empty() || index > excerpt.sums.back().first;
    if (const auto sum = at(index); sum && is_new) excerpt.sums.emplace_back(index, *sum);
  }
  return excerpt;
}

ResultSums::Request SumSearch::next_request(const ResultSums& own) const {
  constexpr std::uint8_t kParts = 255;
  if (differs_by_ == 0) return own.limit({.first = agreed_, .last = own.last()});
  return own.limit({.first = agreed_, .last = differs_by_, .parts = kParts});
}

void SumSearch::learn(const ResultSums& own, const ResultSums::Request& asked,
                      const ResultSums::Excerpt& theirs) {
  if (is_over_ || theirs.origin < origins_.second) return;
  if (const std::pair origins(own.origin(), theirs.origin); origins != origins_) {
    is_over_ = differs_by_ != 0;
    if (is_over_) return;
    origins_ = origins;
    offset_.reset();
  }
  bool is_stuck = asked.parts > 1 && asked.first >= agreed_ && asked.last == differs_by_;
  for (const auto& [index, sum] : theirs.sums) {
    const std::optional<std::uint64_t> own_sum = own.at(index);
    if (!own_sum) continue;
    if (!offset_) {
      offset_ = sum - *own_sum;
      begin_ = agreed_ = index;
    }
    if (index <= agreed_ || (differs_by_ != 0 && index >= differs_by_)) continue;
    (sum - *own_sum == *offset_ ? agreed_ : differs_by_) = index;
    is_stuck = false;
  }
  is_over_ = is_stuck || differs_by_ == agreed_ + 1;
}

}  // namespace coracle::raft
