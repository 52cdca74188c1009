// Oneshot<T>: awaiting a result from another thread.
//
//   Oneshot<Digest> digest;
//   pool.submit([sender = digest.sender(), file]() mutable { sender.complete(hash(file)); });
//   Digest found = co_await digest.receive();
#pragma once

#include <atomic>
#include <exception>
#include <memory>
#include <system_error>
#include <utility>

#include <coracle/runtime/core/outcome.h>
#include <coracle/runtime/core/wait_list.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/post.h>

namespace coracle {

template <class T = void>
class Oneshot;

namespace oneshot_detail {

// The state that both sides share. `outcome` belongs to the sender until it posts, and to the loop
// afterwards. `home` always belongs to the loop.
template <class T>
struct Block {
  explicit Block(LoopRef receiving) : loop(std::move(receiving)) {}

  LoopRef loop;
  runtime_detail::Outcome<T> outcome;
  Oneshot<T>* home = nullptr;
  std::atomic<bool> abandoned = false;
};

}  // namespace oneshot_detail

// The other thread's side. Movable. Only one thread at a time may use it. Either side may be
// destroyed first.
template <class T>
class OneshotSender {
 public:
  OneshotSender(OneshotSender&&) noexcept = default;
  OneshotSender& operator=(OneshotSender&& other) noexcept {
    if (this != &other) {
      drop();
      block_ = std::move(other.block_);
    }
    return *this;
  }
  OneshotSender(const OneshotSender&) = delete;
  OneshotSender& operator=(const OneshotSender&) = delete;
  // If nothing was sent, receive() throws Error (std::errc::owner_dead).
  ~OneshotSender() { drop(); }

  // Sends the result.
  //   Returns    true if the loop accepted it: it arrives unless the loop or the Oneshot ends
  //              first. False if the loop has ended: the result is lost.
  //   Requires   that nothing was sent before.
  template <class... Args>
    requires runtime_detail::Outcome<T>::template
  kCompletes<Args...> bool complete(Args&&... value) {
    check_open();
    block_->outcome.complete(std::forward<Args>(value)...);
    return send();
  }

  // Sends an exception instead, which receive() throws. Returns and requires the same.
  bool fail(std::exception_ptr failure) {
    check_open();
    block_->outcome.fail(std::move(failure));
    return send();
  }

  // True once the Oneshot is destroyed: nobody needs the result any more. False after sending.
  [[nodiscard]] bool abandoned() const {
    return block_ != nullptr && block_->abandoned.load(std::memory_order_relaxed);
  }

 private:
  friend class Oneshot<T>;
  explicit OneshotSender(std::shared_ptr<oneshot_detail::Block<T>> block)
      : block_(std::move(block)) {}

  void check_open() const {
    CORACLE_CHECK(block_ != nullptr,
                  "a OneshotSender must send only once, and not after it was moved from");
  }
  void drop() {
    if (block_ == nullptr) return;
    fail(std::make_exception_ptr(
        Error(std::make_error_code(std::errc::owner_dead), "receive from another thread")));
  }
  bool send() {
    std::shared_ptr<oneshot_detail::Block<T>> block = std::move(block_);
    const LoopRef loop = block->loop;
    return loop.post([block = std::move(block)] {
      if (block->home != nullptr) block->home->arrived();
    });
  }

  std::shared_ptr<oneshot_detail::Block<T>> block_;
};

// The loop's side. Belongs to the loop on which it was created. May be destroyed before the sender.
template <class T>
class Oneshot {
 public:
  class Receive;

  //   Requires   a current loop.
  Oneshot() : block_(std::make_shared<oneshot_detail::Block<T>>(current_loop_ref())) {
    block_->home = this;
  }
  Oneshot(const Oneshot&) = delete;
  Oneshot& operator=(const Oneshot&) = delete;
  ~Oneshot() {
    block_->home = nullptr;
    block_->abandoned.store(true, std::memory_order_relaxed);
  }

  // The other side, for another thread.
  //   Requires   that sender() was not called before.
  [[nodiscard]] OneshotSender<T> sender() {
    CORACLE_CHECK(!sender_made_, "a Oneshot must have only one sender");
    sender_made_ = true;
    return OneshotSender<T>(block_);
  }

  // Waits for the result.
  //   Returns    the value given to the sender's complete().
  //   Throws     the exception given to the sender's fail(); Error (std::errc::owner_dead) if the
  //              sender was destroyed without sending.
  //   Canceled   throws; you can call receive() again, because the result may still come. If the
  //              result came first, returns it.
  //   Borrows    this Oneshot.
  //   Requires   that no other task is waiting, and that the result has not been taken.
  [[nodiscard]] Receive receive() { return Receive(*this); }

 private:
  friend class OneshotSender<T>;

  void arrived() {
    arrived_ = true;
    Receive* receiver = receivers_.pop_front();
    if (receiver == nullptr) return;
    taking_.push_back(*receiver);
    receiver->finish();
  }

  std::shared_ptr<oneshot_detail::Block<T>> block_;
  runtime_detail::WaitList<Receive> receivers_;  // at most one
  runtime_detail::WaitList<Receive> taking_;     // woken, but its fiber has not run yet
  bool sender_made_ = false;
  bool arrived_ = false;
};

template <class T>
class [[nodiscard]] Oneshot<T>::Receive final : public runtime_detail::Waiter {
 public:
  static constexpr const char* kObject = "the receiving side of a Oneshot";
  static constexpr bool kSelectable = true;

  explicit Receive(Oneshot& oneshot) : remote_(&oneshot) {}

  bool try_complete() {
    if (!remote_->arrived_) return false;
    remote_->taking_.push_back(*this);
    return true;
  }
  void start() {
    CORACLE_CHECK(remote_->receivers_.empty(),
                  "two tasks must not wait for a Oneshot at the same time");
    remote_->receivers_.push_back(*this);
  }
  T take() {
    unlink();
    return remote_->block_->outcome.take();
  }
  [[nodiscard]] const char* waits_for() const override { return "another thread"; }

 private:
  friend class Oneshot;
  void finish() { complete(); }

  Oneshot* remote_;
};

}  // namespace coracle
