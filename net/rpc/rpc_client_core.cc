#include <coracle/net/rpc/rpc_client_core.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <utility>

#include <coracle/runtime/backoff.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/core/waiting_for.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/random.h>
#include <coracle/runtime/timeout.h>

namespace coracle::net {

using runtime_detail::WaitingFor;

namespace {

constexpr Duration kRepeatAtLatest = std::chrono::seconds(10);
constexpr const char* kInherited = "it was connected before fork()";
constexpr Duration kNeverRepeated = std::chrono::years(1);  // so that twice as long is a duration

}  // namespace

// A call's place in the table of those in flight, for as long as it waits.
class RpcClientCore::InFlight {
 public:
  InFlight(RpcClientCore& core, RpcCall& call) : core_(core), call_(call) { core_.enlist(call); }
  InFlight(const InFlight&) = delete;
  InFlight& operator=(const InFlight&) = delete;
  ~InFlight() {
    RpcCall*& slot = core_.slot(call_.id);
    if (slot == &call_) slot = nullptr;
  }

 private:
  RpcClientCore& core_;
  RpcCall& call_;
};

// One fiber reads for all. When it is done or canceled, another one takes over.
class RpcClientCore::ReaderTurn {
 public:
  explicit ReaderTurn(RpcClientCore& core) : core_(core) { core_.reading_ = true; }
  ReaderTurn(const ReaderTurn&) = delete;
  ReaderTurn& operator=(const ReaderTurn&) = delete;
  ~ReaderTurn() {
    core_.reading_ = false;
    core_.pass_turn();
  }

 private:
  RpcClientCore& core_;
};

// A place in the queue for the next turn. A fiber may be canceled just after it got the turn; then
// it passes the turn on.
class RpcClientCore::Waiting {
 public:
  Waiting(RpcClientCore& core, RpcWaiter& waiter) : core_(core), waiter_(waiter) {
    core_.waiting_.push_back(waiter_);
  }
  Waiting(const Waiting&) = delete;
  Waiting& operator=(const Waiting&) = delete;
  ~Waiting() {
    waiter_.unlink();
    if (!woken_ && !core_.reading_) core_.pass_turn();
  }

  void woken() { woken_ = true; }

