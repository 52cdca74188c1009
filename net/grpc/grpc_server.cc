#include <coracle/net/grpc_server.h>

#include <coracle/net/grpc/messages.h>
#include <coracle/net/http2/server_exchange.h>
#include <coracle/net/http_wire/http_fields.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/run/limit_reports.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/timeout.h>

namespace coracle::net {

using runtime_detail::ScopeGuard;
using runtime_detail::WorkerPool;
using runtime_detail::YieldPoint;

namespace {

constexpr Duration kCancelJitter = std::chrono::milliseconds(2);

class GrpcServerCall final : public GrpcContext {
 public:
  GrpcServerCall(HttpRequest& request, HttpResponseStream& response, std::size_t bytes_max)
      : request_(request),
        response_(response),
        exchange_(static_cast<Http2Exchange&>(HttpExchange::of(request))),
        memory_(exchange_.memory()),
        reader_(bytes_max) {
    exchange_.begin_call(kGrpcType);
    for (const auto& [name, value] : request.headers()) {
      if (name == "grpc-timeout") timeout = value;
      if (name == "grpc-encoding") response.set_header("grpc-accept-encoding", "identity,gzip");
    }
  }

  HttpRequest& request() override { return request_; }
  [[nodiscard]] bool is_closed() const { return exchange_.is_closed(); }

  void set_streams(bool streams) override { exchange_.set_streams(streams); }

  void send_headers() override {
    if (exchange_.has_begun_response()) return;
    drop_if_too_long(headers);
    has_gzip_ = compresses && lists_token(request_.headers(), "grpc-accept-encoding", "gzip");
    if (has_gzip_) response_.add_header("grpc-encoding", "gzip");
    for (const auto& [key, value] : headers.encoded()) response_.add_header(key, value);
    exchange_.begin_response(response_);
  }

  // A request counts as the handler's until the next one is asked for.
  Task<bool> receive(google::protobuf::MessageLite& message, bool is_due) override {
    if (!is_due) {
      exchange_.demand_lasting();
      co_await YieldPoint();
    }
    request_room_.release();
    if (!gather()) {
      const bool has_one = co_await await_request(is_due);
      if (!has_one) co_return false;
    }
    if (reader_.may_inflate_much()) {
      const Mutex::Guard turn = co_await exchange_.session.heavy_work.lock();
      co_await yield();
    }
    const std::string bytes = reader_.take(request_.headers());
    request_room_.release();
    if (memory_.handling.refuses(bytes.size())) throw_no_memory("request");
    request_room_ = HeldBytes::Part(memory_.handling, bytes.size());
    if (bytes.size() > kGrpcOnLoopBytesMax) {
      co_await parse_aside(bytes, message);
    } else {
      parse_grpc_message(bytes, message);
    }
    co_return true;
  }

  Task<> send(const google::protobuf::MessageLite& message) override {
    return send_in_stream(grpc_frame(message));
  }

  Task<> send_aside(const google::protobuf::MessageLite& message) override {
    exchange_.demand_lasting();
    if (is_full()) co_await exchange_.await_output(/*until_end=*/false);
    const std::size_t bytes =
        co_await run_aside(WorkerPool::messages, [&] { return message.ByteSizeLong(); });
    HeldBytes::Part room = exchange_.use_reserved_room(bytes);
    exchange_.take_room_of_response().release();
    const bool has_room = room.bytes() > 0;
    if (!has_room && memory_.handling.refuses(bytes, &message)) throw_no_memory("reply");
    const HeldBytes::Part original(memory_.handling, bytes, &message);
    if (!has_room) room = co_await memory_.sending.reserve(bytes);
    std::string frame =
        co_await run_aside(WorkerPool::messages, [&] { return grpc_frame(message, bytes); });
    co_await send_frame(std::move(frame), std::move(room));
  }

