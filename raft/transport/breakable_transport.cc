#include <coracle/raft/transport/breakable_transport.h>

#include <algorithm>
#include <utility>
#include <variant>

#include <coracle/runtime/sleep.h>

namespace coracle::raft {
namespace {

ServerId addressee_of(RequestRef request) {
  return std::visit([](const auto* each) { return each->header.to; }, request);
}
ServerId sender_of(RequestRef request) {
  return std::visit([](const auto* each) { return each->header.from; }, request);
}

std::size_t number_of(RequestRef request) {
  return std::visit([](const auto* each) { return static_cast<std::size_t>(each->kKind); },
                    request);
}
std::size_t number_of(const AnyReply& reply) {
  return std::visit([](const auto& each) { return static_cast<std::size_t>(each.kKind); }, reply);
}

const AppendEntries* append_in(RequestRef request) {
  const auto* append = std::get_if<const AppendEntries*>(&request);
  return append == nullptr ? nullptr : *append;
}

}  // namespace

void BreakableTransport::cut(ServerId peer) { links_[peer].is_cut = true; }

void BreakableTransport::slow_down(ServerId peer, Duration delay) { links_[peer].delay = delay; }

void BreakableTransport::mend(ServerId peer) {
  links_[peer].is_cut = false;
  links_[peer].delay = {};
  tell_what_was_hidden();
}

void BreakableTransport::speak() {
  is_silent_ = false;
  tell_what_was_hidden();
}

// Strangers may claim any id: so nothing that arrives adds a link.
bool BreakableTransport::is_cut(ServerId peer) const {
  const auto link = links_.find(peer);
  return is_silent_ || (link != links_.end() && link->second.is_cut);
}

Duration BreakableTransport::delay_to(ServerId peer) const {
  const auto link = links_.find(peer);
  return link == links_.end() ? Duration::zero() : link->second.delay;
}

// Nobody notices the end of a connection as long as its cable is cut.
void BreakableTransport::tell_what_was_hidden() {
  for (auto& [peer, link] : links_) {
    if (is_cut(peer)) continue;
    if (std::exchange(link.ended, false)) node().connection_ended(peer);
    if (std::exchange(link.refused, false)) node().connection_refused(peer);
  }
  mended_.notify_all();
}

void BreakableTransport::connection_ended(ServerId peer) {
  if (!is_cut(peer)) return node().connection_ended(peer);
  links_[peer].ended = true;
}

void BreakableTransport::connection_refused(ServerId peer) {
  if (!is_cut(peer)) return node().connection_refused(peer);
  links_[peer].refused = true;
}

// Waits until the link is mended.
//   Returns    false if the deadline passes first.
Task<bool> BreakableTransport::mended(ServerId peer, TimePoint deadline) {
  while (is_cut(peer)) {
    const bool in_time = co_await mended_.wait_until(deadline);
    if (!in_time) co_return false;
  }
  co_return true;
}

Task<Knock> BreakableTransport::knock(ServerId peer, Duration step) {
  const TimePoint deadline = deadline_after(now(), kKnocks * step);
  while (links_[peer].is_cut) {
    const bool in_time = co_await mended_.wait_until(deadline);
    if (!in_time) co_return Knock::unanswered;
  }
  co_return co_await inner().knock(peer, step);
}

Task<std::optional<AnyReply>> BreakableTransport::call_any(RequestRef request, TimePoint deadline) {
  const ServerId peer = addressee_of(request);
  Link& link = links_[peer];
  ++link.counts[number_of(request)];
  if (const AppendEntries* append = append_in(request)) {
    link.entries += append->entries.size();
    if (append->entries.empty() && !is_cut(peer)) heartbeat_sent_.notify_all();
  }
  const TimePoint sent = now();
  if (link.delay > Duration::zero()) {
    co_await sleep_until(std::min(deadline, deadline_after(sent, link.delay)));
  }
  std::optional<AnyReply> reply;
  const bool leaves = !is_cut(peer) || co_await mended(peer, deadline);
  if (leaves) reply = co_await inner().call_any(request, deadline);
  const bool returns = !reply || !is_cut(peer) || co_await mended(peer, deadline);
  if (!returns) reply.reset();
  if (reply) ++link.counts[number_of(*reply)];
  if (observer_) observer_({.request = request, .reply = reply ? &*reply : nullptr, .sent = sent});
  co_return reply;
}

Task<std::optional<AnyReply>> BreakableTransport::answer_any(RequestRef request) {
  const ServerId peer = sender_of(request);
  if (is_cut(peer)) co_await mended(peer, kNever);
  std::optional<AnyReply> reply = co_await node().answer_any(request);
  const Duration delay = delay_to(peer);
  if (delay > Duration::zero()) co_await sleep_for(delay);
  co_return reply;
}

Task<std::optional<HelloReply>> BreakableTransport::answer(const Hello& request) {
  co_await mended(request.header.from, kNever);
  co_return co_await node().answer(request);
}

}  // namespace coracle::raft
