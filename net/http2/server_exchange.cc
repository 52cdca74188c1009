#include <coracle/net/http2/server_exchange.h>

#include <array>

#include <coracle/net/http_wire/http_grammar.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/run/limit_reports.h>

namespace coracle::net {

using runtime_detail::ScopeGuard;
using runtime_detail::YieldPoint;

Task<> Http2Exchange::run() {
  try {
    const ScopeGuard at_end([this] { group_ = nullptr; });
    co_await task_group([this](TaskGroup& group) -> Task<> {
      group_ = &group;
      co_await check_and_answer();
      if (sends_comments_) group.cancel();
    });
    group_ = nullptr;
    if (step_ == Step::answers && next_ < Next::gone)
      co_await finish_stream();  // after end_events()
  } catch (const Error&) {       // NOLINT(bugprone-empty-catch): it ends only this stream
  }
  release_memory();
  if (is_closed()) co_return;
  if (has_sent_end()) co_await drop_rest();
  if (memory_.receiving.is_broken()) reset(Http2Code::enhance_your_calm);
  reset(has_sent_end() ? Http2Code::no_error : Http2Code::internal_error);
  session.flush();
}

Task<> Http2Exchange::check_and_answer() {
  const Received& got = received();
  head_ = {.method = got.method,
           .target = got.path,
           .headers = HttpHeaders(got.lines),
           .content_length = std::nullopt,
           .keeps_alive = true};
  if (got.is_too_long) return refuse(431, "the headers are too long", head_.headers);
  if (got.method == "CONNECT") return refuse(501, "this is not a proxy");
  // Less strict than for Host: gRPC's clients send lists of addresses.
  if (got.authority.find('@') != std::string::npos)
    return refuse(400, "the authority is malformed");
  if (needs_encoding(got.path))
    return refuse(400, "the path contains a character that must be percent-encoded");
  if (got.has_ended) {
    head_.content_length = input().size();
  } else {
    head_.content_length = parse_decimal(head_.headers.find("content-length").value_or(""));
    head_.expects_continue =
        equals_ignoring_case(head_.headers.find("expect").value_or(""), "100-continue");
  }
  return answer();
}

void Http2Exchange::on_close() {
  if (has_sent_end()) return;
  expect(Next::gone);
  if (group_ != nullptr && Duration(options_.after_leaving_max) != Duration::max())
    group_->cancel();
}

void Http2Exchange::end_events() {
  if (group_ != nullptr && step_ == Step::answers && may_end_anywhere() && !handler_sees_stop_)
    group_->cancel();
}

// Some clients lose a response if a reset follows it at once.
Task<> Http2Exchange::drop_rest() {
  const TimePoint end = deadline_after(now(), kLinger);
  while (!is_closed() && now() < end) {
    consume(input().size());
    co_await changed.wait_until(end);
  }
}

// ---- The request ----

Task<std::size_t> Http2Exchange::read_body(std::span<std::byte> into) {
  co_await YieldPoint();
  if (input().empty() && !received().has_ended) co_await await_input();
  co_return take(into);
}

// Uploads share their connection, so one may wait while others proceed.
Task<> Http2Exchange::await_input() {
  if (std::exchange(must_continue_, false)) {
    send_continue();
    session.flush();
  }
  memory_.receiving.set_receiving(true);
  const ScopeGuard at_end([this] { memory_.receiving.set_receiving(false); });
  while (input().empty() && !received().has_ended) {
    if (is_closed()) throw failure();
    const std::uint64_t by_all = session.received_bytes();
    const bool in_time = co_await changed.wait_until(deadline_after(now(), options_.silence_max));
    if (in_time) continue;
    if (session.received_bytes() - by_all < least_per_period()) {
      report_refusal("silence_max", peer_name());
      throw HttpError(408, "the body of the request did not arrive in time");
    }
  }
}

// ---- The response ----

void Http2Exchange::send_status(const HttpResponse& head, std::optional<std::uint64_t> length,
                                bool has_body) {
  session.flush();
  if (!call_type_.empty()) {
    const std::array<HttpHeader, 2> own{{{":status", "200"}, {"content-type", call_type_}}};
    return send_head(own, head.headers(), has_body);
  }
  const bool is_empty = has_no_body(head.status());
  const std::string status = std::to_string(head.status());
  const std::string size = length && !is_empty ? std::to_string(*length) : "";
  const std::array<HttpHeader, 4> own{
      {{":status", status},
       {"date", date()},
       {"content-length", size},
       {"content-type",
        head.header("Content-Type")
            .value_or(is_empty || length == 0 ? "" : "text/plain; charset=utf-8")}}};
  send_head(own, head.headers(), has_body);
}

Task<> Http2Exchange::send_whole(HttpResponse& response, std::optional<std::uint64_t> length) {
  const bool has_body =
      received().method != "HEAD" && !has_no_body(response.status()) && !response.body().empty();
  send_status(response, length, has_body);
  if (has_body) send_data(std::move(response.body()));
  send_end();
  return await_output(/*until_end=*/true);
}

void Http2Exchange::begin_body(const HttpResponse& head, std::optional<std::uint64_t> length) {
  send_status(head, length, progress_ != Sending::head_only);
}

Task<> Http2Exchange::write_piece(std::string_view piece, std::size_t /*rest*/) {
  if (progress_ == Sending::head_only) co_return;
  is_writing_ = true;
  const ScopeGuard at_end([this] { is_writing_ = false; });
  if (unsent_bytes() >= kUnsentBytesMax || is_closed()) co_await await_output(/*until_end=*/false);
  send_data(std::string(piece));
  session.flush();
  co_await YieldPoint();
}

Task<> Http2Exchange::end_body(std::string_view rest) {
  send_data(std::string(rest));
  send_end(trailers_.view());
  session.flush();
  return await_output(/*until_end=*/true);
}

// A stream whose window is open only waits for the others. A closed one opens only when the client
// has read much of what it has.
Task<> Http2Exchange::await_output(bool until_end) {
  const Duration period = options_.silence_max;
  const std::size_t least = least_per_period();
  for (TimePoint moved_at = now();;) {
    const TimePoint deadline = deadline_after(now(), period);
    const std::size_t unsent = unsent_bytes();
    const std::uint64_t sent_by_all = session.sent_bytes();
    const std::size_t unacknowledged =
        stream_.unsent_bytes() > 0 ? stream_.unacknowledged_bytes() : 0;
    for (bool in_time = true; in_time; in_time = co_await changed.wait_until(deadline)) {
      if (has_sent_end()) co_return;
      if (is_closed()) throw failure();
      if (!until_end && unsent_bytes() < kUnsentBytesMax) co_return;
    }
    const bool is_read =
        session.sent_bytes() - sent_by_all >= least ||
        (stream_.unsent_bytes() > 0 &&
         (unacknowledged == 0 || stream_.unacknowledged_bytes() + least <= unacknowledged));
    if (unsent_bytes() + least <= unsent || (has_window() && is_read)) {
      moved_at = now();
      continue;
    }
    constexpr std::uint64_t kReadAheadBytesMax = 600'000;
    const bool may_pause =
        !call_type_.empty() ||
        std::cmp_less((now() - moved_at) / kTimePerByte, std::min(sent_ever(), kReadAheadBytesMax));
    if (may_pause) continue;
    report_refusal("silence_max", peer_name());
    stop_sending();
  }
}

// What the client reads of other streams counts, too, as long as this one waits only for them: its
// window is open, or the client has not yet got the bytes that have closed it.
std::optional<std::uint32_t> Http2Exchange::bytes_read() {
  if (unsent_bytes() == 0 || is_closed()) return std::nullopt;
  const Look before =
      std::exchange(look_, {.traffic = stream_.traffic(),
                            .sent = static_cast<std::uint32_t>(sent_ever()),
                            .sent_by_all = static_cast<std::uint32_t>(session.sent_bytes())});
  // The traffic may fall a little during a write.
  const std::int32_t moved = std::max(static_cast<std::int32_t>(look_.traffic - before.traffic), 0);
  const std::uint32_t arrived = std::min(static_cast<std::uint32_t>(moved), before.ahead);
  look_.ahead = has_window() || look_.sent != before.sent
                    ? static_cast<std::uint32_t>(stream_.unacknowledged_bytes())
                    : before.ahead - arrived;
  of_others_ += arrived + (has_window() ? look_.sent_by_all - before.sent_by_all : 0);
  return look_.sent + of_others_;
}

void Http2Exchange::abandon_part() {
  reset(Http2Code::internal_error);
  session.flush();
}

void Http2Exchange::stop_sending() {
  reset(Http2Code::enhance_your_calm);
  session.flush();
}

}  // namespace coracle::net