  Task<> send_only(google::protobuf::MessageLite& message, Discard discard) override {
    const std::size_t bytes = message.ByteSizeLong();
    if (!exchange_.count_response(bytes)) throw_no_memory("reply");
    if (bytes <= HeldBytes::kFreeBytes)
      return send_frame(grpc_frame(message, bytes), HeldBytes::Part());
    return send_and_discard(message, bytes, discard);
  }

  // Without a reply or headers, one block of headers is all.
  void end(const std::optional<GrpcError>& failure) {
    drop_if_too_long(trailers);
    if (headers.encoded().begin() != headers.encoded().end()) send_headers();
    const auto add = exchange_.has_begun_response() ? &HttpResponseStream::add_trailer
                                                    : &HttpResponseStream::add_header;
    const HttpHeaderList status = failure ? grpc_status_headers(*failure) : HttpHeaderList();
    if (!failure) (response_.*add)("grpc-status", "0");
    for (const HttpHeaders list : {status.view(), trailers.encoded()}) {
      for (const auto& [key, value] : list) (response_.*add)(key, value);
    }
  }

  std::optional<std::string_view> timeout;

 private:
  [[noreturn]] static void throw_no_memory(const std::string& what) {
    throw GrpcError(GrpcCode::resource_exhausted, "the server has no memory for the " + what);
  }

  // Returns    whether the next request is whole.
  bool gather() try {
    exchange_.consume(reader_.add(exchange_.input()));
    return reader_.is_whole();
  } catch (const GrpcError&) {
    report_refusal("message_bytes_max", request_.peer_name());
    throw;
  }

  // If it is canceled, only the handler can go on with what has arrived.
  Task<bool> await_request(bool is_due) {
    HeldBytes::Share& share = memory_.receiving;
    const ScopeGuard at_end([&] {
      share.hold(0);
      request_room_ = HeldBytes::Part(memory_.handling, reader_.arrived());
    });
    while (!gather()) {
      const bool asks_for_all =
          reader_.arrived() >= HeldBytes::kFreeBytes / 2 && share.is_crowded();
      const std::size_t wanted = asks_for_all ? reader_.announced() : reader_.arrived();
      if (wanted > share.bytes()) {
        if (share.bytes() == 0 && memory_.handling.refuses(reader_.announced()))
          throw_no_memory("request");
        co_await share.take(wanted - share.bytes());
      } else if (exchange_.received().has_ended) {
        if (is_due || reader_.has_begun())
          throw GrpcError(GrpcCode::internal, "a request is missing, or cut off");
        co_return false;
      } else if (is_due || reader_.has_begun() || is_closed()) {
        co_await exchange_.await_input();
      } else {
        co_await exchange_.changed.wait();
      }
    }
    co_return true;
  }

  Task<> send_in_stream(std::string frame) {
    exchange_.demand_lasting();
    if (!exchange_.count_response(frame.size())) throw_no_memory("reply");
    co_await send_frame(std::move(frame), exchange_.take_room_of_response());
  }

  Task<> send_and_discard(google::protobuf::MessageLite& message, std::size_t bytes,
                          Discard discard) {
    std::string frame;
    const auto encode = [&] {
      frame = grpc_frame(message, bytes);
      discard(message);
    };
    if (bytes > kGrpcOnLoopBytesMax) {
      co_await run_aside(WorkerPool::messages, encode);
    } else {
      encode();
    }
    co_await send_frame(std::move(frame), exchange_.take_room_of_response());
  }

  Task<> send_frame(std::string frame, HeldBytes::Part room) {
    send_headers();
    if (has_gzip_ && compresses) co_await compress_aside(frame);
    if (is_full()) co_await exchange_.await_output(/*until_end=*/false);
    const ScopeGuard at_end([&] {
      if (is_full() && room.bytes() > HeldBytes::kFreeBytes)
        exchange_.count_abandoned(room.bytes());
    });
    exchange_.send_data(std::move(frame));
    exchange_.session.flush();
    if (is_full()) co_await exchange_.await_output(/*until_end=*/false);
    co_await YieldPoint();
  }

