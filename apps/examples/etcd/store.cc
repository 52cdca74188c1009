#include "apps/examples/etcd/store.h"

#include "apps/examples/etcd/transactions.h"

namespace etcd {
namespace {

Duration time_left(const Store& store, const Lease& lease, const raft::Step& step) {
  const Duration term_began = step.term == store.term ? store.term_began : step.steady_time;
  return std::chrono::seconds(lease.seconds) -
         (step.steady_time - std::max(lease.renewed, term_began));
}

std::int64_t restart(LeaseId id, Lease& lease, const raft::Step& step) {
  lease.renewed = step.steady_time;
  step.set_timer(timer_of(id), std::chrono::seconds(lease.seconds), Expire{id});
  return lease.seconds;
}

void schedule(Sweep sweep, Duration after, const raft::Step& step) {
  step.set_timer("sweep " + std::to_string(sweep.until), after, sweep);
}

}  // namespace

Encoded encode(const google::protobuf::MessageLite& message) {
  Encoded bytes(message.ByteSizeLong());
  message.SerializeToArray(bytes.data(), static_cast<int>(bytes.size()));
  return bytes;
}

Encoded Store::apply(const Write& write, raft::Step&) {
  const auto has_lease = [this](LeaseId id) { return leases.contains(id); };
  return encode(execute(decode<pb::TxnRequest>(write.txn), history, has_lease));
}

// A timer frees the memory in slices, so all servers do that at the same entries. It begins after a
// pause, in which watchers get the changes from just before the compaction.
Revision Store::apply(Compact compact, raft::Step& step) {
  if (compact.revision <= history.compacted) fail(kCompacted);
  if (compact.revision > history.revision) fail(kFutureRevision);
  history.compacted = compact.revision;
  schedule(Sweep{compact.revision}, std::chrono::seconds(1), step);
  return history.revision;
}

void Store::apply(Sweep sweep, raft::Step& step) {
  if (history.sweep(sweep.until)) schedule(sweep, std::chrono::milliseconds(1), step);
}

std::int64_t Store::apply(Grant grant, raft::Step& step) {
  constexpr std::int64_t kSecondsMax = 9'000'000'000;
  if (grant.id == 0) fail(kLeaseNotFound);
  if (grant.seconds > kSecondsMax) fail(kLeaseTooLong);
  if (leases.contains(grant.id)) fail(kLeaseExists);
  Lease& lease = leases[grant.id];
  lease.seconds = std::max<std::int64_t>(grant.seconds, 1);
  return restart(grant.id, lease, step);
}

std::vector<std::int64_t> Store::apply(const Renew& renew, raft::Step& step) {
  std::vector<std::int64_t> seconds;
  for (const LeaseId id : renew.ids)
    seconds.push_back(leases.contains(id) ? restart(id, leases.at(id), step) : 0);
  return seconds;
}

Revision Store::apply(Revoke revoke, raft::Step& step) {
  if (leases.erase(revoke.id) == 0) fail(kLeaseNotFound);
  step.cancel_timer(timer_of(revoke.id));
  const Revision next = history.revision + 1;
  for (const std::string& key : history.keys_of(revoke.id)) history.write(key, {.modified = next});
  return history.revision;
}

std::pair<std::int64_t, std::int64_t> Store::apply(TimeLeft ask, raft::Step& step) const {
  if (!leases.contains(ask.id)) return {-1, 0};
  const Lease& lease = leases.at(ask.id);
  return {std::max(time_left(*this, lease, step), Duration()) / std::chrono::seconds(1),
          lease.seconds};
}

void Store::apply(Expire expire, raft::Step& step) {
  if (step.term != term) apply(BeginTerm(), step);  // the timer has overtaken the leader's task
  const Duration left = time_left(*this, leases.at(expire.id), step);
  if (left > Duration::zero()) return step.set_timer(timer_of(expire.id), left, expire);
  apply(Revoke{expire.id}, step);
}

void Store::apply(BeginTerm, raft::Step& step) {
  term = step.term;
  term_began = step.steady_time;
}

void Store::apply(Announce announce, raft::Step&) {
  client_urls[announce.server] = std::move(announce.url);
}

}  // namespace etcd
