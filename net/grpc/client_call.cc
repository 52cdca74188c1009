#include <coracle/net/grpc/client_call.h>

#include <array>

#include <coracle/net/grpc/messages.h>
#include <coracle/net/http_wire/http_grammar.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/core/waiting_for.h>
#include <coracle/runtime/timeout.h>

namespace coracle::net {

using runtime_detail::YieldPoint;

GrpcClientCall::GrpcClientCall(GrpcChannel& channel, const char* path, GrpcCall* details)
    : channel_(channel),
      path_(path),
      details_(details != nullptr ? *details : usual_),
      deadline_(deadline_after(now(), details_.timeout)),
      told_deadline_(std::min(deadline_, current_deadline())),
      reader_(channel.options_.message_bytes_max) {
  details_.headers = details_.trailers = GrpcMetadata();
}

Task<> GrpcClientCall::begin(std::string request) {
  has_closed_ = !request.empty();
  if (details_.compresses && has_closed_) co_await compress_aside(request);
  sent_ = std::move(request);
  co_await attempt();
}

Task<> GrpcClientCall::attempt() {
  GrpcChannel::Server* const server =
      co_await channel_.choose_server(deadline(), details_.waits_for_ready);
  if (failure_) co_return;
  if (stream_ != nullptr && !stream_->connection().is_used_up()) ++refusals_;
  stream_ = std::make_shared<Http2ClientStream>(GrpcChannel::session_of(*server));
  send_head(*server);
  stream_->send_data(*sent_);
  if (has_closed_) stream_->send_end();
  stream_->flush();
}

// A task that is under the deadline itself is canceled then, and should see only that.
TimePoint GrpcClientCall::deadline() const {
  return current_deadline() <= told_deadline_ ? deadline_ : told_deadline_;
}

bool GrpcClientCall::must_repeat() const {
  constexpr std::size_t kRefusalsMax = 3;
  return stream_->reset_code() == Http2Code::refused_stream && !stream_->received().has_head &&
         sent_ && !failure_ && (refusals_ < kRefusalsMax || stream_->connection().is_used_up());
}

Task<> GrpcClientCall::await_change() {
  const runtime_detail::WaitingFor step(stream_->unsent_bytes() >= Http2Stream::kUnsentBytesMax
                                            ? "the gRPC server to read"
                                            : "the gRPC server to answer");
  if (!must_repeat()) {
    const auto awaited = stream_;  // another task may replace it
    co_await awaited->changed.wait_until(deadline());
    co_return;
  }
  const Mutex::Guard turn = co_await repeating_.lock();
  try {
    if (must_repeat()) co_await when_any(attempt(), canceled_.wait());
  } catch (const GrpcError& why) {
    fail(failure_.value_or(why));
  }
}

void GrpcClientCall::send_head(const GrpcChannel::Server& server) {
  const std::string timeout =
      told_deadline_ == kNever ? "" : print_grpc_timeout(told_deadline_ - now());
  std::string lines;
  for (const auto& [key, value] : details_.metadata.encoded()) append_header(lines, key, value);
  for (const auto& [key, value] : channel_.metadata.encoded()) {
    if (!details_.metadata.encoded().find(key)) append_header(lines, key, value);
  }
  const HttpHeaders metadata(lines);
  std::string_view authority = channel_.authority_;
  if (authority.empty()) authority = server.address ? std::string_view(server.name) : "localhost";
  const std::array<HttpHeader, 10> own{
      {{":method", "POST"},
       {":scheme", channel_.options_.encryption != nullptr ? "https" : "http"},
       {":path", path_},
       {":authority", authority},
       {"grpc-timeout", timeout},
       {"content-type", kGrpcType},
       {"te", "trailers"},
       {"grpc-accept-encoding", "identity,gzip"},
       {"grpc-encoding", details_.compresses ? "gzip" : ""},
       {"user-agent", metadata.find("user-agent").value_or("grpc-coracle")}}};
  stream_->send_head(own, metadata, /*has_body=*/true);
}

void GrpcClientCall::cancel() {
  if (!failure_ && !stream_->received().has_ended) failure_.emplace(GrpcCode::canceled, "");
  canceled_.set();
  stream_->cancel();
}

Task<> GrpcClientCall::await_headers() {
  while (!take_head() && !has_succeeded()) co_await await_change();
}

void GrpcClientCall::close_send() {
  if (std::exchange(has_closed_, true)) return;
  stream_->send_end();
  stream_->flush();
}

Task<bool> GrpcClientCall::send(const google::protobuf::MessageLite& request) {
  return send_frame(grpc_frame(request));
}

Task<bool> GrpcClientCall::send_frame(std::string frame) {
  if (details_.compresses) co_await compress_aside(frame);
  const auto is_full = [this] { return stream_->unsent_bytes() >= Http2Stream::kUnsentBytesMax; };
  for (;;) {
    // A server that answers early reads no more, and its status follows the reply.
    if (is_full()) gather_reply();
    if (has_succeeded() || has_closed_) co_return false;
    if (!stream_->is_closed() && !is_full()) {
      constexpr std::size_t kRepeatedBytesMax = std::size_t{256} << 10;
      if (sent_ && !sent_->empty() && sent_->size() + frame.size() > kRepeatedBytesMax)
        sent_.reset();
      if (sent_) sent_->append(frame);
      stream_->send_data(std::move(frame));
      stream_->flush();
      co_await YieldPoint();
      co_return true;
    }
    co_await await_change();
  }
}

Task<bool> GrpcClientCall::receive(google::protobuf::MessageLite& reply) {
  co_await YieldPoint();
  while (!gather_reply()) {
    if (has_succeeded()) {
      if (reader_.has_begun()) fail({GrpcCode::internal, "a reply is cut off"});
      co_return false;
    }
    co_await await_change();
  }
  co_await take_reply(reply);
  co_return true;
}

Task<> GrpcClientCall::finish(google::protobuf::MessageLite& reply) {
  close_send();
  const auto has_several = [this] { return gather_reply() && !stream_->input().empty(); };
  while (!has_several() && !has_succeeded()) co_await await_change();
  if (has_several() || !gather_reply())
    fail({GrpcCode::internal, "the server has not sent exactly one reply"});
  co_await take_reply(reply);
}

bool GrpcClientCall::take_head() {
  const Http2Stream::Received& got = stream_->received();
  const HttpHeaders head(got.lines);
  if (failure_ || !got.has_head || got.is_too_long) return false;
  if (!std::exchange(has_seen_head_, true) && !head.find("grpc-status")) {
    if (got.status != 200 || !is_grpc(head)) fail(*grpc_status_in({}, got.status));
    if (&details_ != &usual_) details_.headers = GrpcMetadata(head);
  }
  sent_.reset();
  return true;
}

bool GrpcClientCall::gather_reply() {
  if (!take_head()) return false;
  try {
    stream_->consume(reader_.add(stream_->input()));
    return reader_.is_whole();
  } catch (const GrpcError& too_long) {
    fail(too_long);
  }
}

Task<> GrpcClientCall::take_reply(google::protobuf::MessageLite& reply) {
  try {
    const std::string bytes = reader_.take(HttpHeaders(stream_->received().lines));
    if (bytes.size() <= kGrpcOnLoopBytesMax) co_return parse_grpc_message(bytes, reply);
    co_await parse_aside(bytes, reply);
  } catch (const GrpcError& malformed) {
    // The server has run the call, and only its compression is unknown. ("gRPC Compression")
    const bool is_unknown = malformed.status() == GrpcCode::unimplemented;
    fail(is_unknown ? GrpcError(GrpcCode::internal, malformed.message()) : malformed);
  }
}

bool GrpcClientCall::has_succeeded() {
  const Http2Stream::Received& got = stream_->received();
  if (failure_) throw GrpcError(*failure_);
  if (got.is_too_long) fail({GrpcCode::resource_exhausted, stream_->failure().what()});
  if (got.has_ended) {
    const HttpHeaders trailers(got.trailers.empty() ? got.lines : got.trailers);
    if (&details_ != &usual_) details_.trailers = GrpcMetadata(trailers);
    stream_->cancel();
    if (const std::optional<GrpcError> status = grpc_status_in(trailers, got.status))
      throw GrpcError(*status);
    return true;
  }
  if (now() >= deadline()) fail({GrpcCode::deadline_exceeded, "the deadline has passed"});
  if (!stream_->is_closed() || must_repeat()) return false;
  const Http2Code code = stream_->reset_code().value_or(Http2Code::refused_stream);
  throw GrpcError(code == Http2Code::refused_stream        ? GrpcCode::unavailable
                  : code == Http2Code::cancel              ? GrpcCode::canceled
                  : code == Http2Code::enhance_your_calm   ? GrpcCode::resource_exhausted
                  : code == Http2Code::inadequate_security ? GrpcCode::permission_denied
                                                           : GrpcCode::internal,
                  stream_->reset_code() ? stream_->failure().subject() : stream_->failure().what());
}

void GrpcClientCall::fail(const GrpcError& why) {
  failure_ = why;
  stream_->cancel();
  throw GrpcError(why);
}

}  // namespace coracle::net
