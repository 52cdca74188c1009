// Names the step that a library is in, for the message of a timeout. Internal.
#pragma once

#include <utility>

#include <coracle/runtime/core/loop.h>

namespace coracle::runtime_detail {

// While it exists, a timeout says "wait for the TLS handshake" instead of "wait for a condition".
// The innermost one counts, so it must not be around a user's code.
class WaitingFor {
 public:
  //   Requires   a running task; a literal.
  explicit WaitingFor(const char* step)
      : fiber_(Fiber::running()), outer_(std::exchange(fiber_.step_, step)) {}
  WaitingFor(const WaitingFor&) = delete;
  WaitingFor& operator=(const WaitingFor&) = delete;
  ~WaitingFor() { fiber_.step_ = outer_; }

 private:
  Fiber& fiber_;
  const char* outer_;
};

}  // namespace coracle::runtime_detail
