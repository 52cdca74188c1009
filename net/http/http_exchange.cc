#include <coracle/net/http/http_exchange.h>

#include <utility>

#include <coracle/net/core/back_end.h>
#include <coracle/net/http/http_routes.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/quote.h>

namespace coracle::net {

HttpExchange::HttpExchange(HttpServer& server, Stream& stream, Event& stopping)
    : server_(server),
      options_(server.options_),
      stream_(stream),
      stopping_(stopping),
      held_(server.held_, stream_,
            [this] {
              expect(Next::reset);
              if (group_ != nullptr) group_->cancel();
            }),
      request_(*this) {}

Task<> HttpExchange::upgrade(HttpResponse& /*head*/, WebSocketHandler /*handler*/,
                             WebSocketOptions /*options*/) {
  throw HttpError(400, "this is a WebSocket, which needs HTTP/1.1");
}

// Answers a request that cannot be understood. Where the next one begins is unknown then.
Task<> HttpExchange::refuse(int status, std::string_view reason, HttpHeaders known) {
  if (const std::uint64_t count = server_.refused_.count()) {
    log_info("http_refused peer={} status={} reason=\"{}\" count={}", peer_name(), status, reason,
             count);
  }
  expect(Next::drop);
  head_ = HttpHead();
  head_.headers = known;
  begin_request();
  HttpResponse response(status, std::string(reason).append("\n"));
  co_await send(response);
}

void HttpExchange::begin_request() {
  request_.route_ = {};
  request_.names_ = nullptr;
  request_.arrived_ = Loop::current().work_began();
  request_.method_ = head_.method;
  request_.target_ = head_.target;
  request_.headers_ = head_.headers;
  if (!head_.keeps_alive) expect(Next::close);
  must_continue_ = head_.expects_continue;
  patience_ = options_.silence_max;
  progress_ = Sending::nothing;
  is_event_stream_ = handler_sees_stop_ = false;
  if (trailers_.view().begin() != trailers_.view().end()) trailers_ = HttpHeaderList();
}

Task<> HttpExchange::answer() {
  begin_request();
  step_ = Step::answers;
  HttpResponse response;
  CountedRequest counted;
  try {
    std::string allowed;
    const HttpRoutes::Action* action = server_.routes_->find(request_, allowed);
    if (action != nullptr) {
      RequestsByName& routes = BackEnd::current().statistics().http_routes;
      counted = CountedRequest(routes.of(action->route), request_.arrived_);
    }
    bool has_passed = true;
    if (!server_.filters_.empty()) has_passed = co_await passes_filters(response);
    if (!has_passed || action == nullptr) {
      if (has_passed) response = describe_missing_page(allowed);
    } else if (action->respond) {
      if (action->response_size.bytes() > HeldBytes::kFreeBytes)
        co_await guess(action->response_size);
      response = co_await action->respond(request_);
      action->response_size.learn(response.body().size());
    } else {
      HttpResponseStream stream(*this);
      co_await action->stream(request_, stream);
      if (trailers_.view().begin() != trailers_.view().end() && !has_begun_response())
        begin_stream(stream.head_, 0);
      response = std::move(stream.head_);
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
  if (progress_ == Sending::nothing) {
    co_await send(response);
  } else {
    co_await finish_stream();
  }
  counted.set_succeeded(response.status() < 500 && next_ != Next::reset && !has_failed_);
  if (held_.bytes() > 0) held_.hold(0);
}

Task<> HttpExchange::guess(const HeldBytes::Estimate& size) {
  const bool has_room = held_.try_take(size.bytes(), HeldBytes::Use::guess);
  guessed_bytes_ = has_room ? size.bytes() : 0;
  if (!has_room) guessed_bytes_ = co_await held_.take_guess(size);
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

Task<std::string> HttpExchange::read_whole_body() {
  if (head_.content_length > options_.body_bytes_max) throw_too_large();
  std::string body;
  for (std::size_t size = 0;;) {
    constexpr std::size_t kFirstBytes = 4096;
    if (size == body.size()) {
      // One byte more than all, to find the end.
      const std::uint64_t all = head_.content_length.value_or(options_.body_bytes_max);
      const std::size_t more =
          std::min<std::uint64_t>(std::max(kFirstBytes, size) - 1, all - size) + 1;
      const bool asks_for_all =
          head_.content_length && size + more > HeldBytes::kFreeBytes && held_.is_crowded();
      const std::size_t wanted = asks_for_all ? all + 1 : size + more;
      const std::size_t lacking = wanted - std::min(wanted, held_.bytes());
      if (lacking > 0 && !held_.try_take(lacking, HeldBytes::Use::request)) {
        co_await held_.take(lacking);
      }
      body.resize(size + more);
    }
    const std::size_t bytes =
        co_await read_body(std::as_writable_bytes(std::span(body).subspan(size)));
    size += bytes;
    if (size > options_.body_bytes_max) throw_too_large();
    if (bytes == 0) {
      body.resize(size);
      co_return body;
    }
  }
}

void HttpExchange::throw_too_large() const {
  throw HttpError(
      413, "the body may have at most " + std::to_string(options_.body_bytes_max) + " bytes");
}

}  // namespace coracle::net
