// How a connection of an HttpServer ends: the client leaves, the server stops, or a request is the
// last one.
#include <algorithm>
#include <bit>
#include <chrono>
#include <utility>
#include <vector>

#include <coracle/net/http/http_connection.h>
#include <coracle/net/websocket/websocket_core.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/timeout.h>

namespace coracle::net {
namespace {

constexpr Duration kShortestLook = std::chrono::milliseconds(10);
// How long the rest of a refused request may take, if it keeps coming.
constexpr Duration kDropTimeMax = std::chrono::minutes(10);

}  // namespace

HttpConnection::~HttpConnection() {
  stream_.report_end_to(nullptr);
  release_memory();
  const bool would_look_whole =
      step_ == Step::answers && progress_ == Sending::until_close && !may_end_anywhere();
  if (next_ == Next::reset || would_look_whole) stream_.reset();
  if (server_.passing_.erase(&stream_) == 0) --server_.lasting_;
}

Task<> HttpConnection::close() {
  if (next_ >= Next::gone) co_return;
  if (step_ == Step::answers) {  // watch_server() has ended an event stream
    const bool is_sent = co_await try_for(options_.after_stopping_max, [this]() -> Task<> {
      co_await finish_stream();
      co_await deliver_rest();
    });
    if (!is_sent) expect(Next::reset);
    co_return;
  }
  if (next_ == Next::drop) static_cast<void>(co_await try_for(kDropTimeMax, drop_rest()));
  co_await deliver_rest();
}

// An idle client may have sent its next request just now, and would not know whether it was carried
// out. So it gets a moment, and then a response that says `Connection: close`.
Task<> HttpConnection::watch_server() {
  if (websocket_ != nullptr && !handler_sees_stop_)
    websocket_->close(kGoingAway, "the server is stopping");
  for (;;) {
    co_await sleep_for(std::max<Duration>(options_.after_stopping_max, kShortestLook));
    if (step_ == Step::waits_for_request) stream_.stop_receiving();
    if (step_ == Step::answers && may_end_anywhere() && !handler_sees_stop_) group_->cancel();
  }
}

// Looks twice within `after_leaving_max`: once to ask whether the client is there, and once for the
// answer.
Task<> HttpConnection::watch_client() {
  if (progress_ == Sending::upgraded) co_return;  // a WebSocket watches by itself
  if (group_->canceled() || Duration(options_.after_leaving_max) == Duration::max()) co_return;
  bool is_there = true;
  for (std::uint64_t looks = 0, quiet = 0; is_there || looks < 2; ++looks) {
    const std::uint64_t writes = writes_;
    co_await sleep_for(std::max(Duration(options_.after_leaving_max) / 2, kShortestLook));
    if (progress_ == Sending::upgraded) co_return;
    const bool is_quiet = step_ == Step::answers && !is_writing_ && writes == writes_;
    quiet = is_quiet ? quiet + 1 : 0;
    if (is_quiet) is_there = co_await may_still_read(quiet);
  }
  expect(Next::reset);
  group_->cancel();
}

// TCP does not say whether a client has left, or has only finished sending, as `nc -N` does. But
// the machine of one that has left answers the next byte with a reset, and all responses begin with
// the same bytes, as all chunks may with zeros. A proxy passes the reset on only after some more of
// them.
Task<bool> HttpConnection::may_still_read(std::uint64_t quiet_looks) {
  constexpr std::string_view kBeginning = "HTTP/1.1 ";
  constexpr std::uint64_t kLooksWithoutProbe = 6;
  std::string_view probe;
  if (sends_comments_ && !comment().empty()) {
    probe = comment();
  } else if (progress_ != Sending::nothing && progress_ != Sending::chunks) {
    if (quiet_looks >= kLooksWithoutProbe) co_return false;
  } else if (std::has_single_bit(quiet_looks)) {
    if (quiet_looks >> kBeginning.size() > 0) co_return false;
    probe = progress_ == Sending::chunks ? "0" : kBeginning.substr(sent_ahead_++, 1);
  }
  try {
    static_cast<void>(stream_.unacknowledged_bytes());  // notices a reset
    co_await stream_.write(probe);
  } catch (const Error&) {
    co_return false;
  }
  co_return true;
}

// The client may still be sending, for example a body that is too long, and many read nothing
// before they are done. Closing the connection now would cause a reset instead of the response.
Task<> HttpConnection::drop_rest() {
  static_cast<void>(co_await try_for(Duration::zero(), stream_.finish()));
  const bool has_body = !head_.method.empty() && !must_continue_;
  patience_ = has_body ? std::max(patience_, kLinger) : kLinger;
  std::vector<std::byte> dropped(std::size_t{16} << 10);
  for (;;) {
    const TimePoint begin = now();
    const Duration look = std::max<Duration>(options_.after_stopping_max, kShortestLook);
    const std::optional<std::size_t> bytes =
        co_await try_for(std::min(patience_, look), stream_.read(dropped));
    if (bytes == 0 || (!bytes && (patience_ <= look || stopping_.is_set()))) co_return;
    count_arrival(bytes.value_or(0), begin);
  }
}

}  // namespace coracle::net
