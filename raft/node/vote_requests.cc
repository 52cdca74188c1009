// A request for a vote or a pre-vote is repeated until the voter answers. (Raft §5.1, K8)
#include <algorithm>
#include <memory>
#include <type_traits>

#include <coracle/raft/node/server.h>

namespace coracle::raft {

// A request that the voter has not answered yet. All copies that are sent of it share this record.
struct Node::Server::PendingVoteRequest {
  TimePoint first_sent = kNever;
  coracle::Event answered;
  Refusal refusal = Refusal::none;
};

// Sends another copy of the request each heartbeat interval.
template <class Request>
Task<Refusal> Node::Server::ask_until_answered(const Outgoing<Request>& request) {
  co_await core_.durable(request.durable_first);  // term and vote are on disk (Figure 2, V11)
  const auto pending = std::make_shared<PendingVoteRequest>();
  while (!pending->answered.is_set()) {
    const bool connected = co_await core_.transport.connected(request.message.header.to, kNever);
    if (!connected || pending->answered.is_set()) break;
    tasks_->spawn("ask_once", &Server::ask_once<Request>, this, request, pending);
    co_await pending->answered.wait_until(deadline_after(now(), state_.options().timing.heartbeat));
  }
  co_return pending->refusal;
}

// Sends one copy, and passes the first reply to State. This task belongs to the node, and outlives
// the round: a reply that comes too late to count still shows how long the next round must
// last. (C10)
template <class Request>
Task<> Node::Server::ask_once(Outgoing<Request> request,
                              std::shared_ptr<PendingVoteRequest> pending) {
  if (!state_.still(request.epoch)) co_return;
  const TimePoint sent = now();
  pending->first_sent = std::min(pending->first_sent, sent);
  TimePoint deadline = state_.timer().deadline();
  if (state_.options().adaptive_timeouts) {
    deadline = std::max(deadline, deadline_after(sent, kSlowestAnswer));
  }
  const auto reply = co_await core_.transport.call(request.message, deadline);
  if (!reply) co_return;
  const bool is_first = !pending->answered.is_set();

  // Measures the reply, unless the voter has a better log: then other voters decide the round.
  const RequestHeader& header = request.message.header;
  const bool may_help = reply->refusal != Refusal::log_behind;
  if constexpr (std::is_same_v<Request, PreVote>) {
    if (may_help) measure_answer(header, Request::kKind, sent);
  } else if (is_first) {  // all copies wait for the same write of the voter
    if (may_help) measure_answer(header, Request::kKind, pending->first_sent);
    core_.wall_clocks.note(header.to, reply->wall_time, pending->first_sent);
  }

  if (is_first) {  // replies to further copies count as lost
    pending->refusal = reply->refusal;
    pending->answered.set();
    state_.handle(request, *reply, now());  // counts the vote
  }
  state_changed();
}

template Task<Refusal> Node::Server::ask_until_answered(const Outgoing<PreVote>& request);
template Task<Refusal> Node::Server::ask_until_answered(const Outgoing<RequestVote>& request);

}  // namespace coracle::raft
