// Backoff: pauses between attempts that double, up to a limit.
//
//   constexpr Backoff kPauses{.first = 10ms, .longest = 5s};
//   for (Duration pause = kPauses.first; !is_done(); pause = kPauses.after(pause)) {
//     co_await sleep_for(pause);
//   }
//
// retry() (retry.h) takes one.
#pragma once

#include <algorithm>

#include <coracle/runtime/time.h>

namespace coracle {

struct Backoff {
  // The first pause. Each later pause is twice as long, up to `longest`.
  Duration first{};
  // The longest pause.
  Duration longest = Duration::max();

  // Returns    the pause that follows `previous`; `first` after 0.
  [[nodiscard]] constexpr Duration after(Duration previous) const {
    return previous > longest / 2 ? longest : std::min(std::max(2 * previous, first), longest);
  }
};

}  // namespace coracle
