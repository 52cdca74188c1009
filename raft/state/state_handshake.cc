// Connects the handshake (identity/handshake.h) to Raft: what it may see, and what its results
// change here.
#include <algorithm>
#include <utility>

#include <coracle/raft/state/state.h>

namespace coracle::raft {

// A leader that was paused may not know yet that it has been deposed.
Handshake::Server State::for_handshake(TimePoint now) {
  const bool leads = role() == Role::leader && knows_commit_index() &&
                     liveness_.majority_is_proven_alive(configuration_, now);
  const bool follows =
      role() == Role::follower && leader_ != kNobody && liveness_.leader_is_proven_alive(now);
  const auto join = [this, now](Membership first, std::optional<Term> voted_in) {
    if (voted_in) change_hard_state({.term = *voted_in, .vote = identity_.self}, now);
    take_configuration(std::move(first), now);
  };
  return {.identity = identity_,
          .options = options_,
          .configurations = configurations_,
          .peers = peers_,
          .changes = changes_,
          .random = random_,
          .now = now,
          .term = term(),
          .last = log_.last(),
          .committed = std::max(commit_index_, log_.beginning().index),
          .leads = leads,
          .has_leader = leads || follows,
          .has_space = space_ == Space::enough,
          .emit = [this](Event event) { emit(std::move(event)); },
          .report = [this](ServerId sender, MessageFault fault) { report_fault(sender, fault); },
          .join = join,
          .meet = [this, now](ServerId id, const Incarnation& met) { meet(id, met, now); }};
}

Hello State::compose_hello(ServerId peer) {
  RequestHeader header = envelopes_.header_to(kNobody);
  header.to = peer;  // the only message that may go to this server's own id (D12)
  return handshake_.compose(header, for_handshake(kNever));
}

// Only a reply that accepts the caller depends on the configuration.
Reply<HelloReply> State::handle(const Hello& request, TimePoint now) {
  std::optional<HelloReply> reply =
      handshake_.answer(request, envelopes_.answer_to(request.header), for_handshake(now));
  if (!reply) return std::nullopt;
  const ChangeNumber first = reply->status == HelloStatus::member ? known_change_ : 0;
  return Outgoing<HelloReply>{
      .message = *std::move(reply), .durable_first = first, .epoch = epoch_};
}

Meeting State::handle(const Hello& request, const HelloReply& reply, TimePoint now) {
  const MessageFault fault = envelopes_.fault_of_answer(request.header, reply.header);
  if (fault != MessageFault::none) {
    report_fault(request.header.to, fault);
    return Meeting::refused;
  }
  const Meeting meeting = handshake_.handle(reply, for_handshake(now));
  if (!takes_part()) {
    end_pre_vote();
    if (role() != Role::follower) step_down(StepDown::refused, now);
  }
  return meeting;
}

std::string State::reached_address_of(ServerId member) const {
  const Peer* const peer = peers_.find(member);
  return peer == nullptr ? "" : peer->address;
}

std::string State::address_of(ServerId member) const {
  if (std::string reached = reached_address_of(member); !reached.empty()) return reached;
  const Member* const recorded = members().find(member);
  return recorded == nullptr ? "" : recorded->address;
}

HelloReply State::refuse_copy(const Hello& request, TimePoint now) {
  return handshake_.refuse_copy(request, envelopes_.answer_to(request.header), for_handshake(now));
}

bool State::begin_checkpoint(TimePoint now) {
  return handshake_.begin_checkpoint(has_promised(), for_handshake(now));
}

void State::meet(ServerId member, const Incarnation& incarnation, TimePoint now) {
  const std::uint64_t known = peers_.member(member).incarnation;
  const bool is_leader = member == last_leader_ && known != 0;
  if (is_leader && known < incarnation.start) leader_has_ended(now);  // it leads nothing now (H1)
  if (is_leader && known == incarnation.start) recall_leader();       // it still runs (H3)
  note_incarnation(member, incarnation);
}

// No message that depends on the configuration is sent before it is durable.
void State::take_configuration(Membership members, TimePoint now) {
  configurations_.bootstrap(std::move(members));
  const Membership& latest = this->members();
  identity_.cluster = latest.cluster;
  configuration_ = latest.configuration();
  ++members_changed_;
  last_version_ = latest.version;
  last_release_ = latest.release;
  peers_ = Peers(latest, identity_.self, {});
  const LogPosition begin = log_.beginning();
  known_change_ = changes_.add(Beginning{.position = begin,
                                         .configuration = encode(configurations_.at(begin.index)),
                                         .log_time = log_.last_log_time()},
                               now);
  hard_state_change_ = known_change_;
  await_leader(now);
}

}  // namespace coracle::raft
