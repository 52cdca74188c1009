// Spans of time, each to three significant digits: so a day of them fits into a few kilobytes.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>

#include <coracle/runtime/time.h>

namespace coracle::raft::service_detail {

class Distribution {
 public:
  void add(Duration took) {
    const std::int64_t whole = std::max<std::int64_t>(took / std::chrono::microseconds(1), 0);
    std::int64_t unit = 1;
    while (whole >= 1000 * unit) unit *= 10;
    ++counts_[(whole + unit / 2) / unit * unit];
    ++count_;
  }

  [[nodiscard]] std::uint64_t count() const { return count_; }

  // Returns    in milliseconds, the shortest span that this share of all does not exceed; 0 if
  // there
  //            are none.
  [[nodiscard]] double quantile(double share) const {
    const double rank = share * static_cast<double>(count_) - 1e-9;
    std::uint64_t below = 0;
    for (const auto& [microseconds, count] : counts_) {
      below += count;
      if (static_cast<double>(below) >= rank) return static_cast<double>(microseconds) / 1000;
    }
    return 0;
  }

 private:
  std::map<std::int64_t, std::uint64_t> counts_;  // by microseconds
  std::uint64_t count_ = 0;
};

}  // namespace coracle::raft::service_detail
