#include <coracle/raft/sim/wire_tap.h>

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

#include <coracle/raft/events.h>
#include <coracle/runtime/canceled.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/sleep.h>

namespace coracle::raft::sim {

using runtime_detail::ScopeGuard;

namespace {

// Returns early when it is canceled; the next await then ends the task.
Task<> sleep_until_canceled(Duration span) {
  try {
    co_await sleep_for(span);
  } catch (const Canceled&) {  // NOLINT(bugprone-empty-catch)
  }
}

constexpr Duration kLongestWait = std::chrono::seconds(2);  // for a message that is lost

}  // namespace

// A reply that waits until its request is repeated: then both copies get it at the same instant.
struct WireTap::HeldReply {
  HeldReply(WireTap& owner, RequestId asked, AnyReply held)
      : tap(owner), request(asked), reply(std::move(held)) {
    tap.held_[request] = this;
  }
  HeldReply(const HeldReply&) = delete;
  HeldReply& operator=(const HeldReply&) = delete;
  ~HeldReply() { tap.held_.erase(request); }

  WireTap& tap;
  const RequestId request;
  const AnyReply reply;
  coracle::Event asked_again;
};

// ---- Requests of this server, and the replies to them ----

Task<std::optional<AnyReply>> WireTap::call_any(RequestRef request, TimePoint deadline) {
  const Message message = describe(request);
  if (const auto held = held_.find(message.request); held != held_.end()) {
    const AnyReply repeated = held->second->reply;
    held->second->asked_again.set();
    observer_.receives(self_, describe(repeated));
    co_return repeated;
  }
  observer_.sends(self_, message);
  std::optional<AnyReply> reply = co_await inner().call_any(request, deadline);
  if (!reply) co_return std::nullopt;
  if (message.entries == 0 || message.kind != MessageKind::append_entries) {
    deadline = std::min(deadline, deadline_after(now(), kLongestWait));
  }
  co_return co_await take(std::move(*reply), deadline);
}

// A delayed reply arrives at the latest when the role that waits for it ends: the last moment at
// which it can still be mistaken for a valid answer. So the next role gets it, and it delays
// nothing. (T5)
Task<std::optional<AnyReply>> WireTap::take(AnyReply reply, TimePoint deadline) {
  const Message message = describe(reply);
  const Fate fate = faults_.take(message, observer_.chances());
  switch (fate.kind) {
    case Fate::Kind::deliver: break;
    case Fate::Kind::drop:
      observer_.loses(self_, message);
      co_await sleep_until(deadline);
      co_return std::nullopt;
    case Fate::Kind::delay: co_await sleep_until_canceled(fate.by); break;
    case Fate::Kind::duplicate: {
      HeldReply held(*this, message.request, reply);
      co_await held.asked_again.wait_until(deadline);
      break;
    }
  }
  observer_.receives(self_, message);
  co_return reply;
}

// ---- Requests of peers ----

Task<> WireTap::run(MessageHandler& handler) {
  co_await task_group([&](TaskGroup& group) -> Task<> {
    group.spawn("posted", &WireTap::hand_over_posted, this, std::ref(group));
    const ScopeGuard at_end([this] { has_ended_ = true; });
    co_await TransportWrapper::run(handler);
  });
}

// A lost request gets no answer for as long as its sender waits. For entries that is as long as the
// connection lasts. Other handlers end earlier, or they would use up the calls that a connection
// may have in progress.
Task<std::optional<AnyReply>> WireTap::answer_any(RequestRef request) {
  const Message message = describe(request);
  const Fate fate = faults_.take(message, observer_.chances());
  if (fate.kind == Fate::Kind::drop) {
    observer_.loses(self_, message);
    coracle::Event never;
    co_await never.wait_until(message.entries > 0 ? kNever : deadline_after(now(), kLongestWait));
    co_return std::nullopt;
  }
  if (fate.kind == Fate::Kind::delay) co_await sleep_for(fate.by);
  if (fate.kind == Fate::Kind::duplicate) {
    const std::optional<AnyReply> first = co_await hand_over(request);
    if (!first) co_return std::nullopt;
  }
  co_return co_await hand_over(request);
}

Task<std::optional<AnyReply>> WireTap::hand_over(RequestRef request) {
  Message message = describe(request);
  const auto why_ignored = [&](const auto* each) { return node().why_ignored(each->header); };
  message.ignored = !std::visit(why_ignored, request).empty();
  observer_.receives(self_, message);
  const Facts before = observer_.facts(self_);
  std::optional<AnyReply> reply = co_await node().answer_any(request);
  if (!reply) co_return std::nullopt;
  const Facts after = observer_.facts(self_);
  const Message answered = describe(*reply);
  const bool at_once = before.resumptions == after.resumptions;
  observer_.handled(self_, {message, answered, before, after, at_once});
  observer_.sends(self_, answered);
  co_return reply;
}

// ---- Requests that a test makes up ----

void WireTap::post(AnyRequest request) {
  posted_.push_back(std::move(request));
  something_posted_.notify_one();
}

Task<> WireTap::hand_over_posted(TaskGroup& group) {
  for (;;) {
    while (posted_.empty()) co_await something_posted_.wait();
    AnyRequest request = std::move(posted_.front());
    posted_.erase(posted_.begin());
    group.spawn("posted", &WireTap::answer_posted, this, std::move(request));
  }
}

Task<> WireTap::answer_posted(AnyRequest request) {
  const RequestRef posted = std::visit([](const auto& each) { return RequestRef(&each); }, request);
  co_await hand_over(posted);
}

}  // namespace coracle::raft::sim
