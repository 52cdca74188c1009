// Ends a response in parts when the credentials of its request expire.
#include <coracle/net/http/http_exchange.h>

namespace coracle::net {

Task<> HttpExchange::stream_until_expiry(const HttpServer::Action& action,
                                         HttpResponseStream& stream) {
  Event handler_ended;
  co_await task_group([&](TaskGroup& handling) -> Task<> {
    handling.spawn("await expiry", &HttpExchange::cancel_at_expiry, this, std::ref(handling),
                   std::ref(handler_ended));
    co_await action.stream(request_, stream);
    handler_ended.set();
  });
  if (handler_ended.is_set()) co_return;
  if (!has_begun_response()) throw HttpError(401, kExpired);
  if (progress_ != Sending::upgraded && !may_end_anywhere()) expect(Next::reset);
}

// A single reply is not cut off, or its client would not learn what became of its command. But the
// handler may still turn out to send a stream.
Task<> HttpExchange::cancel_at_expiry(TaskGroup& handling, Event& handler_ended) {
  constexpr Duration kLookEvery = std::chrono::milliseconds(100);
  for (TimePoint next = expiry_; !has_expired_; next = now() + kLookEvery) {
    const bool has_ended = co_await handler_ended.wait_until(next);
    if (has_ended) co_return;
    has_expired_ = streams_.value_or(has_begun_response() && !left_);
  }
  announce_expiry();
  handling.cancel();
}

}  // namespace coracle::net