 private:
  RpcClientCore& core_;
  RpcWaiter& waiter_;
  bool woken_ = false;
};

// Over datagrams the first id is random: a late reply to an earlier client with the same port must
// not be mistaken for a reply to this one.
RpcClientCore::RpcClientCore(std::unique_ptr<RpcLink> link, const RpcClientOptions& options)
    : options_(options),
      link_(std::move(link)),
      permits_(options.calls_max),
      slots_(options.calls_max),
      next_id_(link_->loses_messages() ? static_cast<std::uint32_t>(rng().next()) : 0),
      first_id_(next_id_) {
  CORACLE_CHECK(options.calls_max > 0, "`calls_max` must be greater than 0");
  const Duration repeat_after = options.repeat_after;
  CORACLE_CHECK(repeat_after > Duration::zero(), "`repeat_after` must be greater than 0");
  options_.repeat_after = std::min(repeat_after, kNeverRepeated);
}

// Only if there is a reason: servers of other makes do not know this message.
RpcClientCore::~RpcClientCore() {
  const Loop* loop = Loop::current_or_null();
  if (unanswered_ > 0 && is_open() && loop != nullptr && !loop->tearing_down())
    link_->say_goodbye();
}

Task<> RpcClientCore::exchange(RpcCall& call, PooledBuffer& request) {
  const WaitingFor step("the reply to a call");
  const bool in_time = co_await try_for(options_.call_timeout, send_and_wait(call, request));
  if (call.has_result()) co_return;
  if (call.answered()) call.throw_failure("call " + describe(request));
  if (!in_time) throw TimedOut("call", describe(request) + call.last_refusal());
  check_open(request);  // throws, because the connection has ended
}

Task<> RpcClientCore::send_and_wait(RpcCall& call, PooledBuffer& request) {
  if (has_ended_unseen()) co_await closed();  // to learn why
  check_open(request);
  const Semaphore::Permit permit = co_await permits_.acquire();
  check_open(request);
  const InFlight in_flight(*this, call);
  set_request_id(request.bytes(), call.id);
  ++unanswered_;
  co_await send_request(call, request);
  if (call.idempotent && link_->loses_messages()) {
    co_await wait_and_repeat(call, request);
  } else {
    co_await wait_for(call);
  }
}

// Over datagrams, a message that cannot be sent counts as lost: sending may work again later.
Task<> RpcClientCore::send_request(RpcCall& call, PooledBuffer& request) {
  std::error_code refusal;
  try {
    co_await link_->send(request.bytes());
  } catch (const Error& error) {
    if (!link_->loses_messages()) throw;
    refusal = error.code();
  }
  if (refusal && !call.done) call.refuse(refusal);
}

// Sends the same message each time: a server that is still working on the call recognizes it by its
// id. The waits double (RFC 8085, section 3.1.1) and vary a little, so that many clients do not all
// send at the same time.
Task<> RpcClientCore::wait_and_repeat(RpcCall& call, PooledBuffer& request) {
  const Backoff waits{options_.repeat_after,
                      std::max<Duration>(kRepeatAtLatest, options_.repeat_after)};
  for (Duration wait = waits.first;; wait = waits.after(wait)) {
    const Duration longest = wait + wait / 4;
    const bool is_over = co_await try_for(rng().between(wait, longest), wait_for(call));
    if (is_over) co_return;
    co_await send_request(call, request);
  }
}

Task<> RpcClientCore::send(PooledBuffer notification) {
  if (has_ended_unseen()) co_await closed();
  check_open(notification);
  const WaitingFor step("the server to read a notification");
  co_await link_->send(notification.bytes());
}

Task<std::string> RpcClientCore::closed() {
  const WaitingFor step("the end of the connection");
  RpcWaiter waiter;
  waiter.done = !is_open();
  co_await wait_for(waiter);
  co_return end_ ? end_->why : kInherited;
}

void RpcClientCore::on_progress(std::function<void()> observer) {
  link_->on_progress(observer);
  on_progress_ = std::move(observer);
}

// Returns when the waiter is done or the connection has ended.
Task<> RpcClientCore::wait_for(RpcWaiter& waiter) {
  while (!waiter.done && is_open()) {
    if (reading_) {
      Waiting waiting(*this, waiter);
      co_await waiter.woken.wait();
      waiting.woken();
    } else {
      const ReaderTurn turn(*this);
      co_await read_until_done(waiter);
    }
  }
}

// The fiber that has waited longest reads next.
void RpcClientCore::pass_turn() {
  if (RpcWaiter* next = waiting_.pop_front()) next->woken.notify_one();
}

Task<> RpcClientCore::read_until_done(RpcWaiter& waiter) {
  RpcMessage message;
  while (!waiter.done && is_open()) {
    Received received = Received::end;
    try {
      received = co_await link_->next(message);
    } catch (const Error& error) {
      end(error.code(), error.what());
      break;
    }
    switch (received) {
      case Received::message: dispatch(message); break;
      case Received::end:
        end(std::make_error_code(std::errc::connection_reset), "the server closed the connection");
        break;
      case Received::malformed:  // the calls and closed() tell the reason
        end(std::make_error_code(std::errc::protocol_error), link_->malformed());
        break;
      case Received::refused: refuse_calls(link_->refusal()); break;
    }
  }
  waiter.done = true;
}

void RpcClientCore::dispatch(const RpcMessage& message) {
  if (message.kind == MessageKind::notification && message.method == kProgressNotification) {
    if (on_progress_) on_progress_();
    return;
  }
  if (message.kind == MessageKind::response && unanswered_ > 0) --unanswered_;
  RpcCall* call = message.kind == MessageKind::response ? slot(message.id) : nullptr;
  if (call == nullptr || call->id != message.id) return stray(message);
  slot(message.id) = nullptr;
  call->answer(message, options_.limits.decoded_bytes_max());
  call->unlink();
  call->woken.notify_one();
}

// The error does not say which call it is about, so all of them fail. Idempotent calls continue:
// the server may be reachable again when they are repeated.
void RpcClientCore::refuse_calls(std::error_code code) {
  for (RpcCall*& place : slots_) {
    if (place == nullptr) continue;
    place->refuse(code);
    if (!place->done) continue;
    RpcCall& call = *std::exchange(place, nullptr);
    call.unlink();
    call.woken.notify_one();
  }
}

// Ids increase by one, but skip those whose slot is still taken by an old call.
void RpcClientCore::enlist(RpcCall& call) {
  while (slot(next_id_) != nullptr) ++next_id_;
  call.id = next_id_++;
  slot(call.id) = &call;
}

// A late reply to a call that has given up is normal. Anything else is a mistake of the server.
void RpcClientCore::stray(const RpcMessage& message) {
  if (message.kind == MessageKind::response && message.id - first_id_ < next_id_ - first_id_) {
    log_debug("rpc_late_reply peer={} id={}", peer_name(), message.id);
  } else if (const std::uint64_t count = strays_.count()) {
    log_warn("rpc_ignored_message peer={} kind={} id={} count={}", peer_name(),
             static_cast<int>(message.kind), message.id, count);
  }
}

void RpcClientCore::end(std::error_code code, std::string why) {
  end_ = End{code, std::move(why)};
  for (RpcCall*& call : slots_) {
    if (call == nullptr) continue;
    call->done = true;
    call = nullptr;
  }
  while (RpcWaiter* waiter = waiting_.pop_front()) {
    waiter->done = true;
    waiter->woken.notify_one();
  }
}

void RpcClientCore::check_open(const PooledBuffer& message) const {
  if (end_) throw Error(end_->code, "call", describe(message) + " (" + end_->why + ")");
  if (!is_open()) throw Error(ECANCELED, "call", describe(message) + " (" + kInherited + ")");
  if (message.bytes().size() > link_->message_bytes_max()) {
    throw Error(std::make_error_code(std::errc::message_size), "call", describe(message));
  }
}

std::string RpcClientCore::describe(const PooledBuffer& message) const {
  Unpacker in(std::span<const std::byte>(message.bytes()));
  RpcMessage parts;
  if (!unpack_message(in, parts)) return peer_name();
  return "`" + std::string(parts.method) + "` of " + peer_name();
}

}  // namespace coracle::net
