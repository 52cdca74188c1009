// One connection of HTTP/2, and its streams, on either side. A derived class moves the bytes. Only
// session.cc and stream.cc know nghttp2, whose callbacks change state and wake tasks, but never run
// one.
#pragma once

#include <cstdint>
#include <list>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <coracle/net/http/http_parser.h>
#include <coracle/net/http2.h>
#include <coracle/runtime/condition.h>
#include <coracle/runtime/mutex.h>

struct nghttp2_session;  // NOLINT(readability-identifier-naming): nghttp2's

namespace coracle::net {

class Http2Session;

// RFC 9113, section 7
enum class Http2Code : std::uint8_t {
  no_error = 0,
  internal_error = 2,
  refused_stream = 7,
  cancel = 8,
  enhance_your_calm = 11,
  inadequate_security = 12
};

class Http2Stream {
 public:
  // Writers wait beyond this.
  static constexpr std::size_t kUnsentBytesMax = std::size_t{32} << 10;

  // The peer's headers. Lines are as HttpHeaders reads them.
  struct Received {
    std::string method{};
    std::string path{};
    std::string authority{};
    int status = 0;
    std::string lines{};
    std::string cookies{};
    std::string trailers{};
    std::size_t bytes = 0;         // of the latest block
    std::uint32_t body_bytes = 0;  // wraps around
    bool is_too_long = false;
    bool has_head = false;
    bool has_ended = false;
  };

  //   Borrows    `session` for its lifetime. A client's stream has no id before its head is sent.
  explicit Http2Stream(Http2Session& session, std::int32_t id = 0);
  Http2Stream(const Http2Stream&) = delete;
  Http2Stream& operator=(const Http2Stream&) = delete;
  // Cancels it, unless it is closed.
  virtual ~Http2Stream();

  [[nodiscard]] const Received& received() const { return received_; }
  // What has arrived of the body. Consuming it lets the peer send more.
  [[nodiscard]] std::string_view input() const {
    return std::string_view(input_).substr(consumed_);
  }
  void consume(std::size_t bytes);
  std::size_t take(std::span<std::byte> into);

  // These only queue something: see Http2Session::flush(). `own` headers come first; of the
  // `others`, those that belong to HTTP/1.1 are left out.
  void send_head(std::span<const HttpHeader> own, HttpHeaders others, bool has_body);
  void send_continue();
  void send_data(std::string bytes);
  //   Borrows    `trailers` until they are sent.
  void send_end(HttpHeaders trailers = {});
  void reset(Http2Code code);

  [[nodiscard]] std::size_t unsent_bytes() const { return unsent_; }
  [[nodiscard]] std::uint64_t sent_ever() const { return sent_ever_; }
  [[nodiscard]] bool has_sent_end() const { return has_sent_end_; }
  [[nodiscard]] bool has_window() const;
  [[nodiscard]] bool is_closed() const { return is_closed_; }
  // Returns    the code with which either side has reset it; nothing if the connection has ended.
  [[nodiscard]] std::optional<Http2Code> reset_code() const { return reset_code_; }
  // Returns    why it is closed: ECONNREFUSED if the peer has not processed it.
  [[nodiscard]] Error failure() const;

  // Is notified when any of the above changes.
  Condition changed;
  Http2Session& session;

 private:
  friend class Http2Session;

  virtual void on_head() {}
  virtual void on_close() {}
  virtual void on_sent() {}  // all but less than kUnsentBytesMax
  void close(std::optional<Http2Code> code);
  void add_header(std::string_view name, std::string_view value);
  void end_headers();
  std::ptrdiff_t provide(std::span<char> into, std::uint32_t& flags);
  void resume();
  void widen_if_fast();
  void report_progress();

  std::int32_t id_;
  std::size_t place_;  // among the streams of its session
  Received received_;
  std::string input_;
  std::size_t consumed_ = 0;
  std::size_t consumed_since_bulk_ = 0;
  std::string output_;
  std::size_t sent_ = 0;
  std::list<std::string> later_;  // to join large messages would block the loop
  std::size_t unsent_ = 0;        // of both
  std::uint64_t sent_ever_ = 0;
  std::optional<HttpHeaders> end_;
  std::optional<Http2Code> reset_code_;
  TimePoint bulk_at_ = Loop::current().work_began();  // when another 32 KiB were consumed
  TimePoint reported_at_ = bulk_at_;
  bool has_wide_window_ = false;
  bool is_deferred_ = false;
  bool has_sent_end_ = false;
  bool is_closed_ = false;
};

class Http2Session : private runtime_detail::TimerNode {
 public:
  // Sends what is queued, now or soon.
  virtual void flush() = 0;
  [[nodiscard]] virtual const std::string& peer_name() const = 0;
  // Return     how many bytes of bodies have been sent, and received.
  [[nodiscard]] std::uint64_t sent_bytes() const { return sent_bytes_; }
  [[nodiscard]] std::uint64_t received_bytes() const { return received_bytes_; }

