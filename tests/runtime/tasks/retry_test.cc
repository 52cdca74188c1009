// retry() and its pauses, on virtual time.
#include <coracle/runtime/retry.h>

#include <gtest/gtest.h>

#include <cerrno>
#include <chrono>
#include <vector>

#include <coracle/runtime/sim/simulation.h>

namespace coracle {
namespace {

using namespace std::chrono_literals;

// Returns    the pauses between six attempts that fail.
template <class Pauses>
std::vector<Duration> pauses_of_retry(Pauses pauses) {
  std::vector<Duration> seen;
  sim::Simulation world(/*seed=*/1);
  world.add_host("a").start([&]() -> Task<> {
    TimePoint last = kNever;
    const auto fail = [&]() -> Task<> {
      if (last != kNever) seen.push_back(now() - last);
      last = now();
      throw Error(EIO, "try");
      co_return;
    };
    try {
      co_await retry(6, pauses, fail);
      ADD_FAILURE() << "the last error must be thrown";
    } catch (const Error& error) {
      EXPECT_EQ(error.code(), std::errc::io_error);
    }
  });
  world.run();
  return seen;
}

TEST(Retry, KeepsAFixedPause) {
  for (const Duration pause : {0ms, 200ms}) {
    EXPECT_EQ(pauses_of_retry(pause), std::vector<Duration>(5, pause));
  }
}

TEST(Retry, DoublesItsPausesAndShortensThemAtRandom) {
  const std::vector<Duration> longest = {1s, 2s, 4s, 5s, 5s};
  const std::vector<Duration> seen = pauses_of_retry(Backoff{.first = 1s, .longest = 5s});
  ASSERT_EQ(seen.size(), longest.size());
  for (std::size_t i = 0; i < seen.size(); ++i) {
    EXPECT_GE(seen[i], longest[i] / 2);
    EXPECT_LT(seen[i], longest[i]);
  }
}

TEST(Backoff, NeverOverflows) {
  constexpr Backoff kEndless{.first = 1s};
  Duration pause{};
  for (int i = 0; i < 100; ++i) pause = kEndless.after(pause);
  EXPECT_EQ(pause, Duration::max());
}

}  // namespace
}  // namespace coracle
