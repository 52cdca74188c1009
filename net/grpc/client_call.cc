#include <coracle/net/grpc/client_call.h>

#include <array>

#include <coracle/net/grpc/messages.h>
#include <coracle/runtime/timeout.h>

namespace coracle::net {

void GrpcClientCall::begin(bool is_secure, std::string_view authority, std::string_view path,
                           std::string request) {
  const TimePoint deadline = std::min(deadline_, current_deadline());
  const std::string timeout = deadline == kNever ? "" : print_grpc_timeout(deadline - now());
  const HttpHeaders metadata = details_ == nullptr ? HttpHeaders() : details_->metadata.encoded();
  const std::array<HttpHeader, 10> own{
      {{":method", "POST"},
       {":scheme", is_secure ? "https" : "http"},
       {":path", path},
       {":authority", authority},
       {"grpc-timeout", timeout},
       {"content-type", kGrpcType},
       {"te", "trailers"},
       {"grpc-accept-encoding", "identity,gzip"},
       {"grpc-encoding", details_ != nullptr && details_->compresses ? "gzip" : ""},
       {"user-agent", metadata.find("user-agent").value_or("grpc-coracle")}}};
  stream_.send_head(own, metadata, /*has_body=*/true);
  if (details_ != nullptr) details_->headers = details_->trailers = GrpcMetadata();
  if (request.empty()) return stream_.session.flush();
  stream_.send_data(std::move(request));
  close_send();
}

void GrpcClientCall::close_send() {
  if (std::exchange(has_closed_, true)) return;
  stream_.send_end();
  stream_.session.flush();
}

Task<bool> GrpcClientCall::send(const google::protobuf::MessageLite& request) {
  return send_frame(grpc_frame(request));
}

Task<bool> GrpcClientCall::send_frame(std::string frame) {
  if (details_ != nullptr && details_->compresses) co_await compress_aside(frame);
  while (!has_succeeded() && !has_closed_) {
    if (stream_.unsent_bytes() < Http2Stream::kUnsentBytesMax) {
      stream_.send_data(std::move(frame));
      stream_.session.flush();
      co_return true;
    }
    co_await stream_.changed.wait_until(deadline_);
  }
  co_return false;
}

Task<bool> GrpcClientCall::receive(google::protobuf::MessageLite& reply) {
  while (!take_reply(reply)) {
    if (has_succeeded()) {
      if (reader_.has_begun()) fail({GrpcCode::internal, "a reply is cut off"});
      co_return false;
    }
    co_await stream_.changed.wait_until(deadline_);
  }
  co_return true;
}

Task<> GrpcClientCall::finish(google::protobuf::MessageLite& reply) {
  close_send();
  const bool has_one = co_await receive(reply);
  const bool has_more = co_await receive(reply);
  if (!has_one || has_more) fail({GrpcCode::internal, "the server has not sent exactly one reply"});
}

bool GrpcClientCall::take_reply(google::protobuf::MessageLite& reply) {
  const Http2Stream::Received& got = stream_.received();
  const HttpHeaders head(got.lines);
  if (failure_ || !got.has_head || got.is_too_long) return false;
  if (!std::exchange(has_seen_head_, true) && !head.find("grpc-status")) {
    if (got.status != 200 || !is_grpc(head)) fail(*grpc_status_in({}, got.status));
    if (details_ != nullptr) details_->headers = GrpcMetadata(head);
  }
  try {
    stream_.consume(reader_.add(stream_.input()));
    if (!reader_.is_whole()) return false;
    parse_grpc_message(reader_.take(head), reply);
    return true;
  } catch (const GrpcError& malformed) {
    fail(malformed);
  }
}

bool GrpcClientCall::has_succeeded() {
  const Http2Stream::Received& got = stream_.received();
  if (failure_) throw GrpcError(*failure_);
  if (got.is_too_long) fail({GrpcCode::resource_exhausted, stream_.failure().what()});
  if (got.has_ended) {
    const HttpHeaders trailers(got.trailers.empty() ? got.lines : got.trailers);
    if (details_ != nullptr) details_->trailers = GrpcMetadata(trailers);
    stream_.cancel();
    if (const std::optional<GrpcError> status = grpc_status_in(trailers, got.status))
      throw GrpcError(*status);
    return true;
  }
  if (now() >= deadline_) fail({GrpcCode::deadline_exceeded, "the deadline has passed"});
  if (!stream_.is_closed()) return false;
  const Http2Code code = stream_.reset_code().value_or(Http2Code::refused_stream);
  throw GrpcError(code == Http2Code::refused_stream      ? GrpcCode::unavailable
                  : code == Http2Code::cancel            ? GrpcCode::canceled
                  : code == Http2Code::enhance_your_calm ? GrpcCode::resource_exhausted
                                                         : GrpcCode::internal,
                  stream_.failure().what());
}

void GrpcClientCall::fail(const GrpcError& why) {
  failure_ = why;
  stream_.cancel();
  throw GrpcError(why);
}

}  // namespace coracle::net
