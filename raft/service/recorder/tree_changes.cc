#include <coracle/raft/service/recorder/tree_changes.h>

#include <algorithm>
#include <utility>

namespace coracle::raft::service_detail {
namespace {

using Lines = std::vector<std::string>;

constexpr std::size_t kLookahead = 40;  // how far it searches for the place where both go on

// The distances to the next place where the texts go on alike.
struct Step {
  std::size_t removed = 0;
  std::size_t added = 0;
};

// A single equal line is not enough, because many tasks wait at the same place.
bool alike(const Lines& before, std::size_t at, const Lines& after, std::size_t other) {
  constexpr std::size_t kEqualLines = 2;
  const std::size_t left = std::min(before.size() - at, after.size() - other);
  const std::size_t needed = std::min(left, kEqualLines);
  if (needed == 0) return before.size() - at == after.size() - other;
  return std::equal(before.begin() + static_cast<std::ptrdiff_t>(at),
                    before.begin() + static_cast<std::ptrdiff_t>(at + needed),
                    after.begin() + static_cast<std::ptrdiff_t>(other));
}

Step next_match(const Lines& before, std::size_t at, const Lines& after, std::size_t other) {
  const std::size_t old_left = before.size() - at;
  const std::size_t new_left = after.size() - other;
  for (std::size_t sum = 1; sum <= std::min(old_left + new_left, kLookahead); ++sum) {
    for (std::size_t removed = sum > new_left ? sum - new_left : 0;
         removed <= std::min(sum, old_left); ++removed) {
      if (alike(before, at + removed, after, other + sum - removed)) {
        return {.removed = removed, .added = sum - removed};
      }
    }
  }
  return {.removed = old_left, .added = new_left};
}

}  // namespace

Lines lines_of(std::string_view text) {
  Lines lines;
  while (!text.empty()) {
    const std::size_t end = std::min(text.find('\n'), text.size());
    lines.emplace_back(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return lines;
}

std::vector<LinesChange> changes_between(const Lines& before, const Lines& after) {
  std::vector<LinesChange> changes;
  std::size_t at = 0;
  std::size_t other = 0;
  while (at < before.size() || other < after.size()) {
    if (at < before.size() && other < after.size() && before[at] == after[other]) {
      ++at;
      ++other;
      continue;
    }
    const Step step = next_match(before, at, after, other);
    const auto first = after.begin() + static_cast<std::ptrdiff_t>(other);
    changes.push_back({.from = other,
                       .removed = step.removed,
                       .lines = Lines(first, first + static_cast<std::ptrdiff_t>(step.added))});
    at += step.removed;
    other += step.added;
  }
  return changes;
}

}  // namespace coracle::raft::service_detail
