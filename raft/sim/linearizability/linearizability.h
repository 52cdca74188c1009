// Decides whether a history is linearizable: whether there is one order of all operations in which
// a plain map gives exactly the answers that clients got, and which never swaps operations that did
// not overlap. (Herlihy and Wing 1990)
//
// A map is linearizable if each key is, so each key is checked by itself. The algorithm is the
// search of Wing and Gong (1993), as Lowe made it fast (2017, "Testing for linearizability"):
// operations are ordered just in time, and each pair of operations done and resulting value is
// tried only once.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>

#include <coracle/raft/sim/linearizability/history.h>

namespace coracle::raft::sim {

enum class Linearizability : std::uint8_t {
  linearizable,
  not_linearizable,
  undecided,  // the search reached its limits: a test with this result has not passed
};

// How long the search for one key may run. The number of orders can grow exponentially with the
// number of operations that overlap.
struct LinearizabilityLimits {
  // How many steps the search may take. A step tries one operation at one place in the order.
  std::uint64_t steps = 100'000'000;
  // Roughly how much memory the search may use to remember what it has already tried.
  std::size_t memory_bytes = std::size_t{1} << 28U;
};

struct LinearizabilityReport {
  Linearizability verdict = Linearizability::linearizable;

  // If it is not linearizable: the key; the first operation whose answer cannot be explained (its
  // place in the history), although everything that completed before it can; and an excerpt of the
  // history around it. If undecided: the same, as far as the search got.
  std::string key{};
  std::size_t operation = 0;
  std::string excerpt{};

  std::uint64_t steps = 0;  // of all searches together

  [[nodiscard]] bool linearizable() const { return verdict == Linearizability::linearizable; }
};

// Checks a history in which all keys are absent at the beginning. If one operation is invoked at
// the time when another completes, they count as overlapping. Failed operations had no effect;
// those with an unknown outcome may have taken effect at any time after their invocation, or never.
//   Returns    not_linearizable for the first such key by name; else undecided for the first such
//              key.
//   Requires   no operation with a misfit (history.h), in any order.
[[nodiscard]] LinearizabilityReport check_linearizability(std::span<const ClientOperation> history,
                                                          const LinearizabilityLimits& limits = {});

}  // namespace coracle::raft::sim
