// The way of a request through routes, middleware and limits, in any version of HTTP. A derived
// class reads and writes its bytes.
#pragma once

#include <algorithm>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include <coracle/net/core/held_bytes.h>
#include <coracle/net/http/http_reader.h>
#include <coracle/net/http_server.h>
#include <coracle/net/http_wire/deflate.h>
#include <coracle/runtime/task_group.h>

namespace coracle::net {

class HttpExchange {
 public:
  [[nodiscard]] static HttpExchange& of(const HttpRequest& request) { return request.exchange_; }
  [[nodiscard]] static const HttpServerOptions& options_of(const HttpServer& server) {
    return server.options_;
  }

  // Counts and logs a request that cannot be understood. `status`: 0 if it gets no response.
  static void report_malformed(HttpServer& server, const std::string& peer, int status,
                               std::string_view reason);

  [[nodiscard]] const std::string& peer_name() const { return stream_.peer_name(); }
  [[nodiscard]] const Stream& stream() const { return stream_; }

  // Returns    the route as it was registered, `GET /hello/{name}`, also for a HEAD that it
  // answers;
  //            empty if there is none.
  [[nodiscard]] std::string_view registered_route() const { return registered_route_; }

  // Returns    whether its route is a method of a GrpcServer.
  [[nodiscard]] bool has_grpc_route() const { return has_grpc_route_; }

  // For HttpRequest:
  [[nodiscard]] virtual std::string_view version() const = 0;
  [[nodiscard]] virtual Task<std::size_t> read_body(std::span<std::byte> into) = 0;
  [[nodiscard]] Task<std::string> read_whole_body();
  // Whether somebody has asked for a body that is not known to be empty.
  void note_read_of_body() { is_body_taken_ = head_.content_length != 0; }
  [[nodiscard]] bool is_body_taken() const { return is_body_taken_; }
  [[nodiscard]] virtual HttpHeaders request_trailers() const = 0;
  [[nodiscard]] Event& leave_stopping_to_handler() {
    handler_sees_stop_ = true;
    return stopping_;
  }

  // For HttpResponseStream: sends the next part, and before the first one the head.
  [[nodiscard]] Task<> write_part(HttpResponse& head, std::string_view part);
  [[nodiscard]] Task<> write_file(HttpResponse& head, File& file, std::uint64_t offset,
                                  std::uint64_t bytes);
  [[nodiscard]] Task<> write_event(HttpResponse& head, std::string fields, std::string_view data);
  // The same for whole events that are encoded already.
  [[nodiscard]] Task<> write_events(HttpResponseStream& response, std::string_view text);
  [[nodiscard]] virtual Task<> upgrade(HttpResponse& head, WebSocketHandler handler,
                                       WebSocketOptions options);
  [[nodiscard]] HttpHeaderList& response_trailers() { return trailers_; }
  [[nodiscard]] bool has_begun_response() const { return progress_ != Sending::nothing; }

  // For gRPC, whose status comes last. The first returns what on_exception() or an HttpError says.
  [[nodiscard]] std::optional<HttpResponse> response_for(const std::exception& thrown);
  void begin_response(HttpResponseStream& response) { begin_stream(response.head_, 0); }
  void log_failure(std::string_view why);
  void count_as_failed() { has_failed_ = true; }

  [[nodiscard]] HeldShares& memory() { return memory_; }
  [[nodiscard]] Task<> reserve_response(std::size_t bytes);
  // Counts the response until it is sent, in place of what was counted or reserved for it before.
  //   Returns    false if it must be dropped.
  [[nodiscard]] bool count_response(std::size_t bytes);
  void set_room_of_response(HeldBytes::Part room) { response_room_ = std::move(room); }
  [[nodiscard]] HeldBytes::Part take_room_of_response() { return std::move(response_room_); }
  [[nodiscard]] HeldBytes::Part use_reserved_room(std::size_t bytes) {
    return held_detail::use_up(response_room_, memory_.sending, bytes);
  }
  [[nodiscard]] HttpResponse describe_dropped_response() const;

  // See HttpServerOptions::lasting_connections_max. The second throws HttpError(503) if not.
  [[nodiscard]] bool may_last() { return server_.passing_.empty() || server_.lets_last(stream_); }
  void demand_lasting();
  // Its response gets a Retry-After.
  [[noreturn]] void throw_overloaded(std::string why);

  // For a filter: the credentials of this request are valid until then. Its handler is canceled if
  // it still has an event stream, a WebSocket, a gRPC stream, or any response of unknown length.
  void expire_at(TimePoint time) { expiry_ = time; }
  // For gRPC, where the length of a response does not tell that.
  void set_streams(bool streams) { streams_ = streams; }
  [[nodiscard]] bool is_known_to_stream() const { return streams_.value_or(false); }
  [[nodiscard]] bool has_expired() const { return has_expired_; }
  static constexpr const char* kExpired = "the token has expired";

 protected:
  //   Borrows    everything for its lifetime.
  HttpExchange(HttpServer& server, Stream& stream, Event& stopping);
  ~HttpExchange() = default;

  // No piece of a response is longer.
  static constexpr std::size_t kPartBytes = std::size_t{32} << 10;
  // The slowest client that may send or read a body: 1,000 bytes per second.
  static constexpr Duration kTimePerByte = std::chrono::milliseconds(1);

