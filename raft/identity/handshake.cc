#include <coracle/raft/identity/handshake.h>

#include <algorithm>
#include <utility>

#include <coracle/raft/disk/release_0_0.h>
#include <coracle/raft/log/version_rules.h>

namespace coracle::raft {
namespace {

using Server = Handshake::Server;

const Membership& members_of(const Server& server) { return server.configurations.latest(); }

// Until it is committed, a change may be undone.
const Membership& committed_members_of(const Server& server) {
  return server.configurations.at(server.committed);
}

// A member must run on the directory that the configuration names, and have reached the checkpoint
// that this server knows. (D8)
template <class Introduction>
MessageFault fault_of_sender(const Introduction& message, const Server& server) {
  const Peer* const peer = server.peers.find(message.header.from);
  if (peer == nullptr) return MessageFault::none;
  if (message.header.incarnation.directory != peer->directory) return MessageFault::lost_directory;
  return Incarnations::of(message).lacks(peer->known) ? MessageFault::old_copy : MessageFault::none;
}

// The caller was removed; or it was added by a later configuration than this server has. A removed
// server knows no later configuration: it got nothing any more once it was removed. (M11)
HelloReply answer_unknown(const Hello& request, HelloReply reply, const Server& server) {
  const ServerId caller = request.header.from;
  const Membership& committed = committed_members_of(server);
  if (committed.find(caller) == nullptr && request.version < committed.version) {
    server.report(caller, MessageFault::removed);
    reply.status = HelloStatus::removed;
    reply.is_final = server.has_leader;
  } else if (server.peers.find(caller) != nullptr) {
    server.peers.expect(caller, request.header.incarnation.directory, request.version);
  }
  return reply;
}

}  // namespace

Handshake::Handshake(const Identity& identity, const Starts& starts, ClusterVersion version)
    : own_(identity.self, identity.incarnation, starts.draws, starts.checkpoints),
      stores_checkpoints_(!starts.checkpoints.empty()),
      version_(std::move(version)) {
  own_.set_checkpoint(0);
}

// ---- Local evidence ----

void Handshake::start(const Addresses& started_with, const Recovered& recovered,
                      const Server& server) {
  const ServerId self = server.identity.self;
  for (const auto& [id, address] : started_with) started_with_.push_back(id);
  if (const std::optional<ClusterId>& cluster = recovered.first_release_cluster) {
    std::string advice = release_0_0::fault_of(started_with, self, recovered.hard_state);
    if (!advice.empty()) return refuse_fatally({MessageFault::other_members, advice}, self, server);
    server.join(release_0_0::first_members(*cluster, started_with), std::nullopt);
  }
  const Configurations& found = server.configurations;
  if (!found.empty() || found.is_restored()) {
    Membership served = found.at(found.latest_index());
    std::optional<Objection> objection = objection_to(served, server);
    // The entries after the snapshot may need a migration that this binary has retired.
    served.release = found.at(std::max(recovered.snapshot.index, found.first_index())).release;
    if (!objection) objection = version_.objection_to(served);
    if (objection) refuse_fatally(*objection, self, server);
  }
  if (std::ranges::count(recovered.starts.known, self, &KnownStart::server) > 0) {
    refuse_fatally(Objection::to_old_copy(), self, server);
  }
  if (!verdict_.fatal_refusal().empty()) return;
  if (const ServerId accuser = recovered.starts.accuser; accuser != kNobody) {
    verdict_.raise(accuser, Objection::to_old_copy());
    server.emit({.kind = EventKind::objection_raised,
                 .peer = accuser,
                 .fault = MessageFault::old_copy,
                 .advice = verdict_.objection_of(accuser)});
  }
  if (found.empty()) begin_bootstrap(started_with, server);
}

// Until the members change, a mistyped list could form a second majority; but not with a server
// that is the only member, and lists those that are to be added. (M9)
std::optional<Objection> Handshake::objection_to(const Membership& members,
                                                 const Server& server) const {
  const std::vector<ServerId> ids = members.configuration().members_except(kNobody);
  const bool is_first = members.cluster != 0 && members.version == 0 && !server.options.joins;
  if (is_first && ids.size() > 1 && !started_with_.empty() && started_with_ != ids) {
    return Objection::to_members(ids, started_with_);
  }
  if (ids.size() > 1 && bootstraps_alone(server.options)) return Objection::to_lone_start(ids);
  return version_.objection_to(members);
}

void Handshake::refuse_fatally(const Objection& why, ServerId witness, const Server& server) {
  if (!verdict_.fatal_refusal().empty()) return;
  verdict_.refuse_fatally(why.advice);
  server.emit({.kind = EventKind::dismissed, .peer = witness, .fault = why.fault});
}

// ---- Judging others ----

template <class Introduction>
Introduction Handshake::describe_self(Introduction message, const Server& server) const {
  message.timing = server.options.timing;
  message.draws = own_.draws();
  message.version = members_of(server).version;
  message.knows = version_.binary().knows;
  message.accepts = version_.binary().accepts;
  message.state_machine = version_.binary().state_machine;
  message.state_machine_kind = version_.binary().state_machine_kind;
  if (version_.binary().layout != 0) message.layout = version_.binary().layout;
  message.checkpoints = own_.checkpoints();
  return message;
}

Hello Handshake::compose(const RequestHeader& header, const Server& server) const {
  return describe_self(Hello{.header = header}, server);
}

std::optional<HelloReply> Handshake::answer(const Hello& request, const ReplyHeader& header,
                                            const Server& server) {
  if (!verdict_.fatal_refusal().empty()) return std::nullopt;
  const RequestHeader& caller = request.header;
  const ServerId self = server.identity.self;
  HelloReply reply = describe_self(HelloReply{.header = header}, server);
  if (caller.from == self && caller.to == self) return answer_copy(request, std::move(reply));
  if (is_too_old(request.knows)) {  // (U7)
    server.report(caller.from, MessageFault::too_old);
    return std::nullopt;
  }
  MessageFault fault = caller.to == self ? MessageFault::none : MessageFault::wrong_addressee;
  if (caller.from == self || caller.from == kNobody) fault = MessageFault::own_id;
  if (bootstrap_ && fault == MessageFault::none) {
    reply.status = HelloStatus::new_server;
    reply.started_with = bootstrap_->ids();
    reply.restored = bootstrap_->restored();
    return reply;
  }
  const bool is_new = caller.cluster == 0;
  if (!is_new && caller.cluster != server.identity.cluster) fault = MessageFault::wrong_cluster;
  if (fault != MessageFault::none) {
    server.report(caller.from, fault);
    return std::nullopt;
  }
  const Peer* const peer = server.peers.find(caller.from);
  if (is_new && peer == nullptr) return std::nullopt;  // until it is added
  const bool knows_more = !is_new && request.version > members_of(server).version;
  if (peer == nullptr || (knows_more && caller.incarnation.directory != peer->directory)) {
    return answer_unknown(request, std::move(reply), server);
  }
  return answer_member(request, std::move(reply), server);
}

// What the configuration says is the leader's word, if this server hears a leader. What it knows
// about checkpoints is only its own word.
std::optional<HelloReply> Handshake::answer_member(const Hello& request, HelloReply reply,
                                                   const Server& server) {
  const RequestHeader& caller = request.header;
  const Membership& committed = committed_members_of(server);
  const MessageFault fault = fault_of_sender(request, server);
  if (fault != MessageFault::none) {
    server.report(caller.from, fault);
    if (caller.cluster == 0) {  // it may be meant for another cluster, so it learns nothing
      reply = {.header = reply.header};
      reply.header.cluster = 0;
      reply.header.incarnation = {};
    }
    const bool is_copy = fault == MessageFault::old_copy;
    reply.status = is_copy ? HelloStatus::old_copy : HelloStatus::lost_directory;
    reply.known = server.peers.member(caller.from).known;
    reply.is_final = is_copy ? server.leads : server.has_leader;
    return reply;
  }
  accept(request, server);
  is_checkpoint_due_ = is_checkpoint_due_ || request.has_copy.value_or(false);
  if (server.peers.is_outdated(caller.from, committed.release)) {
    server.report(caller.from, MessageFault::outdated);
    reply.status = HelloStatus::outdated;
    reply.needs = committed.release;
    reply.is_final = server.has_leader;
  } else if (caller.cluster == 0) {
    const Member* const added = committed.find(caller.from);
    if (added == nullptr || added->directory != caller.incarnation.directory) return std::nullopt;
    reply.configuration = encode(committed);
    reply.term = server.term;
  }
  return reply;
}

// A server that starts calls its own address, and mostly finds itself. If it finds a process that
// has everything that it has ever announced, it is a copy of that process's directory. (D12)
std::optional<HelloReply> Handshake::answer_copy(const Hello& request, HelloReply reply) {
  const bool is_other_process = request.header.cluster == reply.header.cluster &&
                                request.header.incarnation.directory == own_.current().directory &&
                                request.draws != own_.draws();
  if (!is_other_process || !verdict_.takes_part()) return std::nullopt;
  const Incarnations caller = Incarnations::of(request);
  const bool counts_checkpoints = caller.checkpoint() > 0;  // else nothing can be proved
  if (counts_checkpoints && own_.lacks(caller.last_known())) return std::nullopt;
  is_checkpoint_due_ = true;
  reply.status = HelloStatus::copy;
  reply.is_final = counts_checkpoints;
  return reply;
}

HelloReply Handshake::refuse_copy(const Hello& request, const ReplyHeader& header,
                                  const Server& server) const {
  server.report(request.header.from, MessageFault::old_copy);
  HelloReply reply = describe_self(HelloReply{.header = header}, server);
  reply.status = HelloStatus::copy;
  reply.is_final = server.leads;
  // It may have been removed while its original was asked.
  if (const Peer* const peer = server.peers.find(request.header.from)) reply.known = peer->known;
  return reply;
}

Meeting Handshake::handle(const HelloReply& reply, const Server& server) {
  const ServerId peer = reply.header.from;
  if (!verdict_.fatal_refusal().empty()) return Meeting::refused;
  // Its objections do not count, unless it is the original of this server's directory. (U7)
  if (reply.knows && is_too_old(*reply.knows) && peer != server.identity.self) {
    server.report(peer, MessageFault::too_old);
    if (reply.status == HelloStatus::new_server) meet_new_server(reply, server);  // for the status
    return Meeting::refused;
  }
  if (reply.status == HelloStatus::new_server) {
    meet_new_server(reply, server);
    return Meeting::waits;
  }
  if (reply.status != HelloStatus::member) {
    hear_objection(reply, server);
    return Meeting::refused;
  }
  if (bootstrap_ && !join(reply, server)) return Meeting::refused;
  const bool is_ours = reply.header.cluster == server.identity.cluster;
  const MessageFault fault = is_ours ? fault_of_sender(reply, server) : MessageFault::wrong_cluster;
  if (fault != MessageFault::none) {
    server.report(peer, fault);
    return Meeting::refused;
  }
  accept(reply, server);
  if (Peer* const met = server.peers.find(peer)) met->address = reply.address;
  withdraw_objection(peer, server);
  const bool is_outdated = server.peers.is_outdated(peer, committed_members_of(server).release);
  return is_outdated ? Meeting::refused : Meeting::accepted;
}

namespace {

// A server computes with these times, whatever a peer has sent.
Timing within_limits(Timing timing) {
  timing.timeout_max = std::clamp<Duration>(timing.timeout_max, {}, std::chrono::hours(24));
  timing.timeout_min = std::clamp(timing.timeout_min, {}, timing.timeout_max);
  timing.heartbeat = std::clamp(timing.heartbeat, {}, timing.timeout_min);
  return timing;
}

}  // namespace

template <class Introduction>
void Handshake::accept(const Introduction& message, const Server& server) const {
  Peer* const peer = server.peers.find(message.header.from);
  if (peer == nullptr) return;
  server.meet(message.header.from, message.header.incarnation);
  peer->binary = Binary::of(message);
  const Timing timing = within_limits(message.timing);
  const bool is_news = std::exchange(peer->timing, timing) != timing;
  if (is_news && message.timing != server.options.timing) {
    server.emit({.kind = EventKind::found_other_timing, .peer = message.header.from});  // (C6)
  }
  const KnownStart latest = Incarnations::of(message).last_known();
  const bool is_next_start = latest.start > peer->known.start;
  const bool is_next_checkpoint =
      latest.start == peer->known.start && latest.checkpoint > peer->known.checkpoint;
  if (!is_next_start && !is_next_checkpoint) return;
  peer->known = latest;
  if (is_next_start || server.has_space) server.changes.add(latest, server.now);
}

// ---- Being judged ----

void Handshake::hear_objection(const HelloReply& reply, const Server& server) {
  const ServerId peer = reply.header.from;
  if (bootstrap_ && bootstrap_->restored()) {  // it is the other server that has to begin anew
    if (!bootstrap_->meet_member_of_another(peer)) return;
    return server.emit({.kind = EventKind::found_other_data,
                        .peer = peer,
                        .obstacle = bootstrap_->obstacle(peer)});
  }
  if (!counts(reply, server)) return;
  const Objection objection = Objection::of(reply, version_.binary().knows);
  const bool is_original = peer == server.identity.self;
  const ServerId accuser = verdict_.accuser();
  const bool is_news = !is_original && verdict_.raise(peer, objection);
  const bool is_final = reply.is_final.value_or(false) || has_majority(objection.fault, server);
  if (is_final && objection.fault == MessageFault::old_copy) {
    const Incarnation& own = own_.current();
    server.changes.add(
        KnownStart{.server = server.identity.self, .directory = own.directory, .start = own.start},
        server.now);
  }
  if (is_final || is_original) return refuse_fatally(objection, peer, server);
  if (verdict_.accuser() != accuser) store_own_record(server);
  if (!is_news) return;
  server.emit({.kind = EventKind::objection_raised,
               .peer = peer,
               .fault = objection.fault,
               .advice = verdict_.objection_of(peer)});
}

bool Handshake::counts(const HelloReply& refusal, const Server& server) const {
  if (fault_of_sender(refusal, server) == MessageFault::old_copy) return false;  // a stale process
  switch (refusal.status) {
    case HelloStatus::lost_directory:
      // Not while it waits to be added, or for a hello from then. (M8)
      return bootstrap_ ? !server.options.joins : refusal.header.cluster != 0;
    case HelloStatus::removed: return refusal.version > members_of(server).version;
    case HelloStatus::old_copy: return own_.lacks(refusal.known);
    default: return true;
  }
}

bool Handshake::has_majority(MessageFault fault, const Server& server) const {
  std::vector<ServerId> voters =
      bootstrap_ ? started_with_ : members_of(server).configuration().voters();
  if (fault == MessageFault::removed) std::erase(voters, server.identity.self);
  return Configuration(std::move(voters)).has_majority(verdict_.objectors(fault));
}

void Handshake::withdraw_objection(ServerId member, const Server& server) {
  const ServerId accuser = verdict_.accuser();
  if (!verdict_.withdraw(member)) return;
  if (verdict_.accuser() != accuser) store_own_record(server);
  server.emit({.kind = EventKind::objection_withdrawn, .peer = member});
}

void Handshake::store_own_record(const Server& server) const {
  server.changes.add(KnownStart{.server = server.identity.self,
                                .checkpoint = stored_checkpoint_,
                                .accuser = verdict_.accuser()},
                     server.now);
}

// On a file system that copies on write, a full disk may refuse even a write in place, which would
// end the server. The first checkpoint is worth that risk.
bool Handshake::begin_checkpoint(bool has_promised, const Server& server) {
  const bool is_due = std::exchange(is_checkpoint_due_, false) || has_promised;
  if (!verdict_.takes_part() || (stored_checkpoint_ == 1 && !is_due)) return false;
  if (!server.has_space && stored_checkpoint_ > 1) return false;
  ++stored_checkpoint_;
  const bool is_finalized =
      !bootstrap_ && protects_checkpoints(committed_members_of(server).release);
  if (stores_checkpoints_ && is_finalized) stored_checkpoint_ |= kIndelible;
  store_own_record(server);
  return true;
}

// ---- A server without a configuration (M8, M9, M13) ----

// A server with restored data bootstraps a cluster with the members that the data names, even if it
// was started to join one: an existing cluster has other entries.
void Handshake::begin_bootstrap(const Addresses& started_with, const Server& server) {
  const ServerId self = server.identity.self;
  const Configurations& found = server.configurations;
  Bootstrap::Newcomer own = Bootstrap::Newcomer::of(own_.current(), version_.binary());
  Addresses members = server.options.joins ? Addresses() : started_with;
  if (found.is_restored()) {
    own.restored =
        Origin{.source = found.source(), .last = {.term = server.term, .index = server.last.index}};
    own.needs = found.at(server.last.index).release;
    members = found.bootstrap_members();
    // If this server has moved, the addresses in the data may be those of a cluster that still
    // runs.
    const bool has_moved = started_with.contains(self) && members.contains(self) &&
                           started_with.at(self) != members.at(self);
    for (auto& [id, address] : members) {
      if (has_moved && started_with.contains(id)) address = started_with.at(id);
    }
  }
  bootstrap_.emplace(self, own, std::move(members));
  if (server.options.joins && !found.is_restored()) {
    return server.emit({.kind = EventKind::awaits_addition});
  }
  bootstrap_when_due(server);
}

void Handshake::meet_new_server(const HelloReply& reply, const Server& server) {
  const ServerId peer = reply.header.from;
  if (!bootstrap_) {  // it gets the configuration when it sends its own hello
    if (peer == newcomer_.id && !reply.restored) {
      newcomer_.directory = reply.header.incarnation.directory;
      newcomer_.binary = Binary::of(reply);
    }
    return;
  }
  withdraw_objection(peer, server);
  Bootstrap::Newcomer other = Bootstrap::Newcomer::of(reply.header.incarnation, Binary::of(reply));
  other.restored = reply.restored;
  other.address = reply.address;
  const bool is_news = bootstrap_->meet(peer, other, reply.started_with);
  const Obstacle obstacle = bootstrap_->obstacle(peer);
  if (is_news && obstacle == Obstacle::other_members) {
    server.emit(
        {.kind = EventKind::found_other_members, .peer = peer, .servers = reply.started_with});
  } else if (is_news && obstacle != Obstacle::none) {
    server.emit({.kind = EventKind::found_other_data, .peer = peer, .obstacle = obstacle});
  }
  bootstrap_when_due(server);
}

void Handshake::bootstrap_when_due(const Server& server) {
  if (bootstrap_->is_due()) {
    ClusterId cluster = 0;
    while (cluster == 0) cluster = server.random.next();
    Membership first = version_.with_own_layout(bootstrap_->first_configuration(cluster));
    end_bootstrap(std::move(first), std::nullopt, server);
    return server.emit({.kind = EventKind::founded_cluster, .position = server.last});
  }
  std::vector<ServerId> awaited = bootstrap_->awaited();
  if (std::exchange(awaited_, awaited) == awaited) return;
  server.emit({.kind = EventKind::awaits_members, .servers = std::move(awaited)});
}

// A configuration applies to this server only if it names this data directory. Under the same id,
// another server may have voted up to the member's term. So this one must not.
bool Handshake::join(const HelloReply& reply, const Server& server) {
  std::optional<Membership> members = decode_membership(reply.configuration);
  const Member* const own = members ? members->find(server.identity.self) : nullptr;
  if (own == nullptr || own->directory != own_.current().directory) return false;
  if (const std::optional<Objection> objection = objection_to(*members, server)) {
    refuse_fatally(*objection, reply.header.from, server);
    return false;
  }
  const std::optional<Term> term = members->version > 0 ? std::optional(reply.term) : std::nullopt;
  end_bootstrap(*std::move(members), term, server);
  server.emit({.kind = EventKind::joined_cluster, .peer = reply.header.from});
  return true;
}

// The process that gets the first configuration is the original, so members may remember it at
// once.
void Handshake::end_bootstrap(Membership first, std::optional<Term> term, const Server& server) {
  bootstrap_.reset();
  is_checkpoint_due_ = true;
  server.join(std::move(first), term);
}

}  // namespace coracle::raft
