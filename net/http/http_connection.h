// Answers the requests that arrive on one stream, one after the other.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include <coracle/net/core/held_bytes.h>
#include <coracle/net/http/deflate.h>
#include <coracle/net/http/http_reader.h>
#include <coracle/net/http/http_routes.h>
#include <coracle/net/http_request.h>
#include <coracle/net/http_server.h>
#include <coracle/net/stream.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/task_group.h>
#include <coracle/runtime/time.h>

namespace coracle::net {

class HttpConnection {
 public:
  HttpConnection(HttpServer& server, Stream stream, Event& stopping);

  // See HttpServer::serve().
  [[nodiscard]] Task<> run();

  [[nodiscard]] const std::string& peer_name() const { return stream_.peer_name(); }
  [[nodiscard]] const Stream& stream() const { return stream_; }

  // For HttpRequest:
  [[nodiscard]] Task<std::size_t> read_body(std::span<std::byte> into);
  [[nodiscard]] Task<std::string> read_whole_body();
  [[nodiscard]] Event& leave_stopping_to_handler() {
    handler_sees_stop_ = true;
    return stopping_;
  }

  // For HttpResponseStream: sends the next part, and before the first one the head.
  [[nodiscard]] Task<> write_part(HttpResponse& head, std::string_view part);
  [[nodiscard]] Task<> write_file(HttpResponse& head, File& file, std::uint64_t offset,
                                  std::uint64_t bytes);
  [[nodiscard]] Task<> write_event(HttpResponse& head, std::string_view event);
  [[nodiscard]] Task<> upgrade(HttpResponse& head, WebSocketHandler handler,
                               WebSocketOptions options);
  [[nodiscard]] bool has_begun_response() const { return progress_ != Sending::nothing; }

 private:
  class SlowReader;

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

  // What follows the current response. It can only get worse.
  enum class Next : std::uint8_t {
    request,  // the next one
    close,
    drop,   // close, but first read what the client still sends
    gone,   // nothing: the client does not read, or the connection broke
    reset,  // the client must notice that its response is incomplete
  };
  void expect(Next next) { next_ = std::max(next_, next); }

  [[nodiscard]] Task<> answer_requests();
  [[nodiscard]] Task<bool> read_head();
  [[nodiscard]] Task<> refuse(int status, std::string_view reason);
  void begin_request();
  [[nodiscard]] Task<> answer();
  [[nodiscard]] Task<bool> passes_filters(HttpResponse& refusal);
  [[nodiscard]] HttpResponse describe_missing_page(const std::string& allowed) const;
  [[nodiscard]] HttpResponse describe_failure(std::string_view why);
  [[nodiscard]] HttpResponse respond_to(const std::exception& thrown);
  void report_failure(std::string_view why);
  void report_unanswered();
  void show_to_hooks(HttpResponse& response);
  void count_or_refuse(HttpResponse& response);

  // http_connection_end.cc:
  [[nodiscard]] Task<> watch_server();
  [[nodiscard]] Task<> watch_client();
  [[nodiscard]] Task<bool> may_still_read(std::uint64_t quiet_looks);
  [[nodiscard]] bool may_end_anywhere() const;
  [[nodiscard]] Task<> close();
  [[nodiscard]] Task<> drop_rest();

  // http_connection_upgrade.cc:
  [[nodiscard]] std::unique_ptr<WebSocketCore> switch_protocols(HttpResponse& head,
                                                                const WebSocketOptions& options);

  // http_connection_sending.cc:
  [[nodiscard]] Task<> send(HttpResponse& response);
  void append_head(const HttpResponse& response, std::optional<std::uint64_t> length);
  [[nodiscard]] Task<> write(std::string_view text);
  void begin_stream(HttpResponse& head);
  void append_part(std::string_view part);
  void append_connection(int status);
  [[noreturn]] void fail_writing(const SlowReader& reader);
  [[nodiscard]] Task<> finish_stream();
  [[nodiscard]] Task<> deliver_rest();
  [[nodiscard]] Task<> send_comments();
  [[nodiscard]] std::string_view comment() const;

  [[nodiscard]] Task<> receive_body();
  void count_arrival(std::size_t bytes, TimePoint waited_since);
  [[noreturn]] void throw_too_large() const;

  HttpServer& server_;
  const HttpServerOptions& options_;
  Stream stream_;
  Event& stopping_;
  Event client_finished_;  // sending; it may have left
  TaskGroup* group_ = nullptr;
  HeldBytes::Share held_;
  std::size_t guessed_bytes_ = 0;  // of `held_`, for the response that is being made
  HttpReader reader_;

  HttpHead head_;  // of the current request
  HttpRequest request_;
  bool must_continue_ = false;  // the client waits for `100 Continue`
  Duration patience_{};         // how long to wait for the next bytes of the body

  Sending progress_ = Sending::nothing;
  std::optional<std::uint64_t> left_;  // of the length that the handler has promised
  std::unique_ptr<Deflater> deflater_;
  WebSocketCore* websocket_ = nullptr;
  bool offers_upgrade_ = false;
  std::string out_;
  std::size_t sent_ahead_ = 0;  // bytes of the next status line
  std::uint64_t writes_ = 0;
  bool is_writing_ = false;
  bool is_event_stream_ = false;
  bool sends_comments_ = false;
  bool handler_sees_stop_ = false;

  Step step_ = Step::reads_head;
  Next next_ = Next::request;
};

}  // namespace coracle::net
