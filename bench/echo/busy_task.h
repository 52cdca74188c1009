// What the busy task of an echo server does between two awaits.
#pragma once

#include <chrono>

inline void compute_one_step() {
  const auto end = std::chrono::steady_clock::now() + std::chrono::milliseconds(5);
  while (std::chrono::steady_clock::now() < end) {
  }
}
