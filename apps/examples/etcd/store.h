// The replicated state and its commands.
#pragma once

#include <map>
#include <vector>

#include "apps/examples/etcd/errors.h"
#include "apps/examples/etcd/history.h"

namespace etcd {

// A transaction and its response stay in protobuf's encoding, which is as lasting as ours.
using Encoded = std::vector<std::byte>;

[[nodiscard]] Encoded encode(const google::protobuf::MessageLite& message);

template <class Message>
[[nodiscard]] Message decode(const Encoded& bytes) {
  Message message;
  if (!message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) fail(kMalformed);
  return message;
}

// clang-format off
struct Write { Encoded txn; };
CORACLE_FIELDS(Write, txn)
struct Compact { Revision revision = 0; };
CORACLE_FIELDS(Compact, revision)
struct Sweep { Revision until = 0; };
CORACLE_FIELDS(Sweep, until)

struct Grant { LeaseId id = 0; std::int64_t seconds = 0; };
CORACLE_FIELDS(Grant, id, seconds)
struct Renew { std::vector<LeaseId> ids; };
CORACLE_FIELDS(Renew, ids)
struct Revoke { LeaseId id = 0; };
CORACLE_FIELDS(Revoke, id)
struct TimeLeft { LeaseId id = 0; };
CORACLE_FIELDS(TimeLeft, id)
struct Expire { LeaseId id = 0; };
CORACLE_FIELDS(Expire, id)
struct BeginTerm {};
CORACLE_FIELDS(BeginTerm)

struct Announce { raft::ServerId server = 0; std::string url; };
CORACLE_FIELDS(Announce, server, url)

struct Lease { std::int64_t seconds = 0; Duration renewed{}; };
CORACLE_FIELDS(Lease, seconds, renewed)
// clang-format on

struct Store {
  History history;
  raft::StateTable<LeaseId, Lease> leases;
  // Nobody could renew a lease while there was no leader, so each term gives it its full time.
  raft::Term term = 0;
  Duration term_began{};
  std::map<raft::ServerId, std::string> client_urls;

  // Returns    about the memory that it takes, with the timers of its leases.
  [[nodiscard]] std::uint64_t bytes() const {
    return sizeof(Store) + history.bytes + 400 * leases.size();
  }

  Encoded apply(const Write& write, raft::Step& step);
  // Returns    the current revision.
  Revision apply(Compact compact, raft::Step& step);
  void apply(Sweep sweep, raft::Step& step);

  // Return     the seconds that each lease has now; 0 for an unknown one.
  std::int64_t apply(Grant grant, raft::Step& step);
  std::vector<std::int64_t> apply(const Renew& renew, raft::Step& step);
  // Returns    the revision afterwards.
  Revision apply(Revoke revoke, raft::Step& step);
  // A command, because only the log has the time by which leases age.
  //   Returns    the seconds that are left, and those that were granted; -1 and 0 if it is unknown.
  std::pair<std::int64_t, std::int64_t> apply(TimeLeft ask, raft::Step& step) const;
  void apply(Expire expire, raft::Step& step);
  void apply(BeginTerm begin, raft::Step& step);

  void apply(Announce announce, raft::Step& step);
};
CORACLE_FIELDS(Store, history, leases, term, term_began, client_urls)

[[nodiscard]] inline std::string timer_of(LeaseId lease) {
  return "lease " + std::to_string(lease);
}

}  // namespace etcd
