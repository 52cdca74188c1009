// The server's side of a connection: one task reads, one writes, and each request has its own.
#pragma once

#include <coracle/net/core/alarm.h>
#include <coracle/net/http2/server_exchange.h>
#include <coracle/runtime/run/limit_reports.h>

namespace coracle::net {

class Http2ServerSession final : public Http2Session {
 public:
  Http2ServerSession(HttpServer& server, Stream& stream, Event& stopping,
                     const Http2Options& options);

  // See HttpVersion::serve().
  [[nodiscard]] Task<> run(std::string early);

  // The writer runs after the handlers that are ready, so their responses share a write.
  void flush() override { has_output_.notify_all(); }
  [[nodiscard]] const std::string& peer_name() const override { return stream_.peer_name(); }

 private:
  std::uint32_t traffic() override { return stream_.traffic(); }
  std::size_t unacknowledged_bytes() override { return stream_.unacknowledged_bytes(); }
  void on_request(std::int32_t id) override;
  void on_violation(std::string_view reason) override {
    HttpExchange::report_malformed(server_, peer_name(), /*status=*/0, reason);
  }
  void retire();
  void note_fullness();
  void retire_if_blocked();
  [[nodiscard]] Task<> read_all(std::string buffer);
  [[nodiscard]] Task<> write_all();
  [[nodiscard]] Task<> await_stop();
  [[nodiscard]] Task<> await_end();
  [[nodiscard]] Task<> answer(std::unique_ptr<Http2Exchange> exchange);

  HttpServer& server_;
  const HttpServerOptions& limits_;
  Stream& stream_;
  Event& stopping_;
  TaskGroup* group_ = nullptr;
  std::size_t running_ = 0;
  Condition has_output_;
  Condition has_written_;
  TimePoint idle_since_ = now();
  Alarm too_old_{[this] { retire(); }};
  // While it has `streams_max` requests, and none of them ends.
  std::optional<LimitWait> full_;
  Alarm still_full_{[this] { retire_if_blocked(); }};
};

}  // namespace coracle::net