  // nghttp2 sends no more than 64 KiB, and the status must not be lost with them.
  void drop_if_too_long(GrpcMetadata& metadata) {
    std::size_t bytes = 0;
    for (const auto& [key, value] : metadata.encoded()) bytes += key.size() + value.size() + 12;
    if (bytes <= 60'000) return;
    metadata = GrpcMetadata();
    exchange_.log_failure("metadata of over 60 KB is left out");
  }

  [[nodiscard]] bool is_full() const {
    return exchange_.unsent_bytes() >= Http2Stream::kUnsentBytesMax || is_closed();
  }

  HttpRequest& request_;
  HttpResponseStream& response_;
  Http2Exchange& exchange_;
  HeldShares& memory_;
  HeldBytes::Part request_room_;
  GrpcFrameReader reader_;
  bool has_gzip_ = false;
};

HttpResponse as_response(const GrpcError& status) {
  HttpResponse response;
  response.add_header("content-type", kGrpcType);
  const HttpHeaderList list = grpc_status_headers(status);
  for (const auto& [key, value] : list.view()) response.add_header(key, value);
  return response;
}

bool is_grpc_call(const HttpRequest& request) {
  return request.version() == "2" && is_grpc(request.headers());
}

// What a handler means by it. 504 must not invite a retry: its outcome is unknown.
GrpcError status_of_response(HttpResponse& response) {
  const auto code = [status = response.status()] {
    switch (status) {
      case 400: return GrpcCode::invalid_argument;
      case 404: return GrpcCode::not_found;
      case 408:
      case 504: return GrpcCode::deadline_exceeded;
      case 413:
      case 429:
      case 431:
      case 507: return GrpcCode::resource_exhausted;
      case 405:
      case 501: return GrpcCode::unimplemented;
      case 409:
      case 410:
      case 412:
      case 422: return GrpcCode::failed_precondition;
      default: return grpc_code_for(status);
    }
  };
  if (response.body().ends_with('\n')) response.body().pop_back();
  return {code(), response.body()};
}

void errors_as_grpc(const HttpRequest& request, HttpResponse& response) {
  if (response.status() < 400 || response.status() == 499 || !is_grpc_call(request)) return;
  if (response.status() >= 500) HttpExchange::of(request).count_as_failed();
  response = as_response(
      request.route().empty() && response.status() == 404
          ? GrpcError(GrpcCode::unimplemented, "there is no method " + quote(request.target()))
          : status_of_response(response));
}

bool is_fault_of_server(GrpcCode code) {
  return code == GrpcCode::unknown || code == GrpcCode::deadline_exceeded ||
         (code >= GrpcCode::unimplemented && code <= GrpcCode::data_loss);
}

}  // namespace

GrpcServer& GrpcServer::add_to(HttpServer& server, const GrpcServerOptions& options) {
  const std::shared_ptr<GrpcServer> added(new GrpcServer(&server, options));
  server.extension_ = added;
  return *added;
}

GrpcServer::GrpcServer(const GrpcServerOptions& options) : GrpcServer(nullptr, options) {}

GrpcServer::GrpcServer(HttpServer* given, const GrpcServerOptions& options)
    : message_bytes_max_(options.message_bytes_max),
      http2_(options.http2),
      http_(given == nullptr ? own_http_.emplace(options.http) : *given) {
  if (http_.options_.http2 == nullptr) http_.options_.http2 = &http2_;
  http_.on_response(errors_as_grpc);
  http_.on_exception<GrpcError>([](const HttpRequest& request, const GrpcError& status) {
    return is_grpc_call(request) ? std::optional(as_response(status)) : std::nullopt;
  });
  services_.emplace_back("grpc.health.v1.Health");
  add_method("/grpc.health.v1.Health/Check",
             [this](GrpcContext& call) { return report_health(call, /*watches=*/false); });
  add_method("/grpc.health.v1.Health/Watch",
             [this](GrpcContext& call) { return report_health(call, /*watches=*/true); });
  if (!options.has_reflection) return;
  for (const std::string version : {"v1", "v1alpha"}) {
    add_method("/grpc.reflection." + version + ".ServerReflection/ServerReflectionInfo",
               [this](GrpcContext& call) { return reflect(call); });
  }
}

void GrpcServer::add(GrpcService& service) {
  services_.push_back(service.name_);
  if (!serving_.contains(service.name_)) set_serving(service.name_, true);
  for (const auto& method : service.methods_)
    add_method(
        "/" + service.name_ + "/" + method.first,
        [&](GrpcContext& call) { return method.second(service, call); }, message_bytes_max_);
}

void GrpcServer::set_serving(std::string_view service, bool is_serving) {
  serving_[std::string(service)] = is_serving;
  health_changed_.notify_all();
}

void GrpcServer::add_method(const std::string& path, Handler handler, std::size_t bytes_max) {
  auto stream = [this, method = Method{std::move(handler), bytes_max}](
                    HttpRequest& request, HttpResponseStream& response) mutable {
    return answer(method, request, response);
  };
  http_.add("POST", path, {.respond = {}, .stream = std::move(stream), .is_grpc = true});
}

Task<> GrpcServer::answer(Method& method, HttpRequest& request, HttpResponseStream& response) {
  if (!is_grpc_call(request))
    throw HttpError(415, "this is gRPC, which needs HTTP/2 and application/grpc");
  GrpcServerCall call(request, response, method.bytes_max);
  std::optional<GrpcError> failure;
  TimePoint gives_up_at = kNever;
  const auto report = [&](GrpcCode status) {
    if (is_fault_of_server(status)) HttpExchange::of(request).count_as_failed();
    for (const auto& hook : hooks_) hook(call, status);
  };
  const auto report_end = [&] {
    report(now() >= gives_up_at ? GrpcCode::deadline_exceeded : GrpcCode::canceled);
  };
  try {
    if (call.timeout) {
      const Duration timeout = parse_grpc_timeout(*call.timeout);
      // A client cancels at its own deadline, which it has told us rounded up.
      gives_up_at = deadline_after(request.arrived(), timeout - timeout / 50 - kCancelJitter);
      const Duration left = timeout - (now() - request.arrived());
      bool in_time = left > Duration::zero();
      if (in_time) in_time = co_await try_for(left, [&] { return method.handler(call); });
      if (!in_time) failure.emplace(GrpcCode::deadline_exceeded, "the deadline has passed");
    } else {
      co_await method.handler(call);
    }
  } catch (const Canceled&) {
    if (!HttpExchange::of(request).has_expired() || call.is_closed()) {
      report_end();
      throw;
    }
    failure.emplace(GrpcCode::unauthenticated, HttpExchange::kExpired);
  } catch (const std::exception& thrown) {
    if (call.is_closed()) {
      report_end();
      throw;
    }
    failure = status_for(thrown, request);
  }
  report(failure ? failure->status() : GrpcCode::ok);
  call.end(failure);
}

GrpcError GrpcServer::status_for(const std::exception& thrown, const HttpRequest& request) {
  if (const auto* status = dynamic_cast<const GrpcError*>(&thrown)) return *status;
  for (const auto& [fits, status] : statuses_) {
    if (fits(thrown)) return {status, thrown.what()};
  }
  HttpExchange& exchange = HttpExchange::of(request);
  if (std::optional<HttpResponse> response = exchange.response_for(thrown))
    return status_of_response(*response);
  exchange.log_failure(thrown.what());
  return {GrpcCode::unknown, "the server failed to answer this call; its log says why"};
}

}  // namespace coracle::net
