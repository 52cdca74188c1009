// One call of a client, on its stream.
#pragma once

#include <coracle/net/grpc/wire.h>
#include <coracle/net/grpc_client.h>
#include <coracle/net/http2/client_session.h>

namespace coracle::net {

class GrpcClientCall final : public GrpcAnyStream {
 public:
  // `details` may be nullptr.
  GrpcClientCall(const std::shared_ptr<Http2ClientSession>& session, GrpcCall* details,
                 TimePoint deadline, std::size_t bytes_max)
      : stream_(session), details_(details), deadline_(deadline), reader_(bytes_max) {}

  // `request`: the frame of the only request; empty if there is a stream of them.
  void begin(bool is_secure, std::string_view authority, std::string_view path,
             std::string request);
  [[nodiscard]] bool was_refused() const {
    return stream_.reset_code() == Http2Code::refused_stream && !stream_.received().has_head;
  }

  Task<bool> send(const google::protobuf::MessageLite& request) override;
  void close_send() override;
  void cancel() override { stream_.cancel(); }
  Task<bool> receive(google::protobuf::MessageLite& reply) override;
  Task<> finish(google::protobuf::MessageLite& reply) override;

 private:
  [[nodiscard]] Task<bool> send_frame(std::string frame);
  [[nodiscard]] bool take_reply(google::protobuf::MessageLite& reply);
  // Returns    whether the call has ended with `ok`; throws any other end.
  [[nodiscard]] bool has_succeeded();
  [[noreturn]] void fail(const GrpcError& why);

  Http2ClientStream stream_;
  GrpcCall* const details_;
  const TimePoint deadline_;
  GrpcFrameReader reader_;
  std::optional<GrpcError> failure_;  // for which this side has ended it
  bool has_seen_head_ = false;
  bool has_closed_ = false;
};

}  // namespace coracle::net