  // What has been sent of the current response.
  enum class Sending : std::uint8_t {
    nothing,
    chunks,       // a head and chunks
    sized,        // a head with a Content-Length, and `left_` bytes less than that
    until_close,  // to a client of HTTP/1.0, which does not know chunks
    head_only,    // the answer to HEAD
    upgraded,     // 101, and the frames of a WebSocket
  };

  // What the server is doing.
  enum class Step : std::uint8_t {
    waits_for_request,  // since before the server began to stop
    reads_head,
    answers,  // the handler runs
    finishes,
  };

  // What follows the current response. It can only get worse. In HTTP/2, only the last two mean
  // something, and only for its stream.
  enum class Next : std::uint8_t {
    request,  // the next one
    close,
    drop,   // close, but first read what the client still sends
    gone,   // nothing: the client does not read, or the connection broke
    reset,  // the client must notice that its response is incomplete
  };
  void expect(Next next) { next_ = std::max(next_, next); }

  // Answer the request in `head_`, or one that cannot be understood.
  //   Require    a `group_` whose cancellation ends them.
  [[nodiscard]] Task<> answer();
  [[nodiscard]] Task<> refuse(int status, std::string_view reason, HttpHeaders known = {});
  [[nodiscard]] Task<> finish_stream();

  void release_memory();
  void report_failure(std::string_view why);
  void count_arrival(std::size_t bytes, TimePoint waited_since);
  // A browser connects again, and goes on. But nobody repeats a POST for the rest of its events.
  [[nodiscard]] bool may_end_anywhere() const { return is_event_stream_ && head_.method == "GET"; }
  [[nodiscard]] static bool has_no_body(int status) {
    return status == 101 || status == 204 || status == 304;
  }
  [[nodiscard]] std::string_view date() { return server_.date(); }

  // What a version does. `length`: of the body, if it is known.
  [[nodiscard]] virtual Task<> send_whole(HttpResponse& response,
                                          std::optional<std::uint64_t> length) = 0;
  virtual void begin_body(const HttpResponse& head, std::optional<std::uint64_t> length) = 0;
  // `rest`: how many more bytes of the same part follow.
  [[nodiscard]] virtual Task<> write_piece(std::string_view piece, std::size_t rest) = 0;
  // The rest of the part will not come.
  virtual void abandon_part() = 0;
  [[nodiscard]] virtual Task<std::size_t> write_piece_of(HttpResponse& head, File& file,
                                                         std::uint64_t offset, std::uint64_t bytes);
  [[nodiscard]] virtual Task<> write_comment() = 0;
  [[nodiscard]] virtual Task<> end_body(std::string_view rest) = 0;
  virtual void free_buffer() {}
  virtual void announce_expiry() {}
  [[nodiscard]] virtual bool has_client_finished() const { return false; }

  HttpServer& server_;
  const HttpServerOptions& options_;
  Stream& stream_;
  Event& stopping_;
  TaskGroup* group_ = nullptr;
  HeldShares memory_;
  HeldBytes::Part response_room_;

  HttpHead head_;
  HttpRequest request_;
  bool is_body_taken_ = false;
  Duration patience_{};         // how long to wait for the next bytes of the body
  bool must_continue_ = false;  // the client waits for `100 Continue`

  Sending progress_ = Sending::nothing;
  Step step_ = Step::reads_head;
  Next next_ = Next::request;
  bool is_writing_ = false;
  bool may_compress_ = options_.compresses;
  bool has_failed_ = false;
  bool is_event_stream_ = false;
  bool sends_comments_ = false;
  bool is_inside_event_ = false;
  bool is_overloaded_ = false;  // a limit has refused this request
  bool handler_sees_stop_ = false;
  std::optional<std::uint64_t> left_;  // of the length that the handler has promised
  HttpHeaderList trailers_;

 private:
  void begin_request();
  [[nodiscard]] Task<bool> passes_filters(HttpResponse& refusal);
  [[nodiscard]] Task<> handle(const HttpServer::Action& action, HttpResponseStream& stream);
  [[nodiscard]] HttpResponse describe_missing_page(const std::string& allowed) const;
  [[nodiscard]] HttpResponse describe_failure(std::string_view why);
  [[nodiscard]] HttpResponse respond_to(const std::exception& thrown);
  void report_unanswered();
  [[noreturn]] void throw_too_large() const;
  void give_up();

  // http_exchange_sending.cc:
  void show_to_hooks(HttpResponse& response);
  void count_or_refuse(HttpResponse& response);
  [[nodiscard]] Task<> send(HttpResponse& response);
  [[nodiscard]] Task<> send_compressed(HttpResponse& response);
  void begin_stream(HttpResponse& head, std::size_t first_bytes);
  void check_fits(std::size_t bytes) const;
  void begin_events(HttpResponse& head);
  [[nodiscard]] Task<> send_comments();

  // http_expiry.cc:
  [[nodiscard]] Task<> stream_until_expiry(const HttpServer::Action& action,
                                           HttpResponseStream& stream);
  [[nodiscard]] Task<> cancel_at_expiry(TaskGroup& handling, Event& handler_ended);

  std::string_view registered_route_;
  std::unique_ptr<Deflater> deflater_;
  TimePoint expiry_ = kNever;
  std::optional<bool> streams_;
  bool has_expired_ = false;
  bool has_grpc_route_ = false;
};

}  // namespace coracle::net