  // Returns    the `ping_after` that the peer has complained about; 0 if it has not.
  [[nodiscard]] Duration refused_ping_after() const {
    return pings_too_often_ ? Duration(options_.ping_after) : Duration();
  }

  // For work that costs far more than its bytes, so that other connections get their turn.
  Mutex heavy_work;

 protected:
  Http2Session(HttpSide side, const Http2Options& options, std::size_t head_bytes_max);
  //   Requires   that its streams are gone.
  ~Http2Session();

  // Take bytes from the peer, and put the next ones for it into `out`: some 64 KiB at most.
  void receive(std::string_view bytes);
  void produce(std::string& out);
  // The connection is over: closes all streams.
  void end(int error, std::string_view why = {});
  // The two GOAWAY frames of a graceful end. (RFC 9113, section 6.8)
  void announce_end();
  void take_no_more();

  [[nodiscard]] const std::vector<Http2Stream*>& streams() const { return streams_; }
  [[nodiscard]] std::size_t open_streams() const { return open_streams_; }
  [[nodiscard]] bool has_ended() const { return error_ != 0; }
  // Returns    whether it has ended without a GOAWAY, because of input such as a flood.
  [[nodiscard]] bool has_given_up() const { return has_given_up_; }
  [[nodiscard]] Error failure() const;
  [[nodiscard]] bool has_settings() const { return has_settings_; }
  [[nodiscard]] bool takes_requests() const;
  // Returns    whether the server has said with GOAWAY that it takes some requests, and has refused
  // only those after them.
  [[nodiscard]] bool has_had_its_share() const { return has_taken_some_ && !has_refused_; }
  [[nodiscard]] std::size_t peer_streams_max() const;
  [[nodiscard]] std::size_t queued_frames() const;
  // Returns    how many frames have arrived since the last call that were not part of a message.
  // One is free for each piece of a body that was sent: gRPC's clients ping to measure the link.
  [[nodiscard]] std::int64_t take_overhead() {
    return overhead_ > 0 ? std::exchange(overhead_, 0) : 0;
  }

  const Http2Options options_;
  runtime_detail::TimerHeap& timers_ = Loop::current().timers();
  // Is notified when the peer's settings arrive, and at the end.
  Condition changed_;

 private:
  friend class Http2Stream;
  struct Callbacks;

  // As in Stream.
  [[nodiscard]] virtual std::uint32_t traffic() = 0;
  [[nodiscard]] virtual std::size_t unacknowledged_bytes() = 0;
  virtual void on_request(std::int32_t /*id*/) {}
  virtual void on_end() {}
  // nghttp2 has ended a stream or the connection, because the peer has broken a rule of HTTP/2.
  virtual void on_violation(std::string_view /*reason*/) {}
  [[nodiscard]] Http2Stream* find(std::int32_t id);
  void watch();
  void expired() override;

  nghttp2_session* raw_ = nullptr;
  const std::size_t head_bytes_max_;
  std::vector<Http2Stream*> streams_;
  Http2Stream* latest_ = nullptr;  // that was found
  std::size_t open_streams_ = 0;
  std::vector<const Http2Stream*> wide_;
  const HttpSide side_;
  std::uint64_t sent_bytes_ = 0;
  std::uint64_t received_bytes_ = 0;
  std::int64_t overhead_ = 0;
  TimePoint heard_at_ = now();
  std::size_t before_ping_ = 0;  // bytes that were still on their way
  std::uint32_t traffic_ = 0;    // at that time
  bool awaits_pong_ = false;
  bool has_announced_end_ = false;
  bool has_settings_ = false;
  bool has_given_up_ = false;
  bool has_taken_some_ = false;
  bool has_refused_ = false;
  bool pings_too_often_ = false;
  int error_ = 0;
  std::string why_;
  std::string bad_header_;    // its name, until its frame is rejected
  int explained_resets_ = 0;  // that are not sent yet
};

}  // namespace coracle::net
