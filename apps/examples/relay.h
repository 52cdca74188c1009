// A TCP proxy that forwards connections to another address.
#pragma once

#include <string>

#include <coracle/net/tcp.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/time.h>

namespace coracle {

struct ProxyOptions {
  // Resets a connection after this time without progress in either direction: no byte read, written
  // or acknowledged. Duration::max(): never. Also the timeout for connecting to the target.
  Duration idle_timeout = std::chrono::seconds(60);
  // How long open connections may continue once the proxy is canceled. Then they are reset.
  Duration drain = std::chrono::seconds(10);
};

// Forwards each connection of `listener` to `target` (`HOST:PORT`, resolved for each connection):
// all data, resets, and the end of each direction while the other one continues. Memory is bounded:
// each direction holds one buffer plus what a stream holds (net/stream.h), so a slow reader slows
// down the sender. Unless both directions end normally, both sides are reset, so that nobody
// mistakes truncated data for all of it. The reason is logged.
//
// The proxy notices a reset when it reads from that side or writes to it. While the other side
// accepts no data, that may take until the idle timeout.
//   Throws     Error when the listener fails.
//   Canceled   stops accepting, lets connections continue for `options.drain`, and throws: see
//              net::ServeOptions.
//   Borrows    `listener` until it has ended.
[[nodiscard]] Task<> serve_proxy(net::TcpListener& listener, std::string target,
                                 ProxyOptions options);

}  // namespace coracle
