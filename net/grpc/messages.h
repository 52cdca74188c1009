// Messages of protobuf as frames of gRPC.
#pragma once

#include <google/protobuf/message_lite.h>

#include <climits>

#include <coracle/net/grpc/wire.h>
#include <coracle/net/http_wire/deflate.h>
#include <coracle/runtime/run/run_aside.h>
#include <coracle/runtime/shielded.h>

namespace coracle::net {

// Longer messages are encoded and parsed on a worker thread, where the contracts allow it.
inline constexpr std::size_t kGrpcOnLoopBytesMax = std::size_t{1} << 20;

// `bytes`: what ByteSizeLong() has just returned.
inline std::string grpc_frame(const google::protobuf::MessageLite& message, std::size_t bytes) {
  if (bytes > INT_MAX || !message.IsInitialized())
    throw GrpcError(GrpcCode::internal, std::string(message.GetTypeName()) +
                                            " has over 2 GB, or lacks a required field");
  std::string frame(kGrpcPrefixBytes + bytes, '\0');
  message.SerializeWithCachedSizesToArray(reinterpret_cast<std::uint8_t*>(frame.data()) +
                                          kGrpcPrefixBytes);
  write_grpc_prefix(frame, /*is_compressed=*/false);
  return frame;
}

inline std::string grpc_frame(const google::protobuf::MessageLite& message) {
  return grpc_frame(message, message.ByteSizeLong());
}

inline Task<> compress_aside(std::string& frame) {
  if (frame.size() <= kDeflatedOnLoopBytesMax) co_return compress_grpc_frame(frame);
  co_await run_aside(runtime_detail::WorkerPool::messages,
                     [&frame] { compress_grpc_frame(frame); });
}

inline void parse_grpc_message(const std::string& bytes, google::protobuf::MessageLite& message) {
  if (bytes.size() <= INT_MAX && message.ParsePartialFromString(bytes) && message.IsInitialized())
    return;
  throw GrpcError(GrpcCode::internal,
                  "a message is no valid " + std::string(message.GetTypeName()));
}

// Is not canceled, or the message would be lost.
inline Task<> parse_aside(const std::string& bytes, google::protobuf::MessageLite& message) {
  co_await shielded(Duration::max(), [&]() -> Task<> {
    co_await run_aside(runtime_detail::WorkerPool::messages,
                       [&] { parse_grpc_message(bytes, message); });
  });
}

}  // namespace coracle::net
