#include <coracle/net/websocket.h>

namespace coracle::net {

WebSocket::~WebSocket() {
  while (!groups_.empty()) groups_.begin()->first->remove(*this);
}

WebSocketGroup::~WebSocketGroup() {
  while (!members_.empty()) remove(*members_.front());
}

void WebSocketGroup::add(WebSocket& socket) {
  if (!socket.groups_.contains(this))
    socket.groups_[this] = members_.insert(members_.end(), &socket);
}

void WebSocketGroup::remove(WebSocket& socket) {
  if (const auto place = socket.groups_.extract(this)) members_.erase(place.mapped());
}

void WebSocketGroup::post(const WebSocketBroadcast& message, const WebSocket* except) {
  for (WebSocket* member : members_) {
    if (member != except) member->post(message);
  }
}

}  // namespace coracle::net
