// The client's side of a connection. A client has no task of its own, so this is a layer of its
// stream, as TLS is: pings and GOAWAY are handled whatever its users do.
#pragma once

#include <coracle/net/core/alarm.h>
#include <coracle/net/core/connector.h>
#include <coracle/net/http/http_shared_connections.h>
#include <coracle/net/http2/session.h>

namespace coracle::net {

class Http2ClientSession final : public Http2Session,
                                 public HttpSharedConnection,
                                 public std::enable_shared_from_this<Http2ClientSession> {
 public:
  //   Returns    once the server has sent its settings.
  //   Throws     Error if it does not speak HTTP/2.
  [[nodiscard]] static Task<std::shared_ptr<Http2ClientSession>> open(Stream stream,
                                                                      Http2Options options,
                                                                      std::size_t head_bytes_max);

  Http2ClientSession(StreamCore& core, const Http2Options& options, std::size_t head_bytes_max);
  ~Http2ClientSession() override;

  // Sends after the tasks that are ready, so that their requests share a write.
  void flush_soon();
  void flush() override;
  [[nodiscard]] const std::string& peer_name() const override { return name_; }
  [[nodiscard]] bool is_open() const override {
    return takes_requests() && !is_retired_ && !core_->is_inherited();
  }
  void retire_at(TimePoint time) override { retirement_.set(std::min(time, too_old_at_)); }
  [[nodiscard]] bool has_room() const override {
    return open_streams() < std::max<std::size_t>(peer_streams_max(), 1);
  }
  [[nodiscard]] bool is_used_up() const override { return has_had_its_share(); }
  Task<std::unique_ptr<HttpResponseSource>> exchange(
      std::shared_ptr<const HttpClientRequest> request, const HttpUrl& url) override;

 private:
  class Layer;

  std::uint32_t traffic() override { return core_->transport().traffic(); }
  std::size_t unacknowledged_bytes() override { return core_->unacknowledged_bytes(); }
  void on_end() override { flush_soon(); }
  void flush_or_close();
  void close();

  StreamCore* core_;  // nullptr once it is closed
  Layer* layer_;      // belongs to the core
  const std::string name_ = core_->name();
  TimePoint too_old_at_ = kNever;
  std::string out_;
  bool is_retired_ = false;
  Alarm flush_{[this] { flush_or_close(); }};
  Alarm retirement_{[this] {
    is_retired_ = true;
    flush_or_close();
  }};
};

// A stream that keeps its connection, and tells the server when it is given up.
class Http2ClientStream : private std::shared_ptr<Http2ClientSession>, public Http2Stream {
 public:
  explicit Http2ClientStream(const std::shared_ptr<Http2ClientSession>& of)
      : shared_ptr(of), Http2Stream(*of) {}
  ~Http2ClientStream() override { cancel(); }

  [[nodiscard]] const Http2ClientSession& connection() const { return *get(); }
  // Sends what is queued: soon, or now if its writer would have to wait.
  void flush() { unsent_bytes() < kUnsentBytesMax ? (*this)->flush_soon() : session.flush(); }
  // What is queued is sent first, as far as the connection takes it.
  void cancel() {
    if (is_closed()) return;
    session.flush();
    Http2Stream::reset(Http2Code::cancel);
    session.flush();
  }

 private:
  void on_close() override {
    if (!connection().is_open()) (*this)->flush_soon();  // which closes it after its last stream
  }
};

}  // namespace coracle::net
