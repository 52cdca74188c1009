// How a state machine lays out its commands and snapshots. The cluster records a description of
// that, which only the state machine understands, and keeps out binaries that would misread the
// data. (U8)
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>

#include <coracle/raft/shared_bytes.h>

namespace coracle::raft {

inline constexpr std::size_t kLayoutBytesMax = std::size_t{8} << 20;

struct DataLayout {
  std::uint64_t hash = 0;  // of the description; 0 if there is none
  SharedBytes description{};

  friend bool operator==(const DataLayout&, const DataLayout&) = default;
};

// The layout of a binary, and what it can read.
struct LayoutRules {
  DataLayout own{};
  // Returns    why the binary cannot use data of this service version and layout, and what to do;
  //            an empty text if it can. An empty function accepts all data.
  std::function<std::string(std::uint64_t behaviour, const DataLayout& stored)> misfit{};
};

}  // namespace coracle::raft
