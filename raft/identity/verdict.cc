#include <coracle/raft/identity/verdict.h>

#include <utility>

#include <coracle/raft/advice/program_name.h>
#include <coracle/raft/membership.h>

namespace coracle::raft {
namespace {

std::string lost_directory(ServerId self, ServerId peer) {
  const std::string own = "server " + std::to_string(self);
  const std::string other = "server " + std::to_string(peer);
  return other + " knows a different data directory of " + own + ". Start " + own +
         " on that one: is its disk mounted? If that directory is lost, start " + own +
         named(" with --join, and replace the old one (`coracle replace ") + std::to_string(self) +
         "`). If you are setting up a new cluster, there are two other possible causes. The "
         "address of " +
         other +
         " may belong to another cluster: correct the address. Or an earlier attempt to set up "
         "this cluster left directories behind: delete only those, and start its servers again. "
         "Only if the majority of its cluster is lost for good, and you are restoring it: move "
         "the directory of " +
         other + " away, keep it, and start both servers again";
}

std::string copied(ServerId self, ServerId peer) {
  const std::string own = "server " + std::to_string(self);
  const std::string proof = peer == self
                                ? "it answers at its address"
                                : "server " + std::to_string(peer) + " is in touch with it";
  return "this is a copy of the directory of " + own + ", which still runs: " + proof +
         named(
             ". That one goes on. For a second cluster with the same data, restore this directory "
             "into "
             "a new one (`coracle restore`)");
}

std::string removed(ServerId self, ServerId peer) {
  return "server " + std::to_string(self) + " was removed from its cluster, as server " +
         std::to_string(peer) +
         named(
             " reports. To use this machine for the cluster again, start the server with --join "
             "and a "
             "new data directory, and add it (`coracle add`). This directory is no longer needed");
}

}  // namespace

Objection Objection::of(const HelloReply& refusal, const Release& knows) {
  const ServerId self = refusal.header.to;
  const ServerId peer = refusal.header.from;
  switch (refusal.status) {
    case HelloStatus::lost_directory:
      return {MessageFault::lost_directory, lost_directory(self, peer)};
    case HelloStatus::removed: return {MessageFault::removed, removed(self, peer)};
    case HelloStatus::outdated:
      return {MessageFault::outdated, advice_for(knows, refusal.needs.value_or(Release()))};
    case HelloStatus::copy: return {MessageFault::old_copy, copied(self, peer)};
    default: return to_old_copy();
  }
}

Objection Objection::to_old_copy() {
  return {
      MessageFault::old_copy,
      named(
          "this is an old copy of the server's directory: the server has run on since the copy was "
          "made. Start the server on its latest directory. If that is lost, so is everything that "
          "the server has acknowledged since: replace the server (`coracle replace`). For a new "
          "cluster with this data, use `coracle restore`")};
}

Objection Objection::to_members(const std::vector<ServerId>& members,
                                const std::vector<ServerId>& started_with) {
  return {
      MessageFault::other_members,
      "the members of its cluster are " + print_ids(members) +
          ", but the server was started with " + print_ids(started_with) +
          named(
              ". That does not change the cluster: start the server with the cluster's members. To "
              "grow the cluster, start each new server with --join, and run `coracle add`. To "
              "use this machine for a new cluster, choose another data directory, and keep this "
              "one")};
}

Objection Objection::to_lone_start(const std::vector<ServerId>& members) {
  return {
      MessageFault::other_members,
      "the members of its cluster are " + print_ids(members) +
          named(", but --members names only this server. With an empty directory, as when a volume "
                "is not mounted, that command would bootstrap a second cluster: list the other "
                "members, too. For a cluster of one from this data, use `coracle restore "
                "--members`")};
}

bool Verdict::raise(ServerId member, Objection objection) {
  Objection& standing = objections_[member];
  const bool is_news = standing.fault != objection.fault;
  // Proof is only withdrawn, never replaced.
  if (standing.fault == MessageFault::old_copy && is_news) return false;
  standing = std::move(objection);
  find_accuser();
  return is_news;
}

bool Verdict::withdraw(ServerId member) {
  if (objections_.erase(member) == 0) return false;
  find_accuser();
  return true;
}

void Verdict::find_accuser() {
  const std::vector<ServerId> accusers = objectors(MessageFault::old_copy);
  accuser_ = accusers.empty() ? kNobody : accusers.front();
}

std::vector<ServerId> Verdict::objectors(MessageFault fault) const {
  std::vector<ServerId> members;
  for (const auto& [member, objection] : objections_) {
    if (objection.fault == fault) members.push_back(member);
  }
  return members;
}

std::string Verdict::objection() const {
  if (objections_.empty()) return {};
  return objection_of(accuser_ == kNobody ? objections_.begin()->first : accuser_);
}

std::string Verdict::objection_of(ServerId member) const {
  const Objection& objection = objections_.at(member);
  const bool is_proof = objection.fault == MessageFault::old_copy;
  return "server " + std::to_string(member) + " objects" +
         (is_proof ? ", so this server does not vote: " : ": ") + objection.advice;
}

}  // namespace coracle::raft
