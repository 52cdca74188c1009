// The connections of an HttpClient that carry many requests at once.
#pragma once

#include <algorithm>
#include <memory>
#include <vector>

#include <coracle/net/http/http_response_source.h>
#include <coracle/net/http_client.h>
#include <coracle/net/http_version.h>

namespace coracle::net {

// Its responses keep it alive.
class HttpSharedConnection {
 public:
  virtual ~HttpSharedConnection() = default;

  // Return     whether it takes further requests; and whether it takes one now.
  [[nodiscard]] virtual bool is_open() const = 0;
  [[nodiscard]] virtual bool has_room() const = 0;
  // Returns    whether it has refused requests only because it has served enough others, as nginx
  // does after 1,000. Repeating those is progress, however often it is needed.
  [[nodiscard]] virtual bool is_used_up() const = 0;
  // From then on it takes no request, and it closes after the last one. Replaces an earlier time.
  virtual void retire_at(TimePoint time) = 0;

  //   Throws     Error; ECONNREFUSED if the server has not processed the request.
  [[nodiscard]] virtual Task<std::unique_ptr<HttpResponseSource>> exchange(
      std::shared_ptr<const HttpClientRequest> request, const HttpUrl& url) = 0;
};

class HttpSharedConnections {
 public:
  explicit HttpSharedConnections(const HttpClientOptions& options) : options_(options) {}

  // nullptr: this server speaks only HTTP/1.1.
  void add(const HttpUrl& url, std::shared_ptr<HttpSharedConnection> connection) {
    if (all_.size() > options_.idle_connections_max) all_.erase(all_.begin());
    all_.push_back({url, std::move(connection)});
    plan_end_of(all_.back());
  }

  // Returns    one that has room, or nullptr.
  [[nodiscard]] std::shared_ptr<HttpSharedConnection> find(const HttpUrl& url) {
    const TimePoint time = now();
    std::erase_if(all_, [&](const Known& each) {
      return time - each.made >= Duration(options_.age_max) ||
             time - each.used >= Duration(options_.idle_max) ||
             (each.connection && !each.connection->is_open());
    });
    for (Known& each : all_) {
      if (!each.url.has_same_origin(url) || !each.connection || !each.connection->has_room())
        continue;
      each.used = time;
      plan_end_of(each);
      return each.connection;
    }
    return nullptr;
  }

  [[nodiscard]] bool has_declined(const HttpUrl& url) const {
    return std::ranges::any_of(
        all_, [&](const Known& each) { return !each.connection && each.url.has_same_origin(url); });
  }

 private:
  struct Known {
    HttpUrl url;
    std::shared_ptr<HttpSharedConnection> connection;
    TimePoint made = now();
    TimePoint used = made;
  };

  // find() keeps to the exact time. The second is for the request that has made the connection.
  void plan_end_of(const Known& known) const {
    const TimePoint end = std::min(deadline_after(known.made, options_.age_max),
                                   deadline_after(known.used, options_.idle_max));
    if (known.connection)
      known.connection->retire_at(std::max(end, known.made + std::chrono::seconds(1)));
  }

  const HttpClientOptions& options_;
  std::vector<Known> all_;
};

}  // namespace coracle::net
