#include <coracle/runtime/signals.h>

#include <algorithm>
#include <utility>

#include <coracle/runtime/check.h>
#include <coracle/runtime/core/loop.h>

namespace coracle {

Signals::Signals(std::initializer_list<int> numbers) {
  runtime_detail::BackEnd& back_end = Loop::current().back_end();
  for (const int number : numbers) watches_.push_back(back_end.watch_signal(number, *this));
}

Signals::~Signals() {
  CORACLE_CHECK(waiter_ == nullptr,
                "a Signals object must not be destroyed while a task waits for it");
}

NextSignalOperation Signals::next() { return NextSignalOperation(*this); }

void Signals::signaled(int number) {
  if (waiter_ != nullptr) {
    waiter_->number_ = number;
    std::exchange(waiter_, nullptr)->complete();
  } else if (std::find(arrived_.begin(), arrived_.end(), number) == arrived_.end()) {
    arrived_.push_back(number);
  }
}

bool NextSignalOperation::try_complete() {
  signals_.home_.check("a Signals object");
  if (signals_.arrived_.empty()) return false;
  number_ = signals_.arrived_.front();
  signals_.arrived_.pop_front();
  return true;
}

void NextSignalOperation::start() {
  CORACLE_CHECK(signals_.waiter_ == nullptr,
                "two tasks must not wait for a Signals object at the same time");
  signals_.waiter_ = this;
}

void NextSignalOperation::on_cancel() {
  signals_.waiter_ = nullptr;
  finish_canceled();
}

void NextSignalOperation::on_tear_down() {
  if (waiting()) signals_.waiter_ = nullptr;
  if (completed()) signals_.arrived_.push_front(number_);
}

}  // namespace coracle
