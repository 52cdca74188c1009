#include <coracle/runtime/select.h>

#include <algorithm>

#include <coracle/runtime/check.h>
#include <coracle/runtime/core/loop.h>

namespace coracle {

using runtime_detail::Leaf;

void Leaf::complete_as_branch() {
  if (phase_ == Phase::polled) {
    phase_ = Phase::completed;
    return;
  }
  CORACLE_CHECK(phase_ == Phase::branch,
                "an operation must be completed only once, while it waits");
  select_detail::Choice::branch_completed(*this);
}

namespace select_detail {

bool Choice::try_each(std::span<Slot> slots) {
  const auto off = std::ranges::remove(slots, nullptr, &Slot::leaf);
  slots_ = slots.first(slots.size() - off.size());
  for (const Slot& slot : slots_) {
    CORACLE_CHECK(!slot.leaf->completed() && !slot.leaf->waiting(),
                  "a branch of select() must not have been chosen before, nor be waiting "
                  "elsewhere: make a new one");
    slot.leaf->fiber_ = fiber();
  }
  Random& random = fiber()->loop().random();
  for (std::size_t tried = 0; tried < slots_.size(); ++tried) {
    Slot& slot = slots_[tried];
    const std::size_t left = slots_.size() - tried;
    if (left > 1) std::swap(slot, slots_[tried + random.below(left)]);
    const bool is_ready = slot.try_complete(*slot.leaf) || (left > 1 && poll(slot));
    if (!is_ready) continue;
    slot.leaf->phase_ = Phase::completed;
    chosen_ = &slot;
    return true;
  }
  return false;
}

// Beside a branch that is always ready, a socket would never be started, and so never be ready.
bool Choice::poll(const Slot& slot) {
  if (!slot.is_polled) return false;
  slot.leaf->phase_ = Phase::polled;
  slot.start(*slot.leaf);
  if (slot.leaf->completed()) return true;
  slot.leaf->on_tear_down();
  slot.leaf->phase_ = Phase::idle;
  return false;
}

// A timer may have become due since it was tried. Then it completes inside its start().
void Choice::start() {
  for (const Slot& slot : slots_) {
    if (chosen_ != nullptr) return;
    CORACLE_CHECK(!slot.leaf->waiting(), "a branch must be passed to select() only once");
    slot.leaf->phase_ = Phase::branch;
    slot.start(*slot.leaf);
  }
}

void Choice::branch_completed(Leaf& branch) {
  auto& choice = static_cast<Choice&>(*branch.fiber_->pending());
  branch.phase_ = Phase::completed;
  choice.chosen_ = &*std::ranges::find(choice.slots_, &branch, &Slot::leaf);
  choice.withdraw_waiting();
  choice.complete();
}

void Choice::withdraw_waiting() {
  for (const Slot& slot : slots_) {
    if (!slot.leaf->waiting()) continue;
    slot.leaf->on_tear_down();
    slot.leaf->phase_ = Phase::idle;
  }
}

void Choice::on_cancel() {
  withdraw_waiting();
  finish_canceled();
}

void Choice::on_tear_down() {
  withdraw_waiting();
  if (chosen_ != nullptr) chosen_->leaf->on_tear_down();
}

}  // namespace select_detail
}  // namespace coracle
