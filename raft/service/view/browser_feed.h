// What browsers are told about a cluster: records (docs/internals/web-ui.md), which a browser gets
// once, also if it comes later and they are still worth knowing.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include <coracle/net/http_request.h>
#include <coracle/raft/service/page/records.h>
#include <coracle/runtime/condition.h>
#include <coracle/runtime/task.h>

namespace coracle::raft::service_detail {

// How long a record is worth keeping: until all browsers have it; as a sentence of the timeline,
// for those that come later; or as a fact that they need.
enum class Worth : std::uint8_t { passing, story, fact };

// Belongs to one loop.
class BrowserFeed {
 public:
  // Records by their times, in order.
  using Batch = std::multimap<PageTime, std::string>;

  // Returns    what adds records of this time.
  [[nodiscard]] Records at(Worth worth, PageTime time);
  void tell(Worth worth, std::string_view kind, PageTime time, const Json& fields);

  // Sends the record `start` to one browser, and then everything that is worth it. Before each
  // message, `add_pictures` adds what the browser should see as it is now.
  //   Returns    never.
  //   Throws     Error when the browser has gone.
  //   Canceled   throws.
  //   Borrows    this feed and all parameters.
  [[nodiscard]] Task<> show(net::HttpResponseStream& browser, const std::string& start,
                            const std::function<void(Batch& batch)>& add_pictures);
  [[nodiscard]] bool has_browsers() const { return browsers_ > 0; }

  // Something has changed that browsers should see; and waits for the next time.
  void changes() { news_.notify_all(); }
  [[nodiscard]] Condition::Wait changed() { return news_.wait(); }

 private:
  struct Told {
    std::uint64_t number = 0;
    PageTime at = 0;
    std::string record;
  };

  std::uint64_t told_ = 0;
  std::array<std::deque<Told>, 3> journals_;  // by Worth
  int browsers_ = 0;
  Condition news_;
};

}  // namespace coracle::raft::service_detail
