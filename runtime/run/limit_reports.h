// Tells the operator what a limit does: in the log, and in the metrics `coracle_limit_*`. A limit
// goes by the name of its option.
#pragma once

#include <initializer_list>
#include <map>
#include <mutex>
#include <string>
#include <string_view>

#include <coracle/runtime/core/tally.h>
#include <coracle/runtime/core/timer_heap.h>
#include <coracle/runtime/log_throttle.h>

namespace coracle {

struct LimitStatistics {
  struct Limit {
    Tally refusals;
    Tally long_waits;
    LogThrottle logged_refusals;
    LogThrottle logged_waits;
  };

  std::mutex mutex;  // of the map, which other threads read
  std::map<std::string, Limit, std::less<>> by_name;
};

// Lets their metrics begin at 0.
void declare_limits(std::initializer_list<std::string_view> limits);

// Counts and logs a refusal. `subject` says whom or what it has hit.
void report_refusal(std::string_view limit, std::string_view subject);
// For a refusal that has a log line of its own.
void count_refusal(std::string_view limit);

// Exists while something waits because of a limit, which is counted and logged after a second.
class LimitWait final : private runtime_detail::TimerNode {
 public:
  //   Borrows    both texts for its lifetime.
  LimitWait(std::string_view limit, std::string_view subject);
  ~LimitWait() { timers_.disarm(*this); }

 private:
  void expired() override;

  runtime_detail::TimerHeap& timers_;
  const std::string_view limit_;
  const std::string_view subject_;
};

}  // namespace coracle
