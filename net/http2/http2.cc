#include <coracle/net/http2.h>

#include <coracle/net/http2/client_session.h>
#include <coracle/net/http2/server_session.h>

namespace coracle::net {

Http2::Http2(const Http2Options& options) : options_(options) {
  CORACLE_CHECK(
      options.streams_max > 0 && std::min<Duration>({options.ping_after, options.ping_timeout,
                                                     options.age_max}) > Duration::zero(),
      "HTTP/2 must have a stream, and times above 0");
}

Task<> Http2::serve(HttpServer& server, Stream& stream, std::string early, Event& stopping) const {
  Http2ServerSession session(server, stream, stopping, options_);
  co_await session.run(std::move(early));
}

Task<std::shared_ptr<HttpSharedConnection>> Http2::connect(Stream stream,
                                                           std::size_t head_bytes_max) const {
  co_return co_await Http2ClientSession::open(std::move(stream), options_, head_bytes_max);
}

}  // namespace coracle::net
