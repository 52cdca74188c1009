#include <coracle/raft/service/page/leader_gaps.h>

#include <algorithm>

namespace coracle::raft::service_detail {

void LeaderGaps::remove(ServerId server) {
  servers_.erase(server);
  std::erase_if(
      cut_, [server](const auto& link) { return link.first == server || link.second == server; });
}

void LeaderGaps::set_voters(const std::vector<ServerId>& voters) {
  for (auto& [id, server] : servers_) server.votes = std::ranges::count(voters, id) > 0;
}

void LeaderGaps::start_over() {
  for (auto& [id, server] : servers_) server = {.votes = server.votes, .failure = server.failure};
  leader_ = {};
  open_.reset();
}

bool LeaderGaps::hear(ServerId one, ServerId other) const {
  const auto able = [this](ServerId id) {
    const auto server = servers_.find(id);
    return server != servers_.end() && server->second.votes && server->second.failure.empty();
  };
  return able(one) && able(other) && !cut_.contains(std::minmax(one, other));
}

bool LeaderGaps::reaches_majority(ServerId server, const std::set<ServerId>& without) const {
  const auto voters =
      std::ranges::count_if(servers_, [](const auto& each) { return each.second.votes; });
  const auto reached = std::ranges::count_if(servers_, [&](const auto& each) {
    return hear(server, each.first) && !without.contains(each.first);
  });
  return 2 * reached > voters;
}

bool LeaderGaps::can_elect_without(const std::set<ServerId>& servers) const {
  return std::ranges::any_of(servers_, [&](const auto& each) {
    return !servers.contains(each.first) && reaches_majority(each.first, servers);
  });
}

void LeaderGaps::begin(std::string_view cause, PageTime at) {
  if (open_ || leader_.id == kNobody) return;
  open_ = Open{.lost = leader_.id, .term = leader_.term, .cause = std::string(cause), .began = at};
}

void LeaderGaps::fails(ServerId server, std::string_view cause, PageTime at) {
  const auto found = servers_.find(server);
  if (found == servers_.end() || !found->second.failure.empty()) return;
  found->second.failure = cause;
  if (server == leader_.id) begin(cause, at);
}

void LeaderGaps::recovers(ServerId server) {
  const auto found = servers_.find(server);
  if (found != servers_.end()) found->second.failure.clear();
  forget_unless_lost();
}

void LeaderGaps::happened(ServerId server, std::string_view event, Term term, PageTime at) {
  const bool stands = event == "became_candidate";
  if ((stands || event == "began_pre_vote") && servers_.contains(server)) {
    Campaign& campaign = servers_[server].campaign;
    if (!campaign.first) campaign.first = at;
    if (!stands || campaign.stood || !campaign.asked) campaign.asked = at;
    campaign.stood = stands ? std::optional(at) : std::nullopt;
  }
  if (event == "became_leader") return leads(server, term, at);
  if (event == "heard_leader") return follows(server, term, at);
  if (event == "accepted_transfer") return misses_leader(server, "transfer", at);
  const bool looks_for_another = event == "lost_leader" || event == "lost_machine" ||
                                 event == "began_pre_vote" || event == "became_candidate" ||
                                 event == "stepped_down";
  if (looks_for_another) misses_leader(server, "other", at);
}

void LeaderGaps::says(ServerId server, std::string_view role, ServerId leader, Term term,
                      PageTime at) {
  if (role == "leader") return leads(server, term, at);
  if (leader != kNobody) follows(server, term, at);
}

void LeaderGaps::cut(ServerId one, ServerId other, PageTime at) {
  cut_.insert(std::minmax(one, other));
  if ((one == leader_.id || other == leader_.id) && !reaches_majority(leader_.id)) begin("cut", at);
}

void LeaderGaps::mend(ServerId one, ServerId other) {
  cut_.erase(std::minmax(one, other));
  forget_unless_lost();
}

void LeaderGaps::misses_leader(ServerId server, std::string_view cause, PageTime at) {
  const auto found = servers_.find(server);
  if (found == servers_.end() || !found->second.misses_because.empty()) return;
  found->second.misses_because = cause;
  found->second.misses_since = at;
}

void LeaderGaps::leads(ServerId server, Term term, PageTime at) {
  const auto found = servers_.find(server);
  if (found == servers_.end() || term <= leader_.term) return;
  Server& winner = found->second;
  if (!winner.misses_because.empty()) begin(winner.misses_because, winner.misses_since);
  winner.misses_because.clear();
  leader_ = {
      .id = server, .term = term, .since = at, .campaign = std::exchange(winner.campaign, {})};
}

void LeaderGaps::follows(ServerId server, Term term, PageTime at) {
  const auto found = servers_.find(server);
  if (found == servers_.end() || term < found->second.follows) return;
  found->second.misses_because.clear();
  found->second.campaign = {};
  if (term == found->second.follows) return;
  found->second.follows = term;
  found->second.since = at;
}

// The lost leader may already be back, but does not count.
bool LeaderGaps::is_awaited(ServerId server) const {
  return server != leader_.id && !(open_ && server == open_->lost) && hear(server, leader_.id);
}

bool LeaderGaps::is_settled() const {
  return reaches_majority(leader_.id) && std::ranges::all_of(servers_, [this](const auto& each) {
           const auto& [id, server] = each;
           return !is_awaited(id) || server.follows == leader_.term;
         });
}

// A leader that was only out of reach, and back in time, still leads.
void LeaderGaps::forget_unless_lost() {
  if (!open_ || open_->cause == "kill" || open_->cause == "stop") return;
  if (leader_.term == open_->term && reaches_majority(leader_.id)) open_.reset();
}

std::optional<LeaderGap> LeaderGaps::take() {
  if (!open_ || leader_.term <= open_->term || !is_settled()) return std::nullopt;
  PageTime end = leader_.since;
  for (const auto& [id, server] : servers_) {
    if (is_awaited(id)) end = std::max(end, server.since);
  }
  LeaderGap gap{.began = open_->began,
                .elapsed = end - open_->began,
                .cause = open_->cause,
                .lost = open_->lost,
                .leader = leader_.id,
                .term = leader_.term,
                .failed_rounds = leader_.term - open_->term - 1};
  gap.won = std::max(leader_.since - gap.began, 0.0);
  gap.stood = std::clamp(leader_.campaign.stood.value_or(leader_.since) - gap.began, 0.0, gap.won);
  gap.asked =
      std::clamp(leader_.campaign.asked.value_or(leader_.since) - gap.began, 0.0, gap.stood);
  gap.noticed =
      std::clamp(leader_.campaign.first.value_or(leader_.since) - gap.began, 0.0, gap.asked);
  open_.reset();
  return gap;
}

}  // namespace coracle::raft::service_detail
