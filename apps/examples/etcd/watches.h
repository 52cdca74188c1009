// Watches. The history is part of the state, so a watcher is only a cursor into it: a slow client
// takes no memory, and a snapshot from the leader interrupts nobody.
#pragma once

#include <map>
#include <string_view>

#include "apps/examples/etcd/member.h"

namespace etcd {

using WatchStreams = Streams<pb::WatchRequest, pb::WatchResponse>;

class Watches {
 public:
  explicit Watches(Member& member) : member_(member) {}

  // Wakes the watchers of each key that changes.
  [[nodiscard]] Task<> run();
  // Serves one call, with all of its watchers, also after the client's last request.
  [[nodiscard]] Task<> serve(net::HttpRequest& client, const WatchStreams& streams);
  [[nodiscard]] std::size_t watchers() const { return watchers_.size(); }

 private:
  class Call;
  struct Watcher;
  using Index = std::multimap<std::string_view, Watcher*>;

  // Wakes the watchers of the changes since the last call. See Member::store().
  const History& advance();
  void wake(std::string_view key, Place change);

  Member& member_;
  pb::ResponseHeader header_;  // with the revision that advance() has reached
  Index watchers_;             // by the prefix that all their keys have
};

}  // namespace etcd
