// What RpcTransport finds out besides replies: whether a connection still works, whether it loses
// packets, and whether the machine at its other end lives.
#include <algorithm>
#include <chrono>
#include <functional>

#include <coracle/raft/transport/large_packets.h>
#include <coracle/raft/transport/rpc_link.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task_group.h>

namespace coracle::raft {

namespace {

using namespace std::chrono_literals;

constexpr Duration kProbeEvery = 2s;
constexpr Duration kSilenceMax = 2s;  // a connection without a reply for this long is closed

// No lookup and no TLS: a name server, or the peer's process, would have to answer those.
Task<> knock_once(net::Address machine, Knock& found, coracle::Event& is_known) {
  try {
    const net::TcpStream unused = co_await net::TcpStream::connect(machine);
    found = Knock::answered;
  } catch (const Error& error) {
    const std::error_code code = error.code();
    if (code == std::errc::host_unreachable || code == std::errc::network_unreachable) co_return;
    const bool is_answer =
        code == std::errc::connection_refused || code == std::errc::connection_reset;
    found = is_answer ? Knock::answered : Knock::not_tried;  // as without a free descriptor
  }
  is_known.set();
}

}  // namespace

Task<> probe_until_closed(net::RpcClient& peer) {
  try {
    co_await probe(peer, 0);
  } catch (const Error&) {
    co_return;  // RpcClient::closed() says why
  }
}

// Followers have nothing to say to each other until an election. Probes keep a firewall from
// forgetting their connections, and let await_silence() notice if it has. (N7)
Task<> RpcTransport::keep_probing(Link& link, net::RpcClient& client) {
  for (;;) {
    co_await link.probe_wanted.wait_until(deadline_after(now(), kProbeEvery));
    {
      const auto counted = link.ask();
      co_await probe_until_closed(client);
    }
    link.hear();
  }
}

// Replies may wait for the peer's disk or its state machine. A probe waits for neither.
Task<> RpcTransport::await_silence(Link& link, net::RpcClient& client) {
  const auto silence_of = [&link](Duration span) -> Task<> {
    for (;;) {
      while (!link.unanswered_since) co_await link.asks.wait();
      const TimePoint end = deadline_after(*link.unanswered_since, span);
      if (now() >= end) co_return;
      co_await sleep_until(end);
    }
  };
  for (;;) {
    co_await silence_of(kProbeAfter);
    // If this process was paused, the probe still gets its time.
    link.unanswered_since = now() - kProbeAfter;
    const auto first = co_await when_any(probe_until_closed(client), silence_of(kSilenceMax));
    if (!std::get<0>(first.results)) break;
    link.hear();
  }
  link.fell_silent = true;
}

// One connection got no more answers, but the next one works at once. (N5)
Task<> RpcTransport::explain_silence(ServerId peer, net::HostPort address) {
  const bool is_the_cause = co_await loses_large_packets(address, dial_options());
  const std::uint64_t count = is_the_cause ? lost_packets_.count() : 0;
  if (count == 0) co_return;
  log_warn(
      "peer={} address={} event=loses_large_packets count={} advice=\"small messages reach this "
      "peer, but large ones do not: lower the MTU of both machines to that of the network or "
      "tunnel between them, or let ICMP pass the firewall\"",
      peer, address.to_string(), count);
}

// Of both connections.
net::SegmentCounts RpcTransport::segments_with(const Link& link) const {
  net::SegmentCounts counts;
  if (link.client != nullptr) counts += link.client->segment_counts();
  const auto heard = heard_.find(link.id);
  if (heard != heard_.end() && heard->second.connection != nullptr)
    counts += heard->second.connection->segment_counts();
  return counts;
}

std::vector<LinkCount> RpcTransport::count_segments(LinkQuestion question) {
  std::vector<LinkCount> all;
  for (const auto& [id, link] : links_) {
    if (link->client == nullptr) continue;
    if (question == LinkQuestion::probe_and_count) link->probe_wanted.notify_all();
    const net::SegmentCounts counts = segments_with(*link);
    all.push_back({.peer = id, .sent = counts.sent, .resent = counts.resent});
  }
  return all;
}

// It dials the address of the open connection, so that machine is known to answer dials. On a full
// link the answer waits behind other packets, and so any packet of the machine counts as one.
// It counts steps, not time: a pause of this process can swallow only one of them.
Task<Knock> RpcTransport::knock(ServerId peer, Duration step) {
  const auto known = links_.find(peer);
  if (known == links_.end() || known->second->client == nullptr) co_return Knock::not_tried;
  const std::shared_ptr<Link> link = known->second;
  const net::Address machine = link->redialer.reached()->address;
  step = std::max(step, 2 * segments_with(*link).round_trip);
  Knock found = Knock::unanswered;
  coracle::Event is_known;
  co_await task_group([&](TaskGroup& dials) -> Task<> {
    for (int i = 0; i < kKnocks && found == Knock::unanswered; ++i) {
      const std::uint32_t before = segments_with(*link).received;
      dials.spawn("knock", knock_once, machine, std::ref(found), std::ref(is_known));
      co_await is_known.wait_until(deadline_after(now(), step));
      // The sum falls when a connection is given up.
      if (static_cast<std::int32_t>(segments_with(*link).received - before) > 0)
        found = Knock::answered;
    }
    dials.cancel();
  });
  co_return found;
}

}  // namespace coracle::raft
