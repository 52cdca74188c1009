// A value or an exception. Internal to Completion and Oneshot.
#pragma once

#include <concepts>
#include <cstdint>
#include <exception>
#include <optional>
#include <type_traits>
#include <utility>
#include <variant>

#include <coracle/runtime/check.h>

namespace coracle::runtime_detail {

// Set once, taken once.
template <class T>
class Outcome {
 public:
  using Value = std::conditional_t<std::is_void_v<T>, std::monostate, T>;

  // True for the arguments of complete(): one that makes a T, or none for void.
  template <class... Args>
  static constexpr bool kCompletes =
      sizeof...(Args) == (std::is_void_v<T> ? 0 : 1) && std::constructible_from<Value, Args...>;

  [[nodiscard]] bool decided() const { return state_ != State::open; }

  template <class... Args>
  void complete(Args&&... args) {
    decide();
    value_.emplace(std::forward<Args>(args)...);
  }
  void fail(std::exception_ptr failure) {
    CORACLE_CHECK(failure != nullptr, "fail() must be given an exception");
    decide();
    failure_ = std::move(failure);
  }

  //   Requires   that it was set, and has not been taken.
  T take() {
    CORACLE_CHECK(state_ == State::decided, "a result must be taken only once");
    state_ = State::taken;
    if (failure_ != nullptr) std::rethrow_exception(std::move(failure_));
    if constexpr (!std::is_void_v<T>) return std::move(*value_);
  }

 private:
  enum class State : std::uint8_t { open, decided, taken };

  void decide() {
    CORACLE_CHECK(state_ == State::open, "a result must be given only once");
    state_ = State::decided;
  }

  std::optional<Value> value_;
  std::exception_ptr failure_;
  State state_ = State::open;
};

}  // namespace coracle::runtime_detail
