// Our side of gRPC's interoperability cases.
#pragma once

#include <interop.coracle.h>

#include <string>

namespace coracle::net {

namespace proto = ::grpc::testing;
using google::protobuf::Empty;

// It compresses if the client does.
struct InteropService : proto::TestServiceBase {
  Task<Empty> EmptyCall(GrpcContext&, const Empty& request) override { co_return request; }
  Task<proto::Piece> UnaryCall(GrpcContext& call, const proto::UnaryRequest& request) override;
  Task<proto::Total> StreamingInputCall(GrpcContext&, GrpcReader<proto::Piece> pieces) override;
  Task<> StreamingOutputCall(GrpcContext&, const proto::StreamRequest& request,
                             GrpcWriter<proto::Piece> replies) override;
  Task<> FullDuplexCall(GrpcContext& call, GrpcReader<proto::StreamRequest> requests,
                        GrpcWriter<proto::Piece> replies) override;

  int pieces_sent = 0;
};

// Runs the 14 cases, and one with gzip.
//   Returns    how many have passed, after a line for each other.
Task<std::string> run_interop_cases(GrpcChannel& channel);

template <class Message>
Message with_zeros(int bytes) {
  Message message;
  message.mutable_payload()->mutable_body()->resize(static_cast<std::size_t>(bytes));
  return message;
}

// Returns    `OK`, or the status with its message.
template <class T>
Task<std::string> outcome_of(Task<T> call) {
  try {
    co_await std::move(call);
  } catch (const GrpcError& error) {
    co_return std::string(to_string(error.status())) + ": " + error.message();
  }
  co_return "OK";
}

}  // namespace coracle::net
