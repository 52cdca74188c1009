#include <coracle/raft/log/configurations.h>

#include <algorithm>
#include <utility>

#include <coracle/runtime/check.h>

namespace coracle::raft {

const Membership& Configurations::latest() const {
  static const Membership none;
  return empty() ? none : all_.back().membership;
}

const Membership& Configurations::at(LogIndex index) const {
  const auto later = std::ranges::upper_bound(all_, index, {}, &Placed::index);
  CORACLE_CHECK(later != all_.begin(), "a log must begin with a configuration");
  return std::prev(later)->membership;
}

void Configurations::bootstrap(Membership members) {
  CORACLE_CHECK(empty(), "a cluster must be bootstrapped once");
  if (all_.empty()) return restart_at(0, std::move(members));
  for (Placed& placed : all_) {
    members.release = placed.membership.release;
    members.state_machine = placed.membership.state_machine;
    members.state_machine_kind = placed.membership.state_machine_kind;
    members.layout = placed.membership.layout;
    placed.membership = members;
  }
}

// Returns whether it is from before this server joined, or from before a restore.
bool Configurations::precedes_first(const Membership& named) const {
  if (all_.empty()) return false;
  return named.cluster == 0 || (!is_restored() && named.version < all_.front().membership.version);
}

// Returns `named`, but with the members of the first configuration if its own are older.
Membership Configurations::complete(Membership named) const {
  if (!precedes_first(named)) return named;
  const Membership& first = all_.front().membership;
  named.cluster = first.cluster;
  named.version = first.version;
  named.members = first.members;
  return named;
}

void Configurations::append(LogIndex index, Membership membership) {
  CORACLE_CHECK(all_.empty() || index > all_.back().index, "configurations must be in order");
  const bool is_older = precedes_first(membership);
  membership = complete(std::move(membership));
  all_.push_back({.index = index, .membership = std::move(membership), .is_older = is_older});
}

void Configurations::truncate_after(LogIndex last) {
  while (all_.size() > 1 && all_.back().index > last) all_.pop_back();
}

void Configurations::begin_at(LogIndex index) {
  const auto later = std::ranges::upper_bound(all_, index, {}, &Placed::index);
  if (later == all_.begin()) return;
  all_.erase(all_.begin(), std::prev(later));
  all_.front().index = index;
}

void Configurations::restart_at(LogIndex index, Membership membership) {
  membership = complete(std::move(membership));
  all_.clear();
  if (!membership.empty()) append(index, std::move(membership));
}

}  // namespace coracle::raft
