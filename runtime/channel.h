// Channel<T>: a bounded queue between fibers. To wait for several channels, see select.h.
#pragma once

#include <concepts>
#include <cstddef>
#include <optional>
#include <type_traits>
#include <utility>

#include <coracle/runtime/core/ring_buffer.h>
#include <coracle/runtime/core/wait_list.h>

namespace coracle {

// Values are received in the order in which they were accepted. Senders and receivers are served
// first come, first served: a value goes straight to the receiver that has waited longest. A
// channel of capacity 0 holds nothing: a sender waits until a receiver takes its value. Belongs to
// one loop. No task may be waiting in it when it is destroyed; close() makes them all return.
template <class T>
class Channel {
  static_assert(std::is_nothrow_move_constructible_v<T>,
                "moving a value must not throw: it would be lost on its way");

 public:
  class Send;
  class Receive;

  explicit Channel(std::size_t capacity) : capacity_(capacity) {}

  // Waits until there is room (or a receiver) and puts `value` in. GCC 12 destroys some temporaries
  // in a co_await expression twice: store the value in a variable first, then write
  // `co_await channel.send(std::move(v))`.
  //   Returns    true once the channel has accepted the value; false if the channel is closed, or
  //              is closed while the sender waits.
  //   Canceled   throws: the value is not in the channel. It is still in the operation, as after a
  //              refusal: to get it back, store the operation in a variable and call unsent(). A
  //              value that the channel has already accepted stays there.
  //   Borrows    this channel.
  [[nodiscard]] Send send(T value);

  // Waits for a value.
  //   Returns    the value; nothing once the channel is closed and empty.
  //   Canceled   throws without taking a value; if it already has one, returns it.
  //   Borrows    this channel.
  [[nodiscard]] Receive receive();

  // Puts `value`, or a copy of it, in the channel if there is room or a receiver is waiting.
  //   Returns    whether it did. If not (full or closed), `value` is unchanged.
  [[nodiscard]] bool try_send(T&& value) { return offer(value); }
  [[nodiscard]] bool try_send(const T& value)
    requires std::copy_constructible<T>
  {
    if (!has_room()) return false;  // so it makes no copy in vain
    T copy = value;
    return offer(copy);
  }

  // Takes a value if there is one.
  //   Returns    the value, or nothing.
  [[nodiscard]] std::optional<T> try_receive();

  // Accepts no more values. Values in the channel can still be received. Waiting senders are
  // refused, and waiting receivers get nothing. Closing it again has no effect. If there are
  // several senders, call it after a when_all() or a group of all of them.
  void close();

  [[nodiscard]] bool closed() const { return closed_; }
  // How many values it holds.
  [[nodiscard]] std::size_t size() const { return values_.size(); }
  [[nodiscard]] std::size_t capacity() const { return capacity_; }

 private:
  // Whether it would accept a value now.
  [[nodiscard]] bool has_room() const {
    return !closed_ && (!receivers_.empty() || values_.size() < capacity_);
  }
  // Moves `value` in, if it can.
  bool offer(T& value);
  // Takes the next value out, from the buffer or from a waiting sender.
  bool take_into(std::optional<T>& result);

  std::size_t capacity_;
  bool closed_ = false;
  runtime_detail::RingBuffer<T> values_;
  runtime_detail::WaitList<Send> senders_;       // empty unless the buffer is full
  runtime_detail::WaitList<Receive> receivers_;  // empty unless the buffer and senders_ are
};

template <class T>
class [[nodiscard]] Channel<T>::Send final : public runtime_detail::Waiter {
 public:
  // The value, after the operation returned false or threw Canceled.
  [[nodiscard]] T& unsent() { return value_; }

  // ---- Mechanism ----

  static constexpr const char* kObject = "a Channel";
  static constexpr bool kSelectable = true;

  Send(Channel& channel, T&& value) : channel_(&channel), value_(std::move(value)) {}

  bool try_complete() {
    accepted_ = channel_->offer(value_);
    return accepted_ || channel_->closed_;
  }
  void start() { channel_->senders_.push_back(*this); }
  [[nodiscard]] bool take() const { return accepted_; }
  [[nodiscard]] const char* waits_for() const override { return "room in a channel"; }

 private:
  friend class Channel;

  Channel* channel_;
  T value_;
  bool accepted_ = false;
};

template <class T>
class [[nodiscard]] Channel<T>::Receive final : public runtime_detail::Waiter {
 public:
  static constexpr const char* kObject = "a Channel";
  static constexpr bool kSelectable = true;

  explicit Receive(Channel& channel) : channel_(&channel) {}

  bool try_complete() { return channel_->take_into(result_) || channel_->closed_; }
  void start() { channel_->receivers_.push_back(*this); }
  [[nodiscard]] std::optional<T> take() { return std::move(result_); }
  [[nodiscard]] const char* waits_for() const override { return "a value from a channel"; }

 private:
  friend class Channel;

  Channel* channel_;
  std::optional<T> result_;
};

template <class T>
typename Channel<T>::Send Channel<T>::send(T value) {
  return Send(*this, std::move(value));
}

template <class T>
typename Channel<T>::Receive Channel<T>::receive() {
  return Receive(*this);
}

template <class T>
bool Channel<T>::offer(T& value) {
  if (!has_room()) return false;
  if (Receive* receiver = receivers_.pop_front()) {
    receiver->result_.emplace(std::move(value));
    receiver->complete();
  } else {
    values_.push_back(std::move(value));
  }
  return true;
}

template <class T>
std::optional<T> Channel<T>::try_receive() {
  std::optional<T> result;
  take_into(result);
  return result;
}

template <class T>
bool Channel<T>::take_into(std::optional<T>& result) {
  if (!values_.empty()) {
    result.emplace(std::move(values_.front()));
    values_.pop_front();
  }
  Send* sender = senders_.pop_front();
  if (sender == nullptr) return result.has_value();
  if (result.has_value()) {
    values_.push_back(std::move(sender->value_));
  } else {
    result.emplace(std::move(sender->value_));
  }
  sender->accepted_ = true;
  sender->complete();
  return true;
}

template <class T>
void Channel<T>::close() {
  closed_ = true;
  while (Send* sender = senders_.pop_front()) sender->complete();
  while (Receive* receiver = receivers_.pop_front()) receiver->complete();
}

}  // namespace coracle
