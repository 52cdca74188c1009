// Combines the messages that several fibers write at the same time into one system call. Mechanism
// of RPC.
#pragma once

#include <cstddef>
#include <span>

#include <coracle/net/buffered_writer.h>
#include <coracle/net/stream.h>
#include <coracle/runtime/core/leaf.h>
#include <coracle/runtime/task.h>

namespace coracle::net {

// Waits until all fibers that are ready now have run. Ignores cancellation: the messages of the
// other fibers must still be sent.
class [[nodiscard]] YieldToEndOfQueue final : public runtime_detail::Leaf {
 public:
  static constexpr bool kJoin = true;
  static bool try_complete() { return false; }
  void start() { complete(); }
  void take() const {}
  void on_cancel() override {}
  void on_tear_down() override {}
  [[nodiscard]] const char* waits_for() const override { return "other writers"; }
};

class MessageWriter {
 public:
  //   Borrows    `stream`, which must live as long.
  explicit MessageWriter(Stream& stream) : stream_(stream), gathered_(stream) {}

  // Writes a message, in the order of the calls. The first fiber that writes to an idle stream lets
  // all other ready fibers run, and then sends their messages together with its own; their writes
  // complete without suspending. If the peer is slow, every writer waits, as in Stream::write(), so
  // that memory stays bounded.
  //   Throws     Error when the connection is known to be broken. If another fiber sends the
  //              message and fails, it is lost silently.
  //   Canceled   the whole message is still accepted; the call may throw.
  //   Borrows    `message` until it returns.
  [[nodiscard]] Task<> write(std::span<const std::byte> message);

 private:
  Stream& stream_;
  BufferedWriter gathered_;
  bool is_sent_soon_ = false;
};

}  // namespace coracle::net
