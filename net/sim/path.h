// One direction between two kernels of a simulated world. Mechanism.
#pragma once

#include <algorithm>
#include <cstddef>

#include <coracle/net/sim/network.h>
#include <coracle/runtime/random.h>
#include <coracle/runtime/time.h>

namespace coracle::net::sim {

class Path {
 public:
  // `link` may be set to another one at any time.
  explicit Path(const Link& link) : link_(&link) {}
  Path(const Path&) = delete;
  Path& operator=(const Path&) = delete;

  void set_link(const Link& link) {
    own_ = link;
    link_ = &own_;
  }
  void set_cut(bool on) { cut_ = on; }
  void set_rejecting(bool on) { rejecting_ = on; }

  [[nodiscard]] bool cut() const { return cut_; }
  [[nodiscard]] bool rejecting() const { return rejecting_; }
  [[nodiscard]] Duration shortest_latency() const { return link_->latency.min; }
  [[nodiscard]] Duration longest_latency() const {
    return link_->latency.max + link_->latency.exponential_mean;
  }

  // Returns    the size of a full segment. Large ones save events, but on a slow link the receiver
  //            must see something every few milliseconds, as it does in reality.
  [[nodiscard]] std::size_t segment_bytes() const;

  // As Network::last_trouble().
  void note_trouble(TimePoint when) { last_trouble_ = std::max(last_trouble_, when); }
  [[nodiscard]] TimePoint last_trouble() const { return last_trouble_; }

  // Decide at random what happens to one segment.
  [[nodiscard]] bool loses(Random& random, std::size_t bytes = 0) const {
    if (link_->packet_bytes_max > 0 && bytes > link_->packet_bytes_max) return true;
    return link_->loss > 0 && random.chance(link_->loss);
  }
  [[nodiscard]] bool duplicates(Random& random) const {
    return link_->duplication > 0 && random.chance(link_->duplication);
  }

  // Sends `bytes` after everything that was sent before.
  //   Returns    when they arrive.
  [[nodiscard]] TimePoint carry(Random& random, TimePoint now, std::size_t bytes);

 private:
  const Link* link_;
  Link own_;
  bool cut_ = false;
  bool rejecting_ = false;
  TimePoint free_at_{};  // when the last byte sent so far has left
  TimePoint last_trouble_ = TimePoint::min();
};

}  // namespace coracle::net::sim
