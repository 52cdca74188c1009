#include <coracle/raft/identity/cluster_version.h>

#include <algorithm>
#include <utility>

#include <coracle/raft/log/version_rules.h>
#include <coracle/raft/peers/liveness.h>
#include <coracle/raft/state_machine.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/quote.h>

namespace coracle::raft {
namespace {

Release newest_of(const Release& one, const Release& other) {
  return {.number = std::max(one.number, other.number),
          .behaviour = std::max(one.behaviour, other.behaviour)};
}

std::string machine_named(const std::string& name) {
  return name.empty() ? "a state machine without a name" : "the state machine " + quote(name);
}

std::string text_of_kind(StateMachineKind kind) {
  return kind == StateMachineKind::typed ? "a struct" : "a StateMachine";
}

}  // namespace

MachineTraits traits_of(const StateMachine& machine) {
  return {.newest_behaviour = machine.newest_behaviour(),
          .name = machine.state_machine_name(),
          .kind = machine.state_machine_kind(),
          .layout = machine.layout_rules()};
}

ClusterVersion::ClusterVersion(const Options& options, MachineTraits machine)
    : own_{.knows = {.number = options.newest_release, .behaviour = machine.newest_behaviour},
           .accepts = {.number = std::min(options.newest_release, options.keep_release),
                       .behaviour = machine.newest_behaviour}},
      layout_(std::move(machine.layout)) {
  CORACLE_CHECK(machine.name.size() <= kStateMachineNameBytesMax,
                "the name of a state machine must have at most 255 bytes");
  if (options.keep_behaviour > 0)
    own_.accepts.behaviour = std::min(machine.newest_behaviour, options.keep_behaviour);
  if (!names_service_version(own_.accepts)) own_.accepts = common(own_.accepts, kUnnamedRelease);
  own_.state_machine = std::move(machine.name);
  own_.state_machine_kind = machine.kind;
  own_.layout = layout_.own.hash;
}

std::optional<Objection> ClusterVersion::objection_to(const Membership& members) const {
  if (!own_.knows.includes(members.release)) {
    return Objection{MessageFault::outdated, advice_for(own_.knows, members.release)};
  }
  std::optional<Objection> objection = objection_to_machine(members);
  return objection ? objection : objection_to_layout(members);
}

// A cluster without a name gets one with its next upgrade.
std::optional<Objection> ClusterVersion::objection_to_machine(const Membership& members) const {
  const std::string& name = state_machine_of(members);
  const bool gives_name = name.empty() && own_.knows.behaviour > members.release.behaviour;
  if (name == own_.state_machine || gives_name) {
    if (!kinds_differ(members.state_machine_kind, own_.state_machine_kind)) return std::nullopt;
    return Objection{MessageFault::other_state_machine,
                     "its data is for " + text_of_kind(members.state_machine_kind) +
                         ", but this program has " + text_of_kind(own_.state_machine_kind) +
                         ", which cannot read it: start the earlier program. "
                         "docs/guide/large-state.md says how a service grows"};
  }
  std::string advice = "its data is for " + machine_named(name) + ", but this program has " +
                       machine_named(own_.state_machine) + ": start the program of that service";
  if (name.empty()) advice += ". To give a service a name, also raise its newest_behaviour()";
  return Objection{MessageFault::other_state_machine, std::move(advice)};
}

std::optional<Objection> ClusterVersion::objection_to_layout(const Membership& members) const {
  if (!layout_.misfit) return std::nullopt;
  std::string why = layout_.misfit(members.release.behaviour, members.layout);
  if (why.empty()) return std::nullopt;
  return Objection{MessageFault::other_state_machine, std::move(why)};
}

std::optional<Objection> ClusterVersion::objection_to(const SharedBytes& configuration) const {
  Membership unknown{.release = release_of_membership(configuration)};
  return objection_to(decode_membership(configuration).value_or(std::move(unknown)));
}

// Until the upgrade is finalized, a server without a name may be the earlier version of one with a
// name.
std::string why_cannot_join(const Binary& newcomer, const Release& version, const std::string& name,
                            StateMachineKind kind) {
  if (is_too_old(newcomer.knows)) return std::string(kTooOld);
  if (!newcomer.knows.includes(version))
    return "is too old: " + advice_for(newcomer.knows, version);
  const bool is_open =
      !names_state_machine(version) && (name.empty() || newcomer.state_machine.empty());
  const auto refusal = [](const std::string& has, const std::string& needs) {
    return "has " + has + ", but the cluster has " + needs +
           ": start the same program there as on the other servers";
  };
  if (!is_open && newcomer.state_machine != name)
    return refusal(machine_named(newcomer.state_machine), machine_named(name));
  if (!kinds_differ(newcomer.state_machine_kind, kind)) return {};
  return refusal(text_of_kind(newcomer.state_machine_kind), text_of_kind(kind));
}

bool ClusterVersion::can_add_kind(const Membership& members) const {
  return members.state_machine_kind == StateMachineKind::unknown && records_kind(members.release) &&
         own_.state_machine_kind != StateMachineKind::unknown &&
         members.state_machine == own_.state_machine;
}

bool ClusterVersion::can_record_layout(const Membership& members) const {
  return own_.layout != 0 && members.layout.hash != own_.layout &&
         records_layout(members.release) && members.release.behaviour == own_.knows.behaviour;
}

Membership ClusterVersion::with_own_layout(Membership members) const {
  if (can_record_layout(members)) members.layout = layout_.own;
  return members;
}

bool ClusterVersion::has_same_machine(const Binary& other) const {
  return other.state_machine == own_.state_machine &&
         !kinds_differ(other.state_machine_kind, own_.state_machine_kind);
}

// A member that is silent may come back with an earlier binary.
const Binary* ClusterVersion::binary_of(ServerId member, const Peers& peers, const Leading& leading,
                                        TimePoint now) const {
  const Peer* const peer = peers.find(member);
  if (peer == nullptr) return &own_;
  const Follower& follower = leading.follower(member);
  const bool answers = follower.durable.index > 0 && Liveness::is_proven_alive(follower, now);
  return answers && peer->binary ? &*peer->binary : nullptr;
}

std::optional<Membership> ClusterVersion::finalized(const Membership& members, const Peers& peers,
                                                    const Leading& leading, TimePoint now) const {
  Release newest = own_.accepts;
  bool have_one_machine = true;
  bool have_one_layout = true;
  for (const Member& member : members.members) {
    const Binary* const binary = binary_of(member.id, peers, leading, now);
    if (binary == nullptr) return std::nullopt;
    newest = common(newest, binary->accepts);
    have_one_machine = have_one_machine && has_same_machine(*binary);
    have_one_layout = have_one_layout && binary->layout == own_.layout;
  }
  const bool adds_layout = have_one_layout && can_record_layout(members);
  if (members.release.includes(newest) && !can_add_kind(members) && !adds_layout)
    return std::nullopt;
  Membership next = members;
  next.release = newest_of(newest, members.release);
  if (!names_state_machine(next.release)) return next;
  if (!have_one_machine) return std::nullopt;
  next.state_machine = own_.state_machine;
  if (records_kind(next.release)) next.state_machine_kind = own_.state_machine_kind;
  return have_one_layout ? with_own_layout(std::move(next)) : next;
}

std::string ClusterVersion::obstacle_in(const Binary& binary, const Release& next) const {
  if (!binary.knows.includes(next))
    return "runs an earlier binary, which knows only " + to_string(binary.knows);
  if (binary.accepts.number < next.number)
    return "runs with --keep-release " + std::to_string(binary.accepts.number);
  if (binary.accepts.behaviour < next.behaviour)
    return "runs with --keep-behaviour " + std::to_string(binary.accepts.behaviour);
  return has_same_machine(binary) ? "" : "has another state machine than the leader";
}

UpgradeWait ClusterVersion::waits_for(const Membership& members, const Peers& peers,
                                      const Leading& leading, TimePoint now) const {
  Release next = own_.knows;
  for (const Member& member : members.members) {
    const Binary* const binary = binary_of(member.id, peers, leading, now);
    if (binary != nullptr) next = newest_of(next, binary->knows);
  }
  UpgradeWait wait;
  if (members.release.includes(next)) return wait;
  for (const Member& member : members.members) {
    const Binary* const binary = binary_of(member.id, peers, leading, now);
    const std::string reason = binary != nullptr ? obstacle_in(*binary, next) : "does not answer";
    if (!reason.empty()) wait.add(member.id, reason);
  }
  return wait;
}

void UpgradeWait::add(ServerId member, const std::string& reason) {
  members.push_back(member);
  reasons += (reasons.empty() ? "server " : "; server ") + std::to_string(member) + " " + reason;
}

}  // namespace coracle::raft
