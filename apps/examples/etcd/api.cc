#include "apps/examples/etcd/api.h"

#include <coracle/runtime/combinators.h>
#include <coracle/runtime/condition.h>
#include <coracle/runtime/run_blocking.h>

#include "apps/examples/etcd/transactions.h"

namespace etcd {
namespace {

// Returns    the response of a transaction's only operation, with the whole header.
template <class Response>
Response only_part(pb::TxnResponse whole, Response* (pb::ResponseOp::*part)()) {
  Response response = std::move(*(whole.mutable_responses(0)->*part)());
  *response.mutable_header() = whole.header();
  return response;
}

}  // namespace

Task<> Api::run() {
  try {
    co_await when_all(member.run(), watches.run());
  } catch (const raft::NotLeader&) {
    // The node has ended, and reports why.
  }
}

template <class Response>
Task<Response> Api::blank() {
  co_await member.node.local_read_barrier();
  Response response;
  *response.mutable_header() = member.header(member.store().history.revision);
  co_return response;
}

// ---- Keys ----

Task<pb::RangeResponse> Api::range(Client& client, const pb::RangeRequest& request) {
  pb::TxnRequest whole;
  *whole.add_success()->mutable_request_range() = request;
  co_return only_part(co_await txn(client, whole), &pb::ResponseOp::mutable_response_range);
}

Task<pb::PutResponse> Api::put(Client& client, const pb::PutRequest& request) {
  pb::TxnRequest whole;
  *whole.add_success()->mutable_request_put() = request;
  co_return only_part(co_await txn(client, whole), &pb::ResponseOp::mutable_response_put);
}

Task<pb::DeleteRangeResponse> Api::delete_range(Client& client,
                                                const pb::DeleteRangeRequest& request) {
  pb::TxnRequest whole;
  *whole.add_success()->mutable_request_delete_range() = request;
  co_return only_part(co_await txn(client, whole), &pb::ResponseOp::mutable_response_delete_range);
}

// Flags may differ between servers, so their limits are checked here, and not in apply().
Task<pb::TxnResponse> Api::txn(Client& client, const pb::TxnRequest& request) {
  if (count_operations(request) > member.settings.operations_max) fail(kTooManyOperations);
  check_form(request);  // also without a leader
  bool puts = false;
  bool deletes = false;
  bool may_be_stale = request.success_size() + request.failure_size() > 0;
  for_each_operation(request, [&](const pb::RequestOp& operation) {
    puts = puts || operation.has_request_put();
    deletes = deletes || operation.has_request_delete_range();
    may_be_stale = may_be_stale && operation.request_range().serializable();
  });
  pb::TxnResponse response;
  if (puts || deletes) {
    const Write write{encode(request)};
    if (write.txn.size() > member.settings.request_bytes_max.bytes) fail(kTooLarge);
    if (puts) co_await member.check_quota(write.txn.size());
    response = decode<pb::TxnResponse>(co_await member.commit(write));
  } else {
    Task<> barrier = may_be_stale ? member.node.local_read_barrier() : member.catch_up();
    co_await std::move(barrier);
    response = co_await read(client, request);
  }
  *response.mutable_header() = member.header(response.header().revision());
  co_return response;
}

// A long read holds up neither commands nor heartbeats: a thread works on a copy of the history.
Task<pb::TxnResponse> Api::read(Client& client, const pb::TxnRequest& request) {
  constexpr std::size_t kKeysOnLoopMax = 1000;
  const History& history = member.store().history;
  std::optional<std::size_t> bytes = response_bytes(request, history, kKeysOnLoopMax);
  if (bytes && *bytes <= kSmallBytesMax) co_return evaluate(request, history);
  History copy = history;
  if (!bytes) bytes = co_await coracle::run_blocking([&] { return response_bytes(request, copy); });
  if (*bytes > kReadBytesMax) fail(kResponseTooLarge);
  co_await client.reserve_response(*bytes);
  co_return co_await coracle::run_blocking(
      [&] { return evaluate(request, std::exchange(copy, {})); });
}

Task<pb::CompactionResponse> Api::compact(Client&, const pb::CompactionRequest& request) {
  const Compact command{request.revision()};
  pb::CompactionResponse response;
  *response.mutable_header() = member.header(co_await member.commit(command));
  for (raft::LogIndex applied = 0;
       request.physical() && member.store().history.swept < request.revision();)
    applied = co_await member.node.await_applied(applied + 1);
  co_return response;
}

Task<> Api::watch(Client& client, const WatchStreams& streams) {
  co_await when_any(watches.serve(client, streams), member.guard_stream(client));
}

// ---- Leases ----

Task<pb::LeaseGrantResponse> Api::grant(Client&, const pb::LeaseGrantRequest& request) {
  Grant command{.id = request.id(), .seconds = request.ttl()};
  if (command.id == 0) command.id = 1 + static_cast<LeaseId>(coracle::rng().below(INT64_MAX));
  co_await member.check_quota(0);
  const std::int64_t seconds = co_await member.commit(command);
  auto response = co_await blank<pb::LeaseGrantResponse>();
  response.set_id(command.id);
  response.set_ttl(seconds);
  co_return response;
}

Task<pb::LeaseRevokeResponse> Api::revoke(Client&, const pb::LeaseRevokeRequest& request) {
  const Revoke command{request.id()};
  pb::LeaseRevokeResponse response;
  *response.mutable_header() = member.header(co_await member.commit(command));
  co_return response;
}

// The renewals that arrive during one commit share the next.
Task<> Api::keep_alive(Client& client, const Renewals& streams) {
  constexpr std::size_t kWaitingMax = 1000;
  Renew waiting;
  bool has_ended = false;
  coracle::Condition changed;
  const auto receive = [&]() -> Task<> {
    while (!has_ended) {
      const auto request = co_await streams.receive();
      if (request) waiting.ids.push_back(request->id());
      has_ended = !request;
      changed.notify_all();
      while (waiting.ids.size() >= kWaitingMax) co_await changed.wait();
    }
  };
  const auto renew = [&]() -> Task<> {
    for (;;) {
      while (waiting.ids.empty() && !has_ended) co_await changed.wait();
      if (waiting.ids.empty()) co_return;
      const Renew command = std::exchange(waiting, {});
      changed.notify_all();
      const std::vector<std::int64_t> seconds = co_await member.commit(command);
      auto response = co_await blank<pb::LeaseKeepAliveResponse>();
      for (std::size_t at = 0; at < seconds.size(); ++at) {
        response.set_id(command.ids[at]);
        response.set_ttl(seconds[at]);
        co_await streams.send(response);
      }
    }
  };
  co_await when_any(when_all(receive(), renew()), member.guard_stream(client));
}

Task<pb::LeaseTimeToLiveResponse> Api::time_to_live(Client&,
                                                    const pb::LeaseTimeToLiveRequest& request) {
  const TimeLeft command{request.id()};
  const auto seconds = co_await member.commit(command);
  if (request.keys()) co_await member.catch_up();
  auto response = co_await blank<pb::LeaseTimeToLiveResponse>();
  response.set_id(request.id());
  response.set_ttl(seconds.first);
  response.set_grantedttl(seconds.second);
  if (request.keys()) {
    for (const std::string& key : member.store().history.keys_of(request.id()))
      response.add_keys(key);
  }
  co_return response;
}

Task<pb::LeaseLeasesResponse> Api::leases(Client&, const pb::LeaseLeasesRequest&) {
  co_await member.catch_up();
  auto response = co_await blank<pb::LeaseLeasesResponse>();
  std::vector<std::pair<std::chrono::duration<double>, LeaseId>> by_expiry;
  for (const auto& [id, lease] : member.store().leases)
    by_expiry.emplace_back(lease.renewed + std::chrono::duration<double>(lease.seconds), id);
  std::ranges::sort(by_expiry);
  for (const auto& [expiry, id] : by_expiry) response.add_leases()->set_id(id);
  co_return response;
}

// ---- The cluster ----

Task<pb::MemberListResponse> Api::members(Client&, const pb::MemberListRequest&) {
  auto response = co_await blank<pb::MemberListResponse>();
  const auto& urls = member.store().client_urls;
  const raft::Status own = member.node.status();
  for (const raft::Member& each : own.configuration) {
    pb::Member& listed = *response.add_members();
    listed.set_id(each.id);
    listed.set_name("server-" + std::to_string(each.id));
    listed.set_islearner(!each.votes);
    listed.add_peerurls(member.url_of(each.address));
    if (urls.contains(each.id) && !urls.at(each.id).empty())
      listed.add_clienturls(urls.at(each.id));
  }
  co_return response;
}

Task<pb::StatusResponse> Api::status(Client&, const pb::StatusRequest&) {
  auto response = co_await blank<pb::StatusResponse>();
  const raft::Status own = member.node.status();
  response.set_version(kVersion);
  response.set_dbsize(static_cast<std::int64_t>(member.store().bytes()));
  response.set_dbsizeinuse(response.dbsize());
  response.set_leader(own.leader);
  response.set_raftterm(own.term);
  response.set_raftindex(own.commit_index);
  response.set_raftappliedindex(own.applied_index);
  for (const raft::Member& each : own.configuration) {
    if (each.id == own.id) response.set_islearner(!each.votes);
  }
  if (own.leader == raft::kNobody) response.add_errors("etcdserver: no leader");
  co_return response;
}

Task<pb::HashKVResponse> Api::hash_kv(Client&, const pb::HashKVRequest& request) {
  auto response = co_await blank<pb::HashKVResponse>();
  const History copy = member.store().history;
  const Revision at = copy.resolve(request.revision());
  response.set_compact_revision(copy.compacted);
  response.set_hash(co_await coracle::run_blocking([&] { return copy.hash(at); }));
  co_return response;
}

Task<pb::HashResponse> Api::hash(Client& client, const pb::HashRequest&) {
  const pb::HashKVResponse current =
      co_await hash_kv(client, pb::HashKVRequest::default_instance());
  pb::HashResponse response;
  *response.mutable_header() = current.header();
  response.set_hash(current.hash());
  co_return response;
}

Task<pb::MoveLeaderResponse> Api::move_leader(Client&, const pb::MoveLeaderRequest& request) {
  if (request.targetid() == raft::kNobody) fail(kBadTransferee);
  try {
    co_await member.node.transfer_leadership(request.targetid());
  } catch (const raft::NotLeader&) {
    fail(kNotLeader);
  } catch (const coracle::Error& error) {
    fail(error.code() == std::errc::invalid_argument ? kBadTransferee : kTimeout);
  }
  co_return co_await blank<pb::MoveLeaderResponse>();
}

// There are no alarms: puts succeed again as soon as there is space.
Task<pb::AlarmResponse> Api::alarm(Client&, const pb::AlarmRequest& request) {
  if (request.action() == pb::AlarmRequest::ACTIVATE) fail(kUnimplemented);
  return blank<pb::AlarmResponse>();
}

Task<pb::DefragmentResponse> Api::defragment(Client&, const pb::DefragmentRequest&) {
  return blank<pb::DefragmentResponse>();
}

// A client that has a password then goes on without it.
Task<pb::AuthenticateResponse> Api::authenticate(Client&, const pb::AuthenticateRequest&) {
  fail(kNoAuth);
}

}  // namespace etcd
