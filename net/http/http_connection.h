// Answers the requests of HTTP/1.1 that arrive on one stream, one after the other.
#pragma once

#include <coracle/net/http/http_exchange.h>
#include <coracle/net/http/http_routes.h>

namespace coracle::net {

class HttpConnection final : public HttpExchange {
 public:
  // See HttpServer::serve().
  [[nodiscard]] static Task<> serve(HttpServer& server, Stream stream, Event& stopping);

  [[nodiscard]] std::string_view version() const override {
    return head_.is_http_1_0 ? "1.0" : "1.1";
  }
  Task<std::size_t> read_body(std::span<std::byte> into) override;
  [[nodiscard]] HttpHeaders request_trailers() const override { return reader_.trailers(); }
  Task<> upgrade(HttpResponse& head, WebSocketHandler handler, WebSocketOptions options) override;

 private:
  class SlowReader;

  HttpConnection(HttpServer& server, Stream& stream, Event& stopping);
  ~HttpConnection();

  // Returns    whether the connection is one for HTTP/2 to answer.
  [[nodiscard]] bool is_http2() const { return may_be_http2_ && reader_.is_other_protocol(); }
  [[nodiscard]] Task<> serve_http2();
  [[nodiscard]] Task<bool> read_head();
  [[nodiscard]] Task<> receive_body();
  [[nodiscard]] bool has_client_finished() const override { return client_finished_.is_set(); }

  // http_connection_end.cc:
  [[nodiscard]] Task<> close();
  [[nodiscard]] Task<> watch_server();  // once it is stopping
  [[nodiscard]] Task<> watch_client();  // once it has finished
  [[nodiscard]] Task<bool> may_still_read(std::uint64_t quiet_looks);
  [[nodiscard]] Task<> drop_rest();

  // http_connection_upgrade.cc:
  void announce_expiry() override;
  [[nodiscard]] std::unique_ptr<WebSocketCore> switch_protocols(HttpResponse& head,
                                                                const WebSocketOptions& options);

  // http_connection_sending.cc:
  Task<> send_whole(HttpResponse& response, std::optional<std::uint64_t> length) override;
  void begin_body(const HttpResponse& head, std::optional<std::uint64_t> length) override;
  Task<> write_piece(std::string_view piece, std::size_t rest) override;
  void abandon_part() override;
  Task<std::size_t> write_piece_of(HttpResponse& head, File& file, std::uint64_t offset,
                                   std::uint64_t bytes) override;
  Task<> write_comment() override;
  void free_buffer() override;
  Task<> end_body(std::string_view rest) override;
  void append_head(const HttpResponse& response, std::optional<std::uint64_t> length);
  void append_connection(int status);
  void append_piece(std::string_view piece, std::size_t rest);
  [[nodiscard]] Task<> write(std::string_view text);
  [[noreturn]] void fail_writing(const SlowReader& reader);
  [[nodiscard]] Task<> deliver_rest();
  [[nodiscard]] std::string_view comment() const;

  Event client_finished_;  // sending; it may have left
  HttpReader reader_;
  WebSocketCore* websocket_ = nullptr;
  std::string out_;
  std::size_t sent_ahead_ = 0;  // bytes of the next status line
  std::uint64_t writes_ = 0;
  bool has_unsent_head_ = false;
  bool is_inside_chunk_ = false;
  bool offers_upgrade_ = false;
  bool may_be_http2_ = options_.http2 != nullptr && !stream_.protocol().starts_with("http/1");
  const bool must_be_http2_ = may_be_http2_ && stream_.protocol() == "h2";  // RFC 9113, section 3.4
};

}  // namespace coracle::net
