// Which lines of a text have changed, for trees of tasks.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace coracle::raft::service_detail {

// From line `from` on (the first is 0), `removed` lines are replaced by `lines`.
struct LinesChange {
  std::size_t from = 0;
  std::size_t removed = 0;
  std::vector<std::string> lines{};
};

// Returns    the lines without their `\n`.
[[nodiscard]] std::vector<std::string> lines_of(std::string_view text);

// Returns    changes that make `after` of `before`, one after the other. They are short if lines
//            were changed, inserted or removed in a few places, but need not be the shortest.
[[nodiscard]] std::vector<LinesChange> changes_between(const std::vector<std::string>& before,
                                                       const std::vector<std::string>& after);

}  // namespace coracle::raft::service_detail
