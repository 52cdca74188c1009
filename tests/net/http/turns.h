// Checks that an operation which finds its buffer ready is still a yield point.
#pragma once

#include <gtest/gtest.h>

#include <coracle/runtime/combinators.h>

namespace coracle::net {

// Awaits `step()` 300 times, none of which may wait. Another task must run meanwhile.
template <class Step>
Task<> expect_to_yield(Step step) {
  int steps = 0;
  const auto repeat = [&]() -> Task<> {
    for (; steps < 300; ++steps) co_await step();
  };
  const auto look = [&]() -> Task<> {
    EXPECT_GT(steps, 0);
    EXPECT_LT(steps, 200);
    co_return;
  };
  co_await when_all(repeat(), look());
}

}  // namespace coracle::net
