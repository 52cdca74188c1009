// Lets the simulator see the values that a service encodes, before they are only bytes.
#pragma once

#include <string>

#include <coracle/raft/service/typed/method.h>

namespace coracle::raft::service_detail {

// While it lives, watch_for_loss() reports to it.
//   Requires   no other one on this thread.
class LossWatch {
 public:
  LossWatch();
  LossWatch(const LossWatch&) = delete;
  LossWatch& operator=(const LossWatch&) = delete;
  ~LossWatch();

  // Returns    the mistake of the first value that has lost a part; an empty text if none has.
  //            `where` says what has made the values.
  [[nodiscard]] std::string mistake(const std::string& where) const;

 private:
  friend void watch_for_loss(Value value);

  const Type* type_ = nullptr;
  Loss loss_;
};

}  // namespace coracle::raft::service_detail
