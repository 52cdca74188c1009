// One round of votes or of pre-votes: asks all voters at once, and repeats the request to each
// until it answers. (Raft §5.2; dissertation §9.6)
#include <algorithm>
#include <chrono>
#include <memory>
#include <type_traits>
#include <utility>

#include <coracle/raft/node/server.h>
#include <coracle/runtime/backoff.h>
#include <coracle/runtime/sleep.h>

namespace coracle::raft {
namespace {

// A voter that has heard the leader a moment later than this server will agree a moment later.
// (P11)
constexpr Duration kFirstPause = std::chrono::milliseconds(1);

}  // namespace

template <class Request>
struct Node::Server::Question {
  explicit Question(Outgoing<Request> composed) : request(std::move(composed)) {}

  const Outgoing<Request> request;
  TimePoint first_sent = kNever;
  coracle::Event answered;
  Refusal refusal = Refusal::none;
};

// Even after a majority has refused, the server waits for its deadline: else it would keep starting
// new rounds.
template <class Request>
Task<> Node::Server::gather(Compose<Request> compose, bool (State::*won)() const) {
  co_await task_group([&](TaskGroup& round) -> Task<> {
    for (const ServerId voter : state_.voting_peers()) {
      round.spawn("ask_voter", &Server::ask_voter<Request>, this, compose, voter);
    }
    while (!(state_.*won)()) {
      const bool changed = co_await changed_before(&State::election_deadline);
      if (!changed) break;  // the time is up: another round, with a new timeout
    }
    round.cancel();
  });
}

template <class Request>
Task<> Node::Server::ask_voter(Compose<Request> compose, ServerId voter) {
  const Options& options = state_.options();
  for (Duration pause{}; state_.still(role_epoch_);) {
    const auto question = std::make_shared<Question<Request>>((state_.*compose)(voter));
    co_await ask(question);
    const bool may_agree_soon = std::is_same_v<Request, PreVote> && options.adaptive_timeouts &&
                                question->refusal == Refusal::leader_alive;
    if (!may_agree_soon) co_return;
    pause = Backoff{kFirstPause, options.timing.heartbeat}.after(pause);
    co_await sleep_for(pause);
  }
}

template <class Request>
Task<> Node::Server::ask(std::shared_ptr<Question<Request>> question) {
  co_await core_.durable(question->request.durable_first);
  const ServerId voter = question->request.message.header.to;
  while (!question->answered.is_set()) {
    const bool connected = co_await core_.transport.connected(voter, kNever);
    if (!connected || question->answered.is_set()) co_return;
    tasks_->spawn("ask_once", &Server::ask_once<Request>, this, question);
    co_await question->answered.wait_until(
        deadline_after(now(), state_.options().timing.heartbeat));
  }
}

// A task of the node, not of the round: a reply that comes too late to count still shows how long
// the next round must last. (C10)
template <class Request>
Task<> Node::Server::ask_once(std::shared_ptr<Question<Request>> question) {
  const Outgoing<Request>& request = question->request;
  if (!state_.still(request.epoch)) co_return;
  const TimePoint sent = now();
  question->first_sent = std::min(question->first_sent, sent);
  TimePoint deadline = state_.election_deadline();
  if (state_.options().adaptive_timeouts) {
    deadline = std::max(deadline, deadline_after(sent, kSlowestAnswer));
  }
  const auto reply = co_await core_.transport.call(request.message, deadline);
  if (!reply) co_return;
  const bool is_first = !question->answered.is_set();
  const RequestHeader& header = request.message.header;
  if constexpr (std::is_same_v<Request, PreVote>) {
    state_.answered_in(now() - sent, header, Request::kKind, now());
    core_.watchdog.answered(header.to, now() - sent, now());
  } else if (is_first) {  // all copies wait for the same write of the voter
    state_.answered_in(now() - question->first_sent, header, Request::kKind, now());
    core_.wall_clocks.note(header.to, reply->wall_time, question->first_sent);
  }
  if (is_first) {
    question->refusal = reply->refusal;
    question->answered.set();
    state_.handle(request, *reply, now());
  }
  state_changed();
}

template Task<> Node::Server::gather(Compose<PreVote> compose, bool (State::*won)() const);
template Task<> Node::Server::gather(Compose<RequestVote> compose, bool (State::*won)() const);

}  // namespace coracle::raft
