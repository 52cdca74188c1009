#include <coracle/net/http/http_exchange.h>

#include <utility>

#include <coracle/net/core/back_end.h>
#include <coracle/net/http/http_routes.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/run/limit_reports.h>
#include <coracle/runtime/run/run_aside.h>
#include <coracle/runtime/task_local.h>

namespace coracle::net {

using runtime_detail::ScopeGuard;

namespace {

Task<> await_response(Task<HttpResponse> responding, HttpResponse& response) {
  response = co_await std::move(responding);
}

}  // namespace

HttpExchange::HttpExchange(HttpServer& server, Stream& stream, Event& stopping)
    : server_(server),
      options_(server.options_),
      stream_(stream),
      stopping_(stopping),
      memory_{.receiving = {server.receiving_, stream_, [this] { give_up(); }},
              .sending = {server.sending_, stream_, [this] { give_up(); }},
              .handling = {server.handling_, stream_, [this] { give_up(); }}},
      request_(*this) {}

void HttpExchange::give_up() {
  expect(Next::reset);
  if (group_ != nullptr) group_->cancel();
}

void HttpExchange::release_memory() {
  response_room_.release();
  memory_.receiving.hold(0);
  memory_.handling.hold(0);
}

Task<> HttpExchange::upgrade(HttpResponse& /*head*/, WebSocketHandler /*handler*/,
                             WebSocketOptions /*options*/) {
  throw HttpError(400, "this is a WebSocket, which needs HTTP/1.1");
}

void HttpExchange::report_malformed(HttpServer& server, const std::string& peer, int status,
                                    std::string_view reason) {
  count_refusal("bad_message");
  if (const std::uint64_t count = server.refused_.count()) {
    log_info("http_refused peer={} status={} reason={} count={}", peer, status, quote(reason, 300),
             count);
  }
}

// Answers a request that cannot be understood. Where the next one begins is unknown then.
Task<> HttpExchange::refuse(int status, std::string_view reason, HttpHeaders known) {
  report_malformed(server_, peer_name(), status, reason);
  expect(Next::drop);
  head_ = HttpHead();
  head_.headers = known;
  begin_request();
  HttpResponse response(status, std::string(reason).append("\n"));
  co_await send(response);
}

void HttpExchange::begin_request() {
  is_body_taken_ = false;
  request_.route_ = registered_route_ = {};
  request_.names_ = nullptr;
  request_.arrived_ = Loop::current().work_began();
  request_.method_ = head_.method;
  request_.target_ = head_.target;
  request_.headers_ = head_.headers;
  if (!may_last() || !head_.keeps_alive) expect(Next::close);
  must_continue_ = head_.expects_continue;
  patience_ = options_.silence_max;
  progress_ = Sending::nothing;
  is_event_stream_ = handler_sees_stop_ = is_overloaded_ = has_expired_ = has_grpc_route_ = false;
  streams_.reset();
  expiry_ = kNever;
  if (trailers_.view().begin() != trailers_.view().end()) trailers_ = HttpHeaderList();
}

// Its frame stays as long as a WebSocket or an event stream, so it holds only one response.
Task<> HttpExchange::answer() {
  const TaskLocalScope of_this_request;
  begin_request();
  step_ = Step::answers;
  HttpResponseStream stream(*this);
  HttpResponse& response = stream.head_;
  CountedRequest counted;
  try {
    std::string allowed;
    const HttpRoutes::Action* action = server_.routes_->find(request_, allowed);
    if (action != nullptr) {
      registered_route_ = action->route;
      has_grpc_route_ = action->is_grpc;
      RequestsByName& routes = BackEnd::current().statistics().http_routes;
      counted = CountedRequest(routes.of(action->route), request_.arrived_);
    }
    bool has_passed = true;
    if (!server_.filters_.empty()) has_passed = co_await passes_filters(response);
    if (!has_passed || action == nullptr) {
      if (has_passed) response = describe_missing_page(allowed);
    } else {
      co_await handle(*action, stream);
      const bool has_trailers = trailers_.view().begin() != trailers_.view().end();
      if (has_trailers && !has_begun_response()) begin_stream(response, 0);
    }
  } catch (const Canceled&) {
    counted.set_succeeded(is_event_stream_ ||
                          progress_ == Sending::upgraded);  // that is how they end
    report_unanswered();
    throw;
  } catch (const HttpError& error) {
    response = respond_to(error);
  } catch (const Error& error) {
    if (next_ >= Next::gone) {
      report_unanswered();
      throw;
    }
    response = respond_to(error);
  } catch (const std::exception& error) {
    response = respond_to(error);
  } catch (...) {
    response = describe_failure(describe_exception(std::current_exception()));
  }
  step_ = Step::finishes;
  memory_.handling.hold(0);
  Task<> finishing = progress_ == Sending::nothing ? send(response) : finish_stream();
  co_await std::move(finishing);
  counted.set_succeeded(response.status() < 500 && next_ != Next::reset && !has_failed_);
  release_memory();
}

Task<> HttpExchange::handle(const HttpServer::Action& action, HttpResponseStream& stream) {
  if (action.respond) return await_response(action.respond(request_), stream.head_);
  return expiry_ == kNever ? action.stream(request_, stream) : stream_until_expiry(action, stream);
}

void HttpExchange::demand_lasting() {
  if (may_last()) return;
  report_refusal("lasting_connections_max", peer_name());
  throw_overloaded("the server has too many connections for another stream");
}

void HttpExchange::throw_overloaded(std::string why) {
  is_overloaded_ = true;
  throw HttpError(503, std::move(why));
}

Task<bool> HttpExchange::passes_filters(HttpResponse& refusal) {
  for (const auto& filter : server_.filters_) {
    std::optional<HttpResponse> response = co_await filter(request_);
    if (!response) continue;
    refusal = *std::move(response);
    co_return false;
  }
  co_return true;
}

HttpResponse HttpExchange::describe_missing_page(const std::string& allowed) const {
  if (head_.method == "OPTIONS" && (head_.target == "*" || !allowed.empty())) {
    HttpResponse response(204);
    if (!allowed.empty()) response.set_header("Allow", allowed + ", OPTIONS");
    return response;
  }
  const std::string path = quote(head_.target.substr(0, head_.target.find('?')));
  if (allowed.empty()) return HttpResponse(404, "there is no page " + path + "\n");
  HttpResponse response(405, "the page " + path + " supports only " + allowed + "\n");
  response.set_header("Allow", allowed);
  return response;
}

std::optional<HttpResponse> HttpExchange::response_for(const std::exception& thrown) {
  for (const auto& hook : server_.exception_hooks_) {
    if (std::optional<HttpResponse> response = hook(request_, thrown)) return response;
  }
  const auto* const error = dynamic_cast<const HttpError*>(&thrown);
  if (error == nullptr) return std::nullopt;
  return HttpResponse(error->status(), error->text() + "\n");
}

HttpResponse HttpExchange::respond_to(const std::exception& thrown) {
  try {
    std::optional<HttpResponse> response;
    if (progress_ == Sending::nothing) response = response_for(thrown);
    if (response) return *std::move(response);
  } catch (...) {
    return describe_failure(describe_exception(std::current_exception()));
  }
  return describe_failure(thrown.what());
}

HttpResponse HttpExchange::describe_failure(std::string_view why) {
  if (progress_ == Sending::head_only) return {};  // the first write has ended the handler
  report_failure(why);
  return HttpResponse(500, "the server failed to answer this request; its log says why\n");
}

// The handler has failed. If a part of the response was sent, the client must notice that the rest
// is missing.
void HttpExchange::report_failure(std::string_view why) {
  if (progress_ == Sending::head_only) return;  // the client did not ask for more
  if (progress_ != Sending::nothing && progress_ != Sending::upgraded) expect(Next::reset);
  log_failure(why);
}

// The query is not logged: it may contain a password.
void HttpExchange::log_failure(std::string_view why) {
  if (const std::uint64_t count = server_.failed_.count()) {
    log_error("http_failed peer={} request={} error={} count={}", peer_name(),
              quote(std::string(head_.method)
                        .append(" ")
                        .append(head_.target.substr(0, head_.target.find('?')))),
              quote(why), count);
  }
}

// The hooks have seen a response that has begun.
void HttpExchange::report_unanswered() {
  constexpr int kClientClosedRequest = 499;
  if (progress_ != Sending::nothing) return;
  const bool has_left = next_ >= Next::gone || has_client_finished();
  HttpResponse response(has_left ? kClientClosedRequest : 503);
  show_to_hooks(response);
}

void HttpExchange::count_arrival(std::size_t bytes, TimePoint waited_since) {
  patience_ += static_cast<std::int64_t>(bytes) * kTimePerByte - (now() - waited_since);
  patience_ = std::clamp(patience_, kTimePerByte, Duration(options_.silence_max));
}

// The body is in transit until it is whole, and then the handler's.
Task<std::string> HttpExchange::read_whole_body() {
  constexpr std::size_t kFirstBytes = 4096;
  constexpr std::size_t kStepBytesMax = std::size_t{1} << 20;
  constexpr const char* kNoMemory = "the server has no memory for the request";
  if (head_.content_length > options_.body_bytes_max) throw_too_large();
  if (memory_.handling.refuses(head_.content_length.value_or(0))) throw_overloaded(kNoMemory);
  HeldBytes::Share& share = memory_.receiving;
  const ScopeGuard at_end([&share] { share.hold(0); });
  std::string body;
  for (std::size_t size = 0;;) {
    if (size == body.size()) {
      // One byte more than all, to find the end.
      const std::uint64_t all = head_.content_length.value_or(options_.body_bytes_max);
      const std::size_t more =
          std::min<std::uint64_t>(std::clamp(size, kFirstBytes, kStepBytesMax) - 1, all - size) + 1;
      const bool asks_for_all =
          head_.content_length && size + more > HeldBytes::kFreeBytes && share.is_crowded();
      const std::size_t wanted = asks_for_all ? all + 1 : size + more;
      if (wanted > share.bytes()) co_await share.take(wanted - share.bytes());
      const auto grow = [&] { body.resize(size + more); };
      if (size > 4 * kStepBytesMax && size + more > body.capacity()) {
        co_await run_aside(runtime_detail::WorkerPool::messages, grow);  // it copies all
      } else {
        grow();
      }
    }
    const std::size_t bytes =
        co_await read_body(std::as_writable_bytes(std::span(body).subspan(size)));
    size += bytes;
    if (size > options_.body_bytes_max) throw_too_large();
    if (bytes > 0) continue;
    if (!memory_.handling.add(size)) throw_overloaded(kNoMemory);
    body.resize(size);
    co_return body;
  }
}

void HttpExchange::throw_too_large() const {
  report_refusal("body_bytes_max", peer_name());
  throw HttpError(
      413, "the body may have at most " + std::to_string(options_.body_bytes_max) + " bytes");
}

}  // namespace coracle::net
