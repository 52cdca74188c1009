// One request to a server, on its stream.
#pragma once

#include <coracle/net/http/http_exchange.h>
#include <coracle/net/http2/session.h>

namespace coracle::net {

class Http2Exchange final : public Http2Stream, public HttpExchange, private held_detail::Output {
 public:
  Http2Exchange(Http2Session& of, std::int32_t id, HttpServer& server, Stream& stream,
                Event& stopping)
      : Http2Stream(of, id), HttpExchange(server, stream, stopping) {
    Output& output = *this;
    memory_.receiving.share_connection(received().body_bytes);
    memory_.sending.share_connection(output);
    memory_.handling.share_connection(output);
  }

  // It is too large for the fast path of malloc.
  static void* operator new(std::size_t bytes) { return frame_detail::FramePool::allocate(bytes); }
  static void operator delete(void* memory) {
    frame_detail::FramePool::release(memory, sizeof(Http2Exchange));
  }

  // Answers it. A reset cancels the handler.
  [[nodiscard]] Task<> run();
  // The server stops.
  void end_events();

  [[nodiscard]] std::string_view version() const override { return "2"; }
  Task<std::size_t> read_body(std::span<std::byte> into) override;
  [[nodiscard]] HttpHeaders request_trailers() const override {
    return received().has_ended ? HttpHeaders(received().trailers) : HttpHeaders();
  }

  // For gRPC, whose clients may read as slowly as they like while memory is plenty:
  void begin_call(std::string_view type) {
    call_type_ = type;
    may_compress_ = false;
  }
  // Data stay if their sender is canceled. Nothing limits their time then, so nobody may wait for
  // them.
  void count_abandoned(std::size_t bytes) {
    unsent_room_ = HeldBytes::Part(memory_.handling, bytes);
  }
  // Wait for input that is due, or its end; and until there is room for output, or its end is sent.
  //   Throw      HttpError(408); Error if the stream is closed, or the client reads too slowly.
  [[nodiscard]] Task<> await_input();
  [[nodiscard]] Task<> await_output(bool until_end);

 private:
  // What bytes_read() has seen. The counts wrap around.
  struct Look {
    std::uint32_t traffic = 0;  // of the connection
    std::uint32_t sent = 0;
    std::uint32_t sent_by_all = 0;
    std::uint32_t ahead = 0;  // bytes on their way that the client must get first
  };

  [[nodiscard]] Task<> check_and_answer();
  [[nodiscard]] Task<> drop_rest();
  [[nodiscard]] std::size_t least_per_period() const {
    return static_cast<std::size_t>(Duration(options_.silence_max) / kTimePerByte) + 1;
  }
  [[nodiscard]] std::optional<std::uint32_t> bytes_read() override;
  void stop_sending() override;
  void on_close() override;
  void on_sent() override { unsent_room_.release(); }
  void send_status(const HttpResponse& head, std::optional<std::uint64_t> length, bool has_body);

  Task<> send_whole(HttpResponse& response, std::optional<std::uint64_t> length) override;
  void begin_body(const HttpResponse& head, std::optional<std::uint64_t> length) override;
  Task<> write_piece(std::string_view piece, std::size_t rest) override;
  void abandon_part() override;
  Task<> write_comment() override {
    return write_piece(progress_ == Sending::chunks ? ":\n\n" : "", 0);
  }
  Task<> end_body(std::string_view rest) override;

  std::string_view call_type_;  // the Content-Type of a call
  HeldBytes::Part unsent_room_;
  Look look_;
  std::uint32_t of_others_ = 0;  // bytes that were read while it waited behind them
};

}  // namespace coracle::net
