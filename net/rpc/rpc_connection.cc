#include <coracle/net/rpc/rpc_connection.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstddef>
#include <functional>
#include <optional>
#include <utility>

#include <coracle/net/core/back_end.h>
#include <coracle/net/core/stream_core.h>
#include <coracle/net/rpc_fault.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/run/limit_reports.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/timeout.h>

namespace coracle::net {

using runtime_detail::ScopeGuard;

namespace {

constexpr std::uint64_t kFirstCalls = 4;
constexpr Duration kProgressEvery = std::chrono::milliseconds(5);

}  // namespace

RpcConnection::RpcConnection(RpcServer& server, Stream stream, const RpcServerOptions& options,
                             std::uint64_t number)
    : RpcPeer(options.limits.message_bytes_max),
      server_(server),
      silence_max_(options.silence_max),
      stream_(std::move(stream)),
      unread_(server.unread_, stream_, [this] { give_up(); }),
      reserved_(server.unread_, stream_, [this] { give_up(); }),
      partial_(server.partial_, stream_, [this] { give_up(); }),
      running_(server.running_, stream_, [this] { give_up(); }),
      reader_(stream_, options.limits, options.silence_max),
      writer_(stream_),
      permits_(options.calls_max),
      calls_max_(options.calls_max) {
  set_number(number);
  stream_.set_user_timeout(kRpcUserTimeout);
  stream_.leave_to_parent_after_fork();
  reader_.count_buffer_in(partial_);
  reader_.on_progress([this] { call_progresses(); });
}

void RpcConnection::raise_limits(std::size_t bytes_max, std::size_t calls_max) {
  set_message_bytes_max(std::max(bytes_max, message_bytes_max()));
  reader_.set_message_bytes_max(message_bytes_max());
  if (calls_max <= calls_max_) return;
  permits_.release(calls_max - calls_max_);
  calls_max_ = calls_max;
}

// A client that does not read gets no reports: they would pile up.
void RpcConnection::call_progresses() {
  if ((!on_progress_ && !reports_progress_) || now() < next_progress_) return;
  next_progress_ = deadline_after(now(), kProgressEvery);
  if (on_progress_) on_progress_();
  if (reports_progress_ && stream_.unsent_bytes() == 0) {
    group_->spawn("progress", &RpcConnection::send_progress, this);
  }
}

Task<> RpcConnection::send_progress() {
  PooledBuffer report = take_buffer();
  Packer out(report.bytes());
  pack_notification(out, kProgressNotification);
  co_await write(report);
}

// The first write that fails ends the connection. Errors of later ones would only fill the log.
Task<> RpcConnection::write(const PooledBuffer& message) {
  try {
    co_await writer_.write(message.bytes());
  } catch (const Error&) {
    if (!std::exchange(has_failed_, true)) throw;
  }
}

// What raise_limits() allows on top is not taken from the other clients.
std::size_t RpcConnection::counted(std::size_t reply_bytes) const {
  return std::min(reply_bytes, server_.options_.limits.message_bytes_max);
}

std::string RpcConnection::add_unread(std::size_t bytes) {
  if (unread_.add(counted(bytes))) return {};
  return "clients have not read " + std::to_string(server_.unread_.bytes_max()) +
         " bytes of replies; try again";
}

void RpcConnection::remove_unread(std::size_t bytes) {
  unread_.remove(counted(bytes));
  has_read();
}

// If the connection is broken, the client will never read its replies.
bool RpcConnection::is_behind() const {
  return has_failed_ || unread_.bytes() > StreamCore::kHighWaterBytes;
}

// The calls of a connection count together, except for those that are too short to add up.
bool RpcConnection::refuses(std::size_t bytes) {
  constexpr std::size_t kShortCallBytes = 1024;
  if (bytes <= kShortCallBytes) return false;
  const std::size_t all = running_.bytes();
  running_.remove(bytes);  // so that one call of any size passes
  const bool is_refused = running_.refuses(all);
  running_.hold(all);
  return is_refused;
}

RpcFault RpcConnection::lack_of_memory() {
  return RpcFault::overload(
      "the call was not carried out: calls in progress take all memory (running_bytes_max)");
}

void RpcConnection::call_ended(std::size_t bytes) {
  running_.remove(bytes);
  call_ended_.notify_all();
}

Task<> RpcConnection::run(Event& stopping) {
  const ScopeGuard at_end([this] {
    group_ = nullptr;
    stream_.report_end_to(nullptr);
  });
  co_await task_group([&](TaskGroup& all) -> Task<> {
    group_ = &all;
    const ScopeGuard at_end_of_requests([this] {
      requests_ = nullptr;
      finish_watching();  // these end watch_client() without the cost of an exception
      call_ended_.notify_all();
    });
    all.spawn("watch the client", &RpcConnection::watch_client, this);
    co_await task_group([&](TaskGroup& requests) -> Task<> {
      requests_ = &requests;
      const ScopeGuard at_end_of_body([this] { takes_requests_ = false; });
      all.spawn(name(), &RpcConnection::read_until_stop, this, std::ref(stopping));
      co_await reading_ended_.wait();
    });
  });
  group_ = nullptr;
  co_await answer_malformed();
}

Task<> RpcConnection::read_until_stop(Event& stopping) {
  co_await when_any(read_calls(), await_stop(stopping));
  reading_ended_.set();
}

// A client that has only just connected would not know whether its call was carried out.
Task<> RpcConnection::await_stop(Event& stopping) {
  co_await stopping.wait();
  co_await has_called_.wait_until(deadline_after(now(), server_.options_.after_stopping_max));
}

void RpcConnection::watch_while_blocked() {
  stream_.report_end_to(&client_finished_);
  needs_watching_.set();
}

void RpcConnection::finish_watching() {
  client_finished_.set();
  needs_watching_.set();
}

Task<> RpcConnection::watch_client() {
  const Duration patience = server_.options_.after_leaving_max;
  for (bool has_finished = false; !has_finished;) {
    co_await needs_watching_.wait();
    has_finished = co_await client_finished_.wait_until(deadline_after(now(), patience));
    has_finished = has_finished || stream_.is_end_behind_input();
    if (permits_.available() > 0 && !runs_too_much()) needs_watching_.reset();
  }
  for (bool goes_on = true; requests_ != nullptr && goes_on;) {
    goes_on = co_await call_ended_.wait_until(deadline_after(now(), patience));
    goes_on = goes_on || stream_.unsent_bytes() > 0;
  }
  if (requests_ == nullptr) co_return;
  if (const std::uint64_t count = server_.closed_.count()) {
    log_info("rpc_closed peer={} reason=\"it seems to have left: see after_leaving_max\" count={}",
             name(), count);
  }
  requests_->cancel();
}

Task<> RpcConnection::read_calls() {
  std::optional<SilentClients::Place> silent(std::in_place, BackEnd::current().silent_clients(),
                                             silence_max_, [this] { give_up_silent(); });
  RpcMessage message;
  std::optional<LimitWait> held_up;  // until it has worked off the calls that have piled up
  for (;;) {
    const Received received = co_await reader_.next(message);
    silent.reset();
    if (received == Received::end) co_return finish_watching();
    if (received == Received::malformed) {
      count_refusal("bad_message");
      if (const std::uint64_t count = server_.closed_.count()) {
        log_warn("rpc_closed peer={} reason={} count={}", name(), quote(reader_.malformed()),
                 count);
      }
      // Canceled writes are still accepted in full, and would pile up if the client does not read.
      if (stream_.unsent_bytes() > StreamCore::kHighWaterBytes) stream_.stop_sending(ECONNABORTED);
      group_->cancel();
      co_return;
    }
    const bool is_request = message.kind == MessageKind::request;
    if (!is_request && message.method == kGoodbyeNotification) {
      if (requests_ != nullptr) requests_->cancel();
      co_return;
    }
    if (message.kind == MessageKind::response) {
      ignore(message);
      continue;
    }
    // Stop reading from a client that does not read its replies. This shows only after its first
    // calls have been answered, so give them a chance to run.
    if (++calls_ == kFirstCalls) co_await YieldToEndOfQueue();
    if (is_behind()) co_await caught_up();
    // Also stop reading while too many of its calls are in progress.
    std::optional<Semaphore::Permit> permit = permits_.try_acquire();
    if (!permit) {
      if (!held_up) held_up.emplace("calls_max", name());
      permit = co_await await_permit(message);
    }
    if (!reader_.has_more()) held_up.reset();
    if (!permit || (is_request && !takes_requests_)) continue;  // refused, or its client has left
    const std::size_t before = running_.bytes();
    add_decoded(message.params.size());
    RpcReply reply(*this, message, *std::move(permit));
    std::optional<PooledBuffer> refusal =
        server_.start(is_request ? *requests_ : *group_, reply, message);
    if (!is_request) notified_bytes_ += running_.bytes() - before;
    if (!reader_.has_more()) has_called_.set();
    if (refusal) {
      co_await reply.send(*std::move(refusal));
      continue;
    }
    if (!is_request && runs_too_much()) co_await await_own_calls();
  }
}

// Only handlers can end this wait, so the call counts as theirs meanwhile.
//   Returns    nothing if it has refused the call.
Task<std::optional<Semaphore::Permit>> RpcConnection::await_permit(const RpcMessage& call) {
  const HeldBytes::Part buffer(running_, partial_.bytes());
  partial_.hold(0);
  if (call.kind == MessageKind::request && refuses(call.params.size())) {
    const RpcFault refusal = lack_of_memory();
    PooledBuffer answer = take_buffer();
    Packer out(answer.bytes());
    pack_fault(out, call.id, refusal.code, refusal.text);
    co_await write(answer);
    co_return std::nullopt;
  }
  watch_while_blocked();
  co_return co_await permits_.acquire();
}

// Nobody would hear of a notification that is refused.
Task<> RpcConnection::await_own_calls() {
  reader_.free_memory();
  watch_while_blocked();
  const LimitWait wait("running_bytes_max", name());
  // The calls of other connections may end, too.
  while (runs_too_much()) co_await call_ended_.wait_until(now() + std::chrono::milliseconds(250));
}

Task<> RpcConnection::answer_malformed() {
  const std::optional<std::uint32_t> request = reader_.malformed_request();
  if (request) static_cast<void>(co_await try_for(kLinger, refuse_and_finish(*request)));
}

// The caller may still be sending the rest of its request. Read and drop it: closing now would
// cause a reset, which could overtake the reply.
Task<> RpcConnection::refuse_and_finish(std::uint32_t request) {
  PooledBuffer answer = take_buffer();
  Packer out(answer.bytes());
  pack_fault(out, request, kBadMessage, reader_.malformed());
  co_await write(answer);
  co_await stream_.finish();
  std::array<std::byte, 4096> dropped;
  std::size_t bytes = dropped.size();
  while (bytes > 0) bytes = co_await stream_.read(dropped);
}

void RpcConnection::give_up_silent() {
  if (const std::uint64_t count = server_.closed_.count()) {
    log_warn(
        "rpc_closed peer={} reason=\"it has said nothing yet, and others cannot connect\" "
        "count={}",
        name(), count);
  }
  group_->cancel();
}

void RpcConnection::ignore(const RpcMessage& message) {
  const std::uint64_t count = count_complaint();
  if (count > 0) log_warn("rpc_ignored_response peer={} id={} count={}", name(), message.id, count);
}

}  // namespace coracle::net
