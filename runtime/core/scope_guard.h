// ScopeGuard: calls a function when a block ends, however it ends. Internal.
//
//   const ScopeGuard at_end([this] { running_ = nullptr; });
//
// In a coroutine, that includes a simulated crash, which destroys its frame.
#pragma once

#include <utility>

namespace coracle::runtime_detail {

// Requires   a function that does not throw.
template <class Function>
class [[nodiscard]] ScopeGuard {
 public:
  explicit ScopeGuard(Function function) : function_(std::move(function)) {}
  ScopeGuard(const ScopeGuard&) = delete;
  ScopeGuard& operator=(const ScopeGuard&) = delete;
  ~ScopeGuard() { function_(); }

 private:
  Function function_;
};

}  // namespace coracle::runtime_detail
