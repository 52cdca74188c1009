#include <coracle/net/http2/server_session.h>

#include <cerrno>

#include <coracle/net/core/connector.h>
#include <coracle/runtime/run/limit_reports.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/timeout.h>

namespace coracle::net {
namespace {

// A client that sends more resets, pings, settings and the like is read more slowly.
constexpr Duration kTimePerOverhead = std::chrono::microseconds(100);
constexpr Duration kOverheadBurst = std::chrono::milliseconds(100);

}  // namespace

Http2ServerSession::Http2ServerSession(HttpServer& server, Stream& stream, Event& stopping,
                                       const Http2Options& options)
    : Http2Session(HttpSide::server, options, HttpExchange::options_of(server).head_bytes_max),
      server_(server),
      limits_(HttpExchange::options_of(server)),
      stream_(stream),
      stopping_(stopping) {}

Task<> Http2ServerSession::run(std::string early) {
  co_await task_group([&](TaskGroup& group) -> Task<> {
    group_ = &group;
    too_old_.set(end_of_age(options_.age_max));
    group.spawn("read frames", &Http2ServerSession::read_all, this, std::move(early));
    group.spawn("write frames", &Http2ServerSession::write_all, this);
    group.spawn("watch the server", &Http2ServerSession::await_stop, this);
    co_await await_end();
    while (running_ > 0 && Duration(limits_.after_leaving_max) == Duration::max())
      co_await changed_.wait();
    group.cancel();
  });
  // A slow client still reads, and its window updates must not cause a reset.
  stream_.set_linger(limits_.idle_max);
  if (has_given_up()) co_return;
  // If the socket were just closed, unread frames would make the kernel send a reset and no FIN.
  try {
    static_cast<void>(co_await try_for(Duration::zero(), stream_.finish()));
  } catch (const Error&) {  // NOLINT(bugprone-empty-catch): the client is gone
  }
}

void Http2ServerSession::on_request(std::int32_t id) {
  group_->spawn("stream", &Http2ServerSession::answer, this,
                std::make_unique<Http2Exchange>(*this, id, server_, stream_, stopping_));
}

Task<> Http2ServerSession::answer(std::unique_ptr<Http2Exchange> exchange) {
  // No other frame may come before the rest of these headers.
  while (!exchange->received().has_head && !exchange->is_closed()) {
    const bool in_time =
        co_await exchange->changed.wait_until(deadline_after(now(), limits_.head_time_max));
    if (!in_time) end(ETIMEDOUT);
  }
  // A request that was reset counts until its handler has ended.
  if (running_ / 2 >= options_.streams_max) {
    report_refusal("streams_max", peer_name());
    exchange->reset(Http2Code::refused_stream);
    flush();
  }
  if (!exchange->may_last()) take_no_more();
  ++running_;
  note_fullness();
  if (!exchange->is_closed()) co_await exchange->run();
  --running_;
  if (has_ended()) changed_.notify_all();
  exchange.reset();
  note_fullness();
  if (streams().empty()) idle_since_ = now();
}

void Http2ServerSession::retire() {
  announce_end();
  flush();
}

// A client holds back further requests, so the server never sees them wait.
void Http2ServerSession::note_fullness() {
  full_.reset();
  if (open_streams() >= options_.streams_max) full_.emplace("streams_max", peer_name());
  still_full_.set(full_ ? now() + std::chrono::seconds(1) : kNever);
}

// Subscriptions never end, and a channel of gRPC opens another connection only after a GOAWAY.
void Http2ServerSession::retire_if_blocked() {
  const auto may_last = [](const Http2Stream* each) {
    return static_cast<const Http2Exchange*>(each)->is_known_to_stream();
  };
  if (2 * std::ranges::count_if(streams(), may_last) > std::ssize(streams())) retire();
}

Task<> Http2ServerSession::read_all(std::string buffer) {
  constexpr std::size_t kSmallestBuffer = std::size_t{4} << 10;
  constexpr std::size_t kLargestBuffer = std::size_t{32} << 10;
  TimePoint paid_until{};
  try {
    for (std::size_t bytes = buffer.size(); bytes > 0 && !has_ended();) {
      receive(std::string_view(buffer).substr(0, bytes));
      flush();
      if (const std::int64_t frames = take_overhead()) {
        paid_until = std::max(paid_until, now()) + frames * kTimePerOverhead;
        if (paid_until - now() > kOverheadBurst) co_await sleep_until(paid_until - kOverheadBurst);
      }
      if (streams().size() > running_ + options_.streams_max) co_await yield();
      while (queued_frames() / 8 > options_.streams_max + 100) co_await has_written_.wait();
      if (bytes == buffer.size())
        buffer.resize(std::clamp(2 * bytes, kSmallestBuffer, kLargestBuffer));
      bytes = co_await stream_.read(std::as_writable_bytes(std::span(buffer)));
    }
  } catch (const Error&) {  // NOLINT(bugprone-empty-catch): that is how many clients leave
  }
  end(ECONNRESET);
}

Task<> Http2ServerSession::write_all() {
  try {
    for (std::string out; !has_ended();) {
      produce(out);
      has_written_.notify_all();
      if (out.empty()) {
        co_await has_output_.wait();
      } else {
        co_await stream_.write(out);
      }
    }
  } catch (const Error&) {
    end(EPIPE);
  }
}

// Requests that are on their way are still taken, until the client has seen the announcement.
Task<> Http2ServerSession::await_stop() {
  const Duration moment =
      std::max<Duration>(limits_.after_stopping_max, std::chrono::milliseconds(10));
  co_await stopping_.wait();
  retire();
  co_await sleep_for(moment);
  take_no_more();
  flush();
  for (;;) {
    for (Http2Stream* stream : streams()) static_cast<Http2Exchange*>(stream)->end_events();
    co_await sleep_for(moment);
  }
}

// Pings do not keep a connection that has no requests.
Task<> Http2ServerSession::await_end() {
  const auto deadline = [this] {
    return deadline_after(
        streams().empty() ? idle_since_ : now(),
        std::max<Duration>(has_settings() ? limits_.idle_max : limits_.head_time_max,
                           std::chrono::milliseconds(10)));
  };
  for (bool has_said_so = false; !has_ended();) {
    co_await changed_.wait_until(deadline());
    if (has_ended() || !streams().empty() || now() < deadline()) continue;
    if (std::exchange(has_said_so, true)) co_return end(ETIMEDOUT);
    idle_since_ = now();
    take_no_more();
    flush();
  }
}

}  // namespace coracle::net
