// The methods of etcd's API, however they are called. All of them throw Refused (errors.h).
#pragma once

#include "apps/examples/etcd/member.h"
#include "apps/examples/etcd/watches.h"

namespace etcd {

class Api {
 public:
  using Client = net::HttpRequest;
  using Renewals = Streams<pb::LeaseKeepAliveRequest, pb::LeaseKeepAliveResponse>;

  Api(raft::ServerOf<Store>& server, const Settings& settings) : member(server, settings) {}

  // The work that belongs to no call.
  Task<> run();

  Task<pb::RangeResponse> range(Client& client, const pb::RangeRequest& request);
  Task<pb::PutResponse> put(Client& client, const pb::PutRequest& request);
  Task<pb::DeleteRangeResponse> delete_range(Client& client, const pb::DeleteRangeRequest& request);
  Task<pb::TxnResponse> txn(Client& client, const pb::TxnRequest& request);
  Task<pb::CompactionResponse> compact(Client& client, const pb::CompactionRequest& request);
  Task<> watch(Client& client, const WatchStreams& streams);

  Task<pb::LeaseGrantResponse> grant(Client& client, const pb::LeaseGrantRequest& request);
  Task<pb::LeaseRevokeResponse> revoke(Client& client, const pb::LeaseRevokeRequest& request);
  Task<> keep_alive(Client& client, const Renewals& streams);
  Task<pb::LeaseTimeToLiveResponse> time_to_live(Client& client,
                                                 const pb::LeaseTimeToLiveRequest& request);
  Task<pb::LeaseLeasesResponse> leases(Client& client, const pb::LeaseLeasesRequest& request);

  Task<pb::MemberListResponse> members(Client& client, const pb::MemberListRequest& request);
  Task<pb::StatusResponse> status(Client& client, const pb::StatusRequest& request);
  Task<pb::HashKVResponse> hash_kv(Client& client, const pb::HashKVRequest& request);
  Task<pb::HashResponse> hash(Client& client, const pb::HashRequest& request);
  Task<pb::MoveLeaderResponse> move_leader(Client& client, const pb::MoveLeaderRequest& request);
  Task<pb::AlarmResponse> alarm(Client& client, const pb::AlarmRequest& request);
  Task<pb::DefragmentResponse> defragment(Client& client, const pb::DefragmentRequest& request);
  Task<pb::AuthenticateResponse> authenticate(Client&, const pb::AuthenticateRequest&);

  Member member;
  Watches watches{member};

 private:
  Task<pb::TxnResponse> read(Client& client, const pb::TxnRequest& request);
  // Returns    a response with only its header. It is a barrier for Member::store().
  template <class Response>
  Task<Response> blank();
};

// Add the methods to a server. They borrow `api`.
void add_grpc(Api& api, net::HttpServer& server);
void add_gateway(Api& api, net::HttpServer& server);

}  // namespace etcd
