// Messages of protobuf as frames of gRPC.
#pragma once

#include <google/protobuf/message_lite.h>

#include <climits>

#include <coracle/net/grpc/wire.h>
#include <coracle/net/http/wire/deflate.h>
#include <coracle/runtime/run_blocking.h>

namespace coracle::net {

inline std::string grpc_frame(const google::protobuf::MessageLite& message) {
  const std::size_t bytes = message.ByteSizeLong();
  if (bytes > INT_MAX || !message.IsInitialized())
    throw GrpcError(GrpcCode::internal, std::string(message.GetTypeName()) +
                                            " has over 2 GB, or lacks a required field");
  std::string frame(kGrpcPrefixBytes + bytes, '\0');
  message.SerializeWithCachedSizesToArray(reinterpret_cast<std::uint8_t*>(frame.data()) +
                                          kGrpcPrefixBytes);
  write_grpc_prefix(frame, /*is_compressed=*/false);
  return frame;
}

inline Task<> compress_aside(std::string& frame) {
  if (frame.size() <= kDeflatedOnLoopBytesMax) co_return compress_grpc_frame(frame);
  co_await run_blocking([&frame] { compress_grpc_frame(frame); });
}

inline void parse_grpc_message(const std::string& bytes, google::protobuf::MessageLite& message) {
  if (bytes.size() <= INT_MAX && message.ParsePartialFromString(bytes) && message.IsInitialized())
    return;
  throw GrpcError(GrpcCode::internal,
                  "a message is no valid " + std::string(message.GetTypeName()));
}

}  // namespace coracle::net
