// A simulated client of `GET /events`, which compares its stream with what was published.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <coracle/net/http_client.h>
#include <coracle/raft/service/sim/service_history.h>

namespace coracle::raft::service_detail {

class EventFollower {
 public:
  //   Borrows    both for its lifetime.
  EventFollower(const Type& event, ServiceHistory& history, std::string prefix)
      : event_(event), history_(history), prefix_(std::move(prefix)) {}

  // Returns    a request, with a path as its URL, that continues after the latest id.
  [[nodiscard]] net::HttpClientRequest next_request() const;
  // Reads one stream until it ends, or until it has passed `enough` of all events.
  //   Throws     Error if it breaks.
  [[nodiscard]] Task<> follow(net::HttpClient& client, net::HttpClientRequest request,
                              std::size_t enough);
  // Returns    whether it has a position, before some of the first `count` events.
  [[nodiscard]] bool lacks_some_of(std::size_t count) const {
    return !id_.empty() && next_ < count;
  }

  // Returns    the status of the latest response; 0 before the first.
  [[nodiscard]] int status() const { return status_; }
  [[nodiscard]] bool is_denied() const { return status_ == 401 || status_ == 403; }

  // Checks the lines of one server-sent event.
  void take(std::string_view lines);

 private:
  void complain(std::string_view what, const WatchEvent& event, std::string_view id);

  const Type& event_;
  ServiceHistory& history_;
  const std::string prefix_;
  std::string id_;        // the latest; empty at first, and after a 410
  std::size_t next_ = 0;  // among all events
  int status_ = 0;
};

}  // namespace coracle::raft::service_detail
