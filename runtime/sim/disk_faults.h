// The planned faults of a simulated disk: errors, delays, a hang. Set through Disk.
#pragma once

#include <cerrno>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include <coracle/runtime/core/build_mode.h>
#include <coracle/runtime/core/file_request.h>
#include <coracle/runtime/random.h>
#include <coracle/runtime/sim/delay.h>
#include <coracle/runtime/time.h>

namespace coracle::sim {

// One operation that will fail: the `nth` matching operation from now on, where 1 is the next one.
struct DiskFault {
  std::optional<FileAction> action = std::nullopt;  // of any kind, unless set
  int error = EIO;                                  // an errno value
  std::uint64_t nth = 1;
  // Only a datasync counts that stores a sector for the first time, as on a thin volume that is
  // full.
  bool only_new_sectors = false;
};

// How long operations take. The defaults are those of a good solid-state disk.
struct DiskDelays {
  // How long a read takes.
  Delay read{.min = std::chrono::microseconds(5), .max = std::chrono::microseconds(50)};
  // How long a write takes.
  Delay write{.min = std::chrono::microseconds(5), .max = std::chrono::microseconds(50)};
  // How long it takes to sync a file or a directory.
  Delay sync{.min = std::chrono::microseconds(100), .max = std::chrono::milliseconds(2)};
  // How long any other operation takes, such as opening or renaming a file.
  Delay other{.min = std::chrono::microseconds(5), .max = std::chrono::microseconds(50)};

  friend bool operator==(const DiskDelays&, const DiskDelays&) = default;
};

// All planned faults. Internal to Disk, which documents the functions.
class DiskFaultPlan {
 public:
  void fail(const DiskFault& fault);
  void fail_by_chance(std::optional<FileAction> action, double probability, int error);

  // Called when an operation takes effect: counts it, and decides whether it fails.
  //   Returns    its errno value; 0 if it does not fail.
  [[nodiscard]] int decide(FileAction action, Random& random, bool has_new_sectors = false);

  // Returns    whether a planned fault has occurred.
  [[nodiscard]] bool met() const { return met_; }
  void meet() { met_ = true; }

  // Returns    how long an operation takes that begins now, not counting a hang.
  [[nodiscard]] Duration draw_delay(FileAction action, Random& random) const;

  // Removes all errors and delays beyond the default.
  void heal();

  DiskDelays delays;
  Duration extra_delay{};

 private:
  struct Chance {
    double probability;
    int error;
  };

  std::vector<DiskFault> planned_;  // `nth` counts down
  std::map<std::optional<FileAction>, Chance> chances_;
  bool met_ = false;
};

}  // namespace coracle::sim
