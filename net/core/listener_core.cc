#include <coracle/net/core/listener_core.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <utility>

#include <coracle/net/core/back_end.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/core/loop.h>
#include <coracle/runtime/error.h>

namespace coracle::net {

bool PendingAccept::try_complete() {
  listener_->home_.check("the listener", listener_->name());
  if (!listener_->is_listening_) listener_->listen_again();
  listener_->is_listening_ = true;
  return listener_->first_ == nullptr && listener_->has_turn() && listener_->accept_into(*this);
}

void PendingAccept::start() { listener_->add(*this); }

StreamCore& PendingAccept::take_core() {
  if (core_ == nullptr) throw Error(error_, "accept", listener_->name());
  return *std::exchange(core_, nullptr);
}

void PendingAccept::on_cancel() {
  listener_->remove(*this);
  finish_canceled();
}

void PendingAccept::on_tear_down() {
  if (waiting()) listener_->remove(*this);
  if (core_ != nullptr) std::exchange(core_, nullptr)->release();
}

ListenerCore::~ListenerCore() {
  CORACLE_CHECK(first_ == nullptr,
                "a listener must not be destroyed while an accept is in progress");
}

void ListenerCore::stop_listening() {
  CORACLE_CHECK(first_ == nullptr, "a listener must not stop while an accept is in progress");
  if (std::exchange(watching_, false)) watch(false);
  if (std::exchange(is_listening_, false)) close_socket();
}

// Limits the accepts per pass. After that the fiber waits until the socket is reported again;
// otherwise a burst of new connections would delay the existing ones. A loop that is behind takes
// them in proportion to its other work: they then wait in the kernel's queue, and not in front of
// every step of every other client. Beside a ready branch of select(), an accept never waits for
// that report, so one that was refused gets a turn in the next pass.
bool ListenerCore::has_turn() {
  constexpr std::uint64_t kAcceptedPerPass = 8;
  constexpr std::uint64_t kResumptionsPerAccept = 64;
  const Loop& loop = Loop::current();
  if (std::exchange(pass_, loop.pass()) != loop.pass()) {
    const std::uint64_t work = loop.resumptions() - std::exchange(resumptions_, loop.resumptions());
    turns_ = kAcceptedPerPass;
    if (loop.is_behind()) turns_ = std::min(turns_, work / kResumptionsPerAccept);
    if (turns_ == 0 && was_refused_) turns_ = 1;
  }
  was_refused_ = turns_ == 0;
  if (was_refused_) return false;
  --turns_;
  return true;
}

// Returns whether the waiter has its result: a connection, or an error that is not EAGAIN.
bool ListenerCore::accept_into(PendingAccept& waiter) {
  waiter.core_ = try_accept(waiter.error_);
  if (waiter.core_ == nullptr && waiter.error_ == EAGAIN) return false;
  Statistics& statistics = BackEnd::current().statistics();
  (waiter.core_ != nullptr ? statistics.accepted : statistics.accept_failures).add();
  return true;
}

// Watching continues between two accepts, because starting and stopping cost system calls. It stops
// when a connection arrives and no fiber is waiting.
void ListenerCore::connection_ready() {
  if (whole_ != this) return whole_->connection_ready();
  if (first_ == nullptr) {
    watching_ = false;
    watch(false);
  }
  while (first_ != nullptr) {
    PendingAccept& waiter = *first_;
    was_refused_ = false;
    if (!accept_into(waiter)) return;
    remove(waiter);
    waiter.complete();
  }
}

void ListenerCore::add(PendingAccept& waiter) {
  if (!std::exchange(watching_, true)) watch(true);
  (first_ == nullptr ? first_ : last_->next_) = &waiter;
  last_ = &waiter;
}

void ListenerCore::remove(PendingAccept& waiter) {
  PendingAccept* previous = nullptr;
  PendingAccept* at = first_;
  while (at != &waiter) previous = std::exchange(at, at->next_);
  (previous == nullptr ? first_ : previous->next_) = waiter.next_;
  if (last_ == &waiter) last_ = previous;
  waiter.next_ = nullptr;
}

}  // namespace coracle::net
