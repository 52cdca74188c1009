#include <coracle/raft/identity/bootstrap.h>

#include <algorithm>
#include <utility>

#include <coracle/raft/log/version_rules.h>
#include <coracle/runtime/check.h>

namespace coracle::raft {

std::vector<ServerId> Bootstrap::ids() const {
  std::vector<ServerId> ids;
  for (const auto& [id, address] : members_) ids.push_back(id);
  return ids;
}

bool Bootstrap::meet(ServerId member, const Newcomer& newcomer,
                     const std::vector<ServerId>& members) {
  return note(member, {.newcomer = newcomer, .members = members});
}

bool Bootstrap::meet_member_of_another(ServerId member) {
  return note(member, {.has_cluster = true});
}

bool Bootstrap::note(ServerId member, Answer answer) {
  const auto [met, is_new] = met_.try_emplace(member, answer);
  return is_new || std::exchange(met->second, answer) != answer;
}

Obstacle Bootstrap::obstacle(ServerId member) const {
  if (member == self_) return Obstacle::none;
  const auto met = met_.find(member);
  if (met == met_.end()) return Obstacle::is_missing;
  const auto& [other, members, has_cluster] = met->second;
  if (has_cluster) return Obstacle::other_cluster;
  if (is_too_old(other.knows)) return Obstacle::is_too_old;
  if (!fits(other, members)) return Obstacle::other_members;
  const std::optional<Origin>& own = about_self_.restored;
  if (own && other.restored && *other.restored != *own) return Obstacle::other_data;
  if (own && !other.knows.includes(about_self_.needs)) return Obstacle::is_too_old;
  const bool differs = other.state_machine != about_self_.state_machine ||
                       kinds_differ(other.state_machine_kind, about_self_.state_machine_kind);
  return differs ? Obstacle::other_state_machine : Obstacle::none;
}

// Restored data says who the members are. A server without data gets that list with it, so its own
// need only show that it is meant to be there: it may be the one from before the members changed,
// or none at all, with --join.
bool Bootstrap::fits(const Newcomer& other, const std::vector<ServerId>& members) const {
  if (about_self_.restored.has_value() == other.restored.has_value()) return members == ids();
  return members.empty() || std::ranges::count(members, self_) > 0;
}

std::string Bootstrap::problem() const {
  std::string text;
  for (const auto& [id, address] : members_) {
    const std::string_view advice = advice_for(obstacle(id));
    if (advice.empty()) continue;
    if (!text.empty()) text += "; ";
    text += "server " + std::to_string(id) + " " + std::string(advice);
  }
  return text;
}

std::vector<ServerId> Bootstrap::awaited() const {
  std::vector<ServerId> awaited;
  for (const auto& [id, address] : members_) {
    if (obstacle(id) != Obstacle::none) awaited.push_back(id);
  }
  if (awaited.empty() && !members_.empty() && initiator() != self_) awaited.push_back(initiator());
  return awaited;
}

ServerId Bootstrap::initiator() const {
  const auto has_data = [this](const auto& member) {
    return newcomer(member.first).restored.has_value();
  };
  const auto first = std::ranges::find_if(members_, has_data);
  return first == members_.end() ? members_.begin()->first : first->first;
}

bool Bootstrap::is_due() const { return !members_.empty() && awaited().empty(); }

Membership Bootstrap::first_configuration(ClusterId cluster) const {
  CORACLE_CHECK(is_due(), "all members of a new cluster must have met");
  const bool is_restored = about_self_.restored.has_value();
  Membership first{
      .cluster = cluster, .version = is_restored ? 1U : 0U, .release = about_self_.accepts};
  for (const auto& [id, address] : members_) {
    const Newcomer& member = newcomer(id);
    const bool lacks_data = is_restored && !member.restored;
    const bool has_moved =
        is_restored && !member.address.empty() && member.address.size() <= kAddressBytesMax;
    first.members.push_back({.id = id,
                             .directory = member.directory,
                             .address = has_moved ? member.address : address,
                             .votes = !lacks_data,
                             .joins = lacks_data});
    first.release = common(first.release, member.accepts);
  }
  if (names_state_machine(first.release)) first.state_machine = about_self_.state_machine;
  if (records_kind(first.release)) first.state_machine_kind = about_self_.state_machine_kind;
  return first;
}

}  // namespace coracle::raft
