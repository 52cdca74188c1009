// The API by gRPC. The methods that are not here answer UNIMPLEMENTED.
#include <rpc.coracle.h>

#include "apps/examples/etcd/api.h"

namespace etcd {
namespace {

using Context = net::GrpcContext;

template <class Base>
class Adapter : public Base {
 public:
  explicit Adapter(Api& api) : api_(api) {}

 protected:
  template <class Response, class Input>
  Task<Response> answer(Task<Response> (Api::*method)(Api::Client&, const Input&), Context& call,
                        const Input& input) {
    try {
      co_await api_.member.admit(call.request());
      co_return co_await (api_.*method)(call.request(), input);
    } catch (const raft::Refused& refused) {
      throw net::GrpcError(code_of(refused), refused.message());
    }
  }

  template <class Request, class Response>
  Task<> answer(auto method, Context& call, net::GrpcReader<Request> in,
                net::GrpcWriter<Response> out) {
    const Streams<Request, Response> streams{.receive = [in] { return in.receive(); },
                                             .send =
                                                 [out](const Response& response) {
                                                   return response.ByteSizeLong() > kSmallBytesMax
                                                              ? out.send_aside(response)
                                                              : out.send(response);
                                                 }};
    co_await answer(method, call, streams);
  }

 private:
  Api& api_;
};

struct KeysService final : Adapter<pb::KVBase> {
  using Adapter::Adapter;
  Task<pb::RangeResponse> Range(Context& call, const pb::RangeRequest& in) override {
    return answer(&Api::range, call, in);
  }
  Task<pb::PutResponse> Put(Context& call, const pb::PutRequest& in) override {
    return answer(&Api::put, call, in);
  }
  Task<pb::DeleteRangeResponse> DeleteRange(Context& call,
                                            const pb::DeleteRangeRequest& in) override {
    return answer(&Api::delete_range, call, in);
  }
  Task<pb::TxnResponse> Txn(Context& call, const pb::TxnRequest& in) override {
    return answer(&Api::txn, call, in);
  }
  Task<pb::CompactionResponse> Compact(Context& call, const pb::CompactionRequest& in) override {
    return answer(&Api::compact, call, in);
  }
};

struct WatchService final : Adapter<pb::WatchBase> {
  using Adapter::Adapter;
  Task<> Watch(Context& call, net::GrpcReader<pb::WatchRequest> in,
               net::GrpcWriter<pb::WatchResponse> out) override {
    return answer(&Api::watch, call, in, out);
  }
};

struct LeaseService final : Adapter<pb::LeaseBase> {
  using Adapter::Adapter;
  Task<pb::LeaseGrantResponse> LeaseGrant(Context& call, const pb::LeaseGrantRequest& in) override {
    return answer(&Api::grant, call, in);
  }
  Task<pb::LeaseRevokeResponse> LeaseRevoke(Context& call,
                                            const pb::LeaseRevokeRequest& in) override {
    return answer(&Api::revoke, call, in);
  }
  Task<> LeaseKeepAlive(Context& call, net::GrpcReader<pb::LeaseKeepAliveRequest> in,
                        net::GrpcWriter<pb::LeaseKeepAliveResponse> out) override {
    return answer(&Api::keep_alive, call, in, out);
  }
  Task<pb::LeaseTimeToLiveResponse> LeaseTimeToLive(Context& call,
                                                    const pb::LeaseTimeToLiveRequest& in) override {
    return answer(&Api::time_to_live, call, in);
  }
  Task<pb::LeaseLeasesResponse> LeaseLeases(Context& call,
                                            const pb::LeaseLeasesRequest& in) override {
    return answer(&Api::leases, call, in);
  }
};

struct ClusterService final : Adapter<pb::ClusterBase> {
  using Adapter::Adapter;
  Task<pb::MemberListResponse> MemberList(Context& call, const pb::MemberListRequest& in) override {
    return answer(&Api::members, call, in);
  }
};

struct MaintenanceService final : Adapter<pb::MaintenanceBase> {
  using Adapter::Adapter;
  Task<pb::StatusResponse> Status(Context& call, const pb::StatusRequest& in) override {
    return answer(&Api::status, call, in);
  }
  Task<pb::HashKVResponse> HashKV(Context& call, const pb::HashKVRequest& in) override {
    return answer(&Api::hash_kv, call, in);
  }
  Task<pb::HashResponse> Hash(Context& call, const pb::HashRequest& in) override {
    return answer(&Api::hash, call, in);
  }
  Task<pb::MoveLeaderResponse> MoveLeader(Context& call, const pb::MoveLeaderRequest& in) override {
    return answer(&Api::move_leader, call, in);
  }
  Task<pb::AlarmResponse> Alarm(Context& call, const pb::AlarmRequest& in) override {
    return answer(&Api::alarm, call, in);
  }
  Task<pb::DefragmentResponse> Defragment(Context& call, const pb::DefragmentRequest& in) override {
    return answer(&Api::defragment, call, in);
  }
};

struct AuthService final : Adapter<pb::AuthBase> {
  using Adapter::Adapter;
  Task<pb::AuthenticateResponse> Authenticate(Context& call,
                                              const pb::AuthenticateRequest& in) override {
    return answer(&Api::authenticate, call, in);
  }
};

}  // namespace

void add_grpc(Api& api, net::HttpServer& server) {
  net::GrpcServerOptions options;
  // A request that is a little too large gets etcd's own error.
  options.message_bytes_max = api.member.settings.request_bytes_max.bytes + (512 << 10);
  // Go's client has one connection, and blocks all calls once its watches fill that.
  options.http2.streams_max = 65536;
  net::GrpcServer& grpc = net::GrpcServer::add_to(server, options);
  grpc.add(std::make_unique<KeysService>(api));
  grpc.add(std::make_unique<WatchService>(api));
  grpc.add(std::make_unique<LeaseService>(api));
  grpc.add(std::make_unique<ClusterService>(api));
  grpc.add(std::make_unique<MaintenanceService>(api));
  grpc.add(std::make_unique<AuthService>(api));
}

}  // namespace etcd
