// Recognizes a request that arrives twice, although requests may overtake each other.
#pragma once

#include <cstddef>
#include <set>

#include <coracle/raft/types.h>
#include <coracle/runtime/core/build_mode.h>

namespace coracle::raft {

class ReplayWindow {
 public:
  // A request that so many others have overtaken counts as a copy.
  static constexpr std::size_t kRequests = 256;

  // Returns    whether this request is new; then it never is again.
  [[nodiscard]] bool admit(RequestId request) {
    if (request <= forgotten_ || !latest_.insert(request).second) return false;
    if (latest_.size() == kRequests) forgotten_ = latest_.extract(latest_.begin()).value();
    return true;
  }

 private:
  RequestId forgotten_ = 0;
  std::set<RequestId> latest_;
};

}  // namespace coracle::raft
