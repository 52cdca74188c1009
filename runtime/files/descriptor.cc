#include <coracle/runtime/descriptor.h>

#include <utility>

#include <coracle/runtime/check.h>
#include <coracle/runtime/core/back_end.h>

namespace coracle {

using runtime_detail::DescriptorOwner;
using runtime_detail::WatchedDescriptor;

namespace {

// Looking whether a descriptor is still open costs a system call.
#if defined(CORACLE_DEBUG_CHECKS)
constexpr bool kLooksEachTime = true;
#else
constexpr bool kLooksEachTime = false;
#endif

}  // namespace

WatchedDescriptor::~WatchedDescriptor() {
  check_thread();
  CORACLE_CHECK(reading_.waiter == nullptr && writing_.waiter == nullptr,
                "a Descriptor must not be closed while a task waits for it");
}

void WatchedDescriptor::wait(DescriptorWait& waiter) {
  Way& way = way_of(waiter);
  CORACLE_CHECK(way.waiter == nullptr,
                "two tasks must not wait until the same Descriptor is readable, or writable");
  way.waiter = &waiter;
  const bool begins = !std::exchange(way.watched, true);
  CORACLE_CHECK(!(begins || kLooksEachTime) || is_still_open(),
                "a descriptor must not be closed by somebody else while a Descriptor watches it: "
                "close the Descriptor before, and make a new one for the next number");
  if (begins) watch(reading_.watched, writing_.watched);
}

// Goes on watching while somebody comes back to wait: stopping and starting cost system calls.
void WatchedDescriptor::report(bool readable, bool writable) {
  const auto wake = [](Way& way) {
    way.watched = way.waiter != nullptr;
    if (way.watched) std::exchange(way.waiter, nullptr)->complete();
  };
  if (readable) wake(reading_);
  if (writable) wake(writing_);
  watch(reading_.watched, writing_.watched);
}

bool DescriptorWait::try_complete() {
  descriptor_.check_thread();
  return false;
}

void DescriptorWait::start() { descriptor_.wait(*this); }

void DescriptorWait::on_cancel() {
  descriptor_.stop_waiting(*this);
  finish_canceled();
}

void DescriptorWait::on_tear_down() {
  if (waiting()) descriptor_.stop_waiting(*this);
}

const char* DescriptorWait::waits_for() const {
  return what_ == For::readable ? "a readable descriptor" : "a writable descriptor";
}

Descriptor Descriptor::own(int number) {
  return Descriptor(Loop::current().back_end().watch_descriptor(number, DescriptorOwner::us));
}

Descriptor Descriptor::borrow(int number) {
  return Descriptor(
      Loop::current().back_end().watch_descriptor(number, DescriptorOwner::somebody_else));
}

DescriptorWait Descriptor::wait_until(DescriptorWait::For what) {
  CORACLE_CHECK(is_open(), "a Descriptor must not be used after it was closed or moved from");
  return DescriptorWait(*watched_, what);
}

}  // namespace coracle
