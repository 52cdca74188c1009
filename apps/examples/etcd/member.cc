#include "apps/examples/etcd/member.h"

#include <coracle/runtime/combinators.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/sleep.h>

namespace etcd {
namespace {

constexpr Duration kPatience = std::chrono::seconds(7);         // as long as etcd's
constexpr Duration kPatienceAtStart = std::chrono::seconds(1);  // for clients that try elsewhere
constexpr Duration kLeaderlessMin = std::chrono::seconds(3);    // etcd ends no stream sooner
constexpr Duration kPause = std::chrono::milliseconds(10);

bool needs_leader(const net::HttpRequest& client) {
  return client.header("hasleader") == "true" || client.header("Grpc-Metadata-hasleader") == "true";
}

}  // namespace

Task<> Member::run() {
  const auto begin_term = [this](raft::Leadership leadership) {
    return server_.call(BeginTerm(), leadership);
  };
  co_await when_all(announce(), node.while_leading(begin_term));
}

Task<> Member::announce() {
  const raft::ServerSetup& setup = server_.setup();
  Announce own{.server = setup.id, .url = settings.client_url};
  if (own.url.empty() && setup.api) {
    const net::HostPort named(setup.members.at(setup.id).host(), setup.api->port());
    const bool is_any = setup.api->bytes() == std::array<std::byte, 16>{};  // 0.0.0.0, or ::
    own.url = url_of(is_any ? named.to_string() : setup.api->to_string());
  }
  for (;; co_await coracle::sleep_for(setup.options.timing.heartbeat)) {
    try {
      co_await node.read_barrier();
      has_caught_up_.set();
      co_return co_await server_.call(own);
    } catch (const coracle::Error& error) {
      coracle::log_debug("event=url_not_announced error={}", coracle::quote(error.what()));
    }
  }
}

std::string Member::url_of(const std::string& address) const {
  return (server_.setup().encryption == nullptr ? "http://" : "https://") + address;
}

pb::ResponseHeader Member::header(Revision revision) const {
  const raft::Status status = node.status();
  pb::ResponseHeader header;
  header.set_cluster_id(status.cluster);
  header.set_member_id(status.id);
  header.set_raft_term(status.term);
  header.set_revision(revision);
  return header;
}

Task<> Member::admit(const net::HttpRequest& client) {
  bool is_ready = has_caught_up_.is_set();
  if (!is_ready) {
    const Duration patience = client.route().starts_with("/v3") ? kPatience : kPatienceAtStart;
    is_ready = co_await has_caught_up_.wait_until(coracle::now() + patience);
  }
  if (!is_ready) fail(kStarting);
  if (needs_leader(client) && node.status().leader == raft::kNobody) fail(kNoLeader);
}

Task<> Member::check_quota(std::size_t more_bytes) {
  co_await node.local_read_barrier();
  if (store().bytes() + more_bytes > settings.quota.bytes) fail(kNoSpace);
}

// Go's client gives up its watches after kNoLeader, and resumes them after kStopped.
Task<> Member::guard_stream(net::HttpRequest& client) {
  const Duration timeout = server_.setup().options.timing.timeout_max;
  const Duration leaderless_max =
      needs_leader(client) ? std::max(3 * timeout, kLeaderlessMin) : Duration::max();
  co_await when_any(client.stopping().wait(), node.await_no_leader(leaderless_max));
  fail(needs_leader(client) && !client.stopping().is_set() ? kNoLeader : kStopped);
}

Task<> Member::catch_up() {
  return persist([this] { return node.read_barrier(); }, /*may_repeat=*/true);
}

// etcd's clients never repeat a write, so the server does, as long as nothing can have happened.
Task<> Member::persist(std::function<Task<>()> attempt, bool may_repeat) {
  const coracle::TimePoint deadline = coracle::now() + kPatience;
  for (;; co_await coracle::sleep_for(kPause)) {
    try {
      co_return co_await attempt();
    } catch (const raft::NotLeader&) {
      // An election ends soon.
    } catch (const raft::OutcomeUnknown&) {
      if (!may_repeat) fail(kLeaderFailed);
    } catch (const raft::ClusterOverloaded&) {
      if (!may_repeat && coracle::now() >= deadline) fail(kTooManyRequests);
    } catch (const coracle::Error& error) {
      if (error.code() != std::errc::no_space_on_device) throw;
      if (!may_repeat) fail(kNoSpace);
    }
    if (coracle::now() >= deadline) fail(kTimeout);
  }
}

Task<> Member::see_own_commands() {
  try {
    co_await node.await_own_commands();
  } catch (const raft::NotLeader&) {
    // This server is cut off. The command has succeeded, and its client should know that.
  }
}

}  // namespace etcd
