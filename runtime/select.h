// select(): waits for several channels, sockets and timers, and lets exactly one operation take
// effect.
//
//   const auto next = co_await select(orders.receive(), refunds.receive(), sleep_for(1s));
//   if (next.index() == 0) handle(std::get<0>(next));
#pragma once

#include <array>
#include <cstddef>
#include <span>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>

#include <coracle/runtime/core/leaf.h>
#include <coracle/runtime/tasks/awaited.h>

namespace coracle {

// An operation that can be a branch of select().
template <class Operation>
concept Selectable = requires { requires Operation::kSelectable; };

namespace select_detail {
template <class Given>
class Branch;
template <class... Given>
class Select;
}  // namespace select_detail

// Waits until one of the branches can take effect, and lets only that one. If several can, each has
// the same chance, so none starves. The choice comes from rng(), so a simulation repeats it.
//
// A branch is one of these operations, not a task:
// - send() or receive() of a Channel. With a closed channel, they are always ready, and have their
//   usual results: false, or nothing once the channel is empty. only_if() turns such a branch off.
// - sleep_for(), sleep_until(), or tick() of a Ticker. A time that has passed is ready like any
//   other branch. For a deadline that comes last, put try_for() around select().
// - wait() of an Event or a Completion, receive() of a Oneshot, or next() of Signals.
// - receive() or receive_batch() of a UdpSocket, accept() of a listener, or read() of a Stream or
//   a PipeReader.
//
// The other branches are as if they had never begun. If one is in a variable, you can pass it
// again, and a send still has its value in unsent(). The value of a temporary send is destroyed
// with it, so send a copy, or use a variable.
//   Returns    a std::variant, whose index() is that of the branch, with its result;
//              std::monostate for a branch without one.
//   Throws     what that branch throws.
//   Canceled   throws, and no branch has taken effect. If one had, returns its result.
//   Borrows    the branches that are in variables, and what each branch borrows.
//   Requires   that a branch that was chosen is not passed again.
template <class... Branches>
  requires(sizeof...(Branches) > 0 && (std::is_class_v<std::remove_reference_t<Branches>> && ...))
[[nodiscard]] select_detail::Select<Branches...> select(Branches&&... branches) {
  return select_detail::Select<Branches...>(std::in_place, std::forward<Branches>(branches)...);
}

// A branch for select() that is never chosen unless `condition` is true, like a nil channel in Go.
// If all branches are off, select() waits until it is canceled.
template <class Operation>
[[nodiscard]] select_detail::Branch<Operation> only_if(bool condition, Operation&& branch) {
  return select_detail::Branch<Operation>(std::forward<Operation>(branch), condition);
}

// ---- Mechanism ----

namespace select_detail {

// A branch without its type.
struct Slot {
  runtime_detail::Leaf* leaf = nullptr;  // null if the branch is off
  bool (*try_complete)(runtime_detail::Leaf&) = nullptr;
  void (*start)(runtime_detail::Leaf&) = nullptr;
  std::size_t index = 0;
  bool is_polled = false;
};

// The part of select() that does not depend on the types. The fiber waits in this operation, and
// each branch waits in its own place. The first branch that completes withdraws the others at once,
// before anybody else can complete one of them.
class Choice : public runtime_detail::Leaf {
 public:
  void start();
  void on_cancel() override;
  void on_tear_down() override;
  [[nodiscard]] const char* waits_for() const override { return "a branch of select()"; }

  // Called instead of waking the fiber of a branch.
  static void branch_completed(runtime_detail::Leaf& branch);

 protected:
  Choice() = default;
  Choice(const Choice&) = default;
  Choice& operator=(const Choice&) = delete;
  ~Choice() = default;

  // Tries the branches in random order.
  //   Returns    whether one has completed.
  bool try_each(std::span<Slot> slots);
  [[nodiscard]] std::size_t chosen() const { return chosen_->index; }

 private:
  static bool poll(const Slot& slot);
  void withdraw_waiting();

  std::span<Slot> slots_;
  Slot* chosen_ = nullptr;
};

// For when_any(). Returns the index of the chosen branch, which still has its result.
class [[nodiscard]] ChoiceOfSlots final : public Choice {
 public:
  explicit ChoiceOfSlots(std::span<Slot> slots) : all_(slots) {}

  bool try_complete() { return try_each(all_); }
  [[nodiscard]] std::size_t take() const { return chosen(); }

 private:
  std::span<Slot> all_;
};

// `Given` is a reference for an operation in a variable.
template <class Given>
class Branch {
 public:
  using Operation = std::remove_reference_t<Given>;

  static_assert(
      Selectable<Operation>,
      "select() takes only operations that it can withdraw without a loss, such as "
      "channel.receive(), socket.receive(buffer) or sleep_for(span): let a child task send its "
      "result into a channel, or use when_any()");
  static_assert(!std::is_const_v<Operation>, "a branch of select() must not be const");
  static_assert(
      std::is_reference_v<Given> ||
          !requires(Operation& send) {
            requires !std::is_copy_constructible_v<std::decay_t<decltype(send.unsent())>>;
          },
      "this value would be lost if select() chose another branch: store the send in a variable, "
      "pass that, and take the value back with unsent()");

  explicit Branch(Given&& operation, bool is_on = true)
      : operation_(std::forward<Given>(operation)), is_on_(is_on) {}

  [[nodiscard]] Slot slot(std::size_t index) {
    return {is_on_ ? &operation_ : nullptr, try_complete, start, index, kIsPolled};
  }
  AwaitedValue<Operation> take() {
    if constexpr (std::is_void_v<Awaited<Operation>>) {
      operation_.take();
      return {};
    } else {
      return operation_.take();
    }
  }

 private:
  static constexpr bool kIsPolled = requires { requires Operation::kIsPolled; };

  // A timer that is due would wait for its turn, and so always lose against a busy channel.
  static bool try_complete(runtime_detail::Leaf& leaf) {
    auto& operation = static_cast<Operation&>(leaf);
    if constexpr (requires { operation.is_due(); }) {
      return operation.is_due();
    } else {
      return operation.try_complete();
    }
  }
  static void start(runtime_detail::Leaf& leaf) { static_cast<Operation&>(leaf).start(); }

  Given operation_;
  bool is_on_;
};

template <class Given>
struct BranchFor {
  using type = Branch<Given>;
};
template <class Given>
struct BranchFor<Branch<Given>> {
  using type = Branch<Given>;
};

template <class... Given>
class [[nodiscard]] Select final : public Choice {
 public:
  using Result = std::variant<AwaitedValue<typename BranchFor<Given>::type::Operation>...>;

  explicit Select(std::in_place_t, Given&&... given) : branches_(std::forward<Given>(given)...) {}

  bool try_complete() {
    fill(std::index_sequence_for<Given...>());
    return try_each(slots_);
  }
  Result take() { return take_from<0>(); }

 private:
  template <std::size_t... I>
  void fill(std::index_sequence<I...>) {
    slots_ = {std::get<I>(branches_).slot(I)...};
  }
  template <std::size_t I>
  Result take_from() {
    if constexpr (I + 1 < sizeof...(Given)) {
      if (chosen() != I) return take_from<I + 1>();
    }
    return Result(std::in_place_index<I>, std::get<I>(branches_).take());
  }

  std::tuple<typename BranchFor<Given>::type...> branches_;
  std::array<Slot, sizeof...(Given)> slots_;
};

}  // namespace select_detail
}  // namespace coracle
