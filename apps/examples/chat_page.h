// Lets browsers join a chat room.
#pragma once

#include <coracle/net/tcp.h>
#include <coracle/runtime/task.h>

namespace coracle {

// Serves a page, and connects its WebSocket to the room at this address: a message is a line.
//   Throws     Error when the listener fails.
//   Canceled   throws.
[[nodiscard]] Task<> serve_chat_page(net::TcpListener listener, net::Address room);

}  // namespace coracle
