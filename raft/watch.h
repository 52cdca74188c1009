// Watches: a state machine publishes events (Command::publish()), and readers follow them in order,
// on any server (Node::watch(), Client::watch()).
//
//   raft::WatchPosition position = co_await node.read_state([&] { copy = machine.values(); });
//   for (;;) {
//     const raft::WatchBatch batch = co_await node.watch(position, "jobs/");
//     for (const raft::WatchEvent& event : batch.events) update(copy, event);
//     position = batch.position;
//   }
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include <coracle/net/codec.h>
#include <coracle/raft/shared_bytes.h>
#include <coracle/raft/types.h>
#include <coracle/runtime/core/build_mode.h>
#include <coracle/runtime/error.h>

namespace coracle::raft {

// How far a reader has read. A position means the same on all servers of a cluster. The default
// value means "from now on". In RPC, a position is its text.
struct WatchPosition {
  ClusterId cluster = 0;
  LogIndex index = 0;        // all events up to this log entry have been read,
  std::uint64_t offset = 0;  // and this many events of the next entry

  // Returns    a word of digits and hyphens, which fits into a URL or a Last-Event-ID.
  [[nodiscard]] std::string to_string() const;
  // Returns    the position with this text, or the default value for an empty text; nothing for any
  //            other text.
  [[nodiscard]] static std::optional<WatchPosition> parse(std::string_view text);

  friend auto operator<=>(const WatchPosition&, const WatchPosition&) = default;
};

// What Command::publish() was given.
struct WatchEvent {
  std::string key{};
  SharedBytes data{};
  WatchPosition position{};  // to continue after this event

  friend bool operator==(const WatchEvent&, const WatchEvent&) = default;
};

// The next events, in the order of the log. The events of one command come in one batch, unless
// they exceed 256 KiB: if more of them follow, `position.offset` is not 0.
struct WatchBatch {
  std::vector<WatchEvent> events{};
  WatchPosition position{};  // to continue after this batch; also advances without events

  static constexpr std::size_t kRequiredFields = 2;  // new fields go last (codec.h)
  static auto fields(auto& self) { return std::tie(self.events, self.position); }
};

// A watch cannot continue at its position: the server no longer has the events after it, or it is
// from another cluster, as after a restore. Read the current state, and watch from there.
class WatchExpired : public Error {
 public:
  explicit WatchExpired(std::string_view subject);
};

}  // namespace coracle::raft

// ---- Mechanism: the codecs ----

namespace coracle::net {

template <>
struct Codec<raft::WatchPosition> {
  static void pack(Packer& out, const raft::WatchPosition& value);
  static bool unpack(Unpacker& in, raft::WatchPosition& value);
};

template <>
struct Codec<raft::WatchEvent> {
  static void pack(Packer& out, const raft::WatchEvent& value);
  static bool unpack(Unpacker& in, raft::WatchEvent& value);
};

}  // namespace coracle::net
