// Local reads: a server answers a query from its own state, also without a majority. The answer may
// be out of date, and says by how much at most. (docs/guide/local-reads.md)
//
//   raft::ReadBounds bounds{.max_age = 5s};
//   co_await client.call(add, &bounds.min_position);  // to read this write afterwards
//   raft::Freshness freshness;
//   const int sum = co_await client.call_local(get, bounds, &freshness);
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>
#include <tuple>

#include <coracle/raft/watch.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/time.h>

namespace coracle::raft {

// What the state must include. By default, any age and any position will do.
struct ReadBounds {
  std::optional<Duration> max_age{};  // of Freshness::age, which must then be known
  WatchPosition min_position{};       // of an earlier command, query or event

  static constexpr std::size_t kRequiredFields = 0;  // new fields go last (codec.h)
  static auto fields(auto& self) { return std::tie(self.max_age, self.min_position); }
};

// Which state a local read has seen.
struct Freshness {
  WatchPosition position{};
  // The state includes every write that was committed longer ago than this when the read reached
  // the server. Nothing if no leader has confirmed the server's state since the server started.
  std::optional<Duration> age{};
};

// This server's state is outside the bounds, or the server has no state to answer from; the message
// says which. Ask another server, or try again later.
class LocalReadRefused : public Error {
 public:
  explicit LocalReadRefused(std::string_view why);
};

// ReadBounds::min_position is from another cluster, as after a restore. No retry helps.
class ForeignPosition : public Error {
 public:
  explicit ForeignPosition(const WatchPosition& position);
};

}  // namespace coracle::raft
