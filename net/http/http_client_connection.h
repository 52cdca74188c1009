// One connection of an HttpClient, which carries one request after the other.
#pragma once

#include <cstddef>
#include <cstdint>
#include <exception>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <coracle/net/core/alarm.h>
#include <coracle/net/http/http_reader.h>
#include <coracle/net/http/http_response_source.h>
#include <coracle/net/http/http_upload.h>
#include <coracle/net/http/http_url.h>
#include <coracle/net/http_client.h>
#include <coracle/net/stream.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/task_group.h>
#include <coracle/runtime/time.h>

namespace coracle::net {

class HttpClientConnection final : public HttpResponseSource {
 public:
  HttpClientConnection(HttpUrl url, Stream stream, const HttpClientOptions& options);
  ~HttpClientConnection() override;

  // Before the first request: the peer is this proxy; 101 is a response; the response has no body.
  void talk_to_proxy(const HttpUrl& proxy);
  void expect_upgrade();
  void expect_tunnel() { expects_tunnel_ = true; }
  // For another protocol, of which `early` has arrived.
  [[nodiscard]] Stream give_up_stream(std::string& early);

  // Sends a request, and reads the headers of its response.
  //   Throws     Error when the connection broke, or the response is malformed.
  [[nodiscard]] Task<> exchange(std::shared_ptr<const HttpClientRequest> request,
                                const HttpUrl& url);
  // Reads the next part of the body of the response; see HttpDownload::read().
  [[nodiscard]] Task<std::size_t> read(std::span<std::byte> into) override;

  // Returns    whether the server has closed the connection, or sent something unasked.
  [[nodiscard]] Task<bool> is_stale();
  // Returns    whether another request can follow.
  [[nodiscard]] bool can_continue();
  // Returns    whether a part of the current response has arrived.
  [[nodiscard]] bool has_answered() const { return has_answered_; }

  [[nodiscard]] const HttpUrl& url() const override { return url_; }
  [[nodiscard]] const HttpHead& head() const override { return head_; }
  [[nodiscard]] HttpHeaders trailers() const override { return reader_.trailers(); }
  // It has no request any more; and whether it may get the next one.
  void set_idle(const HttpClientOptions& options);
  void set_busy() { idle_check_.set(kNever); }
  [[nodiscard]] bool is_usable(TimePoint time) const {
    return time < usable_until_ && !server_finished_.is_set() && forks_ == forks();
  }

 private:
  enum class Sending : std::uint8_t {
    writes,
    prepares,  // the next piece: a source that is canceled might lose bytes
    pauses,    // until the user has read what has arrived
    done,
    given_up,
  };

  // Ends when the request is sent or given up, or `enough` bytes of the response have arrived.
  [[nodiscard]] Task<> send_and_listen(std::size_t enough);
  [[nodiscard]] Task<> send_pieces(TaskGroup& both);
  [[nodiscard]] Task<> send_piece();
  [[nodiscard]] Task<> listen(TaskGroup& both, std::size_t enough);
  [[nodiscard]] Task<> read_head();
  [[nodiscard]] Task<std::size_t> read_body(std::span<std::byte> into);
  [[nodiscard]] Task<bool> receive();
  void close();
  void close_unless_usable();
  [[noreturn]] void throw_malformed() const;

  HttpUrl url_;  // of the first request
  Stream stream_;
  Event server_finished_;
  HttpReader reader_;
  HttpHead head_;
  const TimePoint connected_at_ = now();
  const unsigned forks_ = forks();
  TimePoint received_at_ = now();  // the last bytes
  TimePoint usable_until_{};
  Alarm idle_check_{[this] { close_unless_usable(); }};
  HttpHeaderList hop_headers_;  // for the peer itself
  bool talks_to_proxy_ = false;
  bool expects_upgrade_ = false;
  bool expects_tunnel_ = false;

  // Of the current request:
  std::optional<HttpUpload> upload_;
  Sending sending_ = Sending::done;
  std::exception_ptr write_failure_;
  bool wants_no_body_ = false;
  bool has_answered_ = false;
  std::vector<std::byte> early_;  // of the response's body, while the request was sent
  std::size_t early_read_ = 0;
};

}  // namespace coracle::net
