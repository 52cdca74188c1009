#include <coracle/runtime/sleep.h>
#include "tests/net/grpc/interop.h"

namespace coracle::net {
namespace {

void echo_metadata(GrpcContext& call) {
  for (const auto& [key, value] : call.metadata().all()) {
    if (key == "x-grpc-test-echo-initial") call.headers.add(key, value);
    if (key == "x-grpc-test-echo-trailing-bin") call.trailers.add(key, value);
  }
  call.compresses = call.request().header("grpc-encoding") == "gzip";
}

void echo_status(const proto::Status& status) {
  if (status.code() != 0) throw GrpcError(static_cast<GrpcCode>(status.code()), status.message());
}

}  // namespace

Task<proto::Piece> InteropService::UnaryCall(GrpcContext& call,
                                             const proto::UnaryRequest& request) {
  echo_metadata(call);
  echo_status(request.status());
  co_return with_zeros<proto::Piece>(request.size());
}

Task<proto::Total> InteropService::StreamingInputCall(GrpcContext&,
                                                      GrpcReader<proto::Piece> pieces) {
  proto::Total total;
  while (const auto piece = co_await pieces.receive())
    total.set_size(total.size() + static_cast<int>(piece->payload().body().size()));
  co_return total;
}

Task<> InteropService::StreamingOutputCall(GrpcContext&, const proto::StreamRequest& request,
                                           GrpcWriter<proto::Piece> replies) {
  for (const proto::Wish& wish : request.wishes()) {
    co_await sleep_for(std::chrono::microseconds(wish.interval_us()));
    co_await replies.send(with_zeros<proto::Piece>(wish.size()));
    ++pieces_sent;
  }
  echo_status(request.status());
}

Task<> InteropService::FullDuplexCall(GrpcContext& call, GrpcReader<proto::StreamRequest> requests,
                                      GrpcWriter<proto::Piece> replies) {
  echo_metadata(call);
  while (const auto request = co_await requests.receive())
    co_await StreamingOutputCall(call, *request, replies);
}

}  // namespace coracle::net
