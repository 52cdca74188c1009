// The members of the cluster, and how many of them are a majority.
#pragma once

#include <algorithm>
#include <cstddef>
#include <span>
#include <vector>

#include <coracle/raft/types.h>
#include <coracle/runtime/core/build_mode.h>

namespace coracle::raft {

// Voters elect leaders and commit entries; learners only receive the log. May be empty: a server
// whose configuration is empty grants no votes. (V9)
class Configuration {
 public:
  Configuration() = default;

  // Requires   no id twice, and none of them kNobody.
  explicit Configuration(std::vector<ServerId> voters, std::vector<ServerId> learners = {});

  [[nodiscard]] bool is_voter(ServerId server) const;
  [[nodiscard]] bool is_member(ServerId server) const;

  // Returns how many voters are a majority: floor(n / 2) + 1. (V15)
  [[nodiscard]] std::size_t majority() const { return voters_.size() / 2 + 1; }
  // Returns whether `holds(voter)` is true for a majority.
  template <class Holds>
  [[nodiscard]] bool holds_for_majority(Holds holds) const {
    return static_cast<std::size_t>(std::ranges::count_if(voters_, holds)) >= majority();
  }
  // Returns the highest value that `of(voter)` reaches or exceeds for a majority.
  //   Requires   at least one voter.
  template <class Of>
  [[nodiscard]] auto reached_by_majority(Of of) const {
    std::vector<decltype(of(kNobody))> values(voters_.size());
    std::ranges::transform(voters_, values.begin(), of);
    std::ranges::sort(values);
    return values.at(values.size() - majority());
  }

  // Returns whether `servers` includes a majority of the voters. Other servers and duplicates do
  // not count (V12). Without voters there is no majority.
  [[nodiscard]] bool has_majority(std::span<const ServerId> servers) const;

  // Voters and learners, each ascending.
  [[nodiscard]] const std::vector<ServerId>& voters() const { return voters_; }
  [[nodiscard]] const std::vector<ServerId>& learners() const { return learners_; }

  // Return all voters, or all members, except `self`, ascending.
  [[nodiscard]] std::vector<ServerId> voters_except(ServerId self) const;
  [[nodiscard]] std::vector<ServerId> members_except(ServerId self) const;

  friend bool operator==(const Configuration&, const Configuration&) = default;

 private:
  std::vector<ServerId> voters_;
  std::vector<ServerId> learners_;
};

}  // namespace coracle::raft
