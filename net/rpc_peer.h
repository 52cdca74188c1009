// A client of an RpcServer, as its methods see it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include <coracle/net/core/held_bytes.h>
#include <coracle/net/rpc/buffer_pool.h>
#include <coracle/net/segment_counts.h>
#include <coracle/runtime/condition.h>
#include <coracle/runtime/task.h>

namespace coracle::net {

// Represents one connection, and lives as long as any of its calls. For calls that arrive as
// datagrams, it represents the sender of a single call.
class RpcPeer {
 public:
  // Returns its address, for logs: `10.0.0.7:51234`.
  [[nodiscard]] virtual const std::string& name() const = 0;
  // Returns its number among all connections (and calls by datagram) of this server: 1, 2, 3, ...
  [[nodiscard]] std::uint64_t number() const { return number_; }

  // Returns whether it has proved with a certificate that it may use this DNS name: see
  // Stream::proves_name(). Always false for a call that arrived as a datagram.
  [[nodiscard]] virtual bool proves_name(std::string_view /*name*/) const { return false; }

  // Returns whom its certificate was issued for: see Stream::peer_subject().
  [[nodiscard]] virtual std::string subject() const { return {}; }

  // As Stream::segment_counts().
  [[nodiscard]] virtual SegmentCounts segment_counts() const { return {}; }

  // Runs `function` after the connection and all its calls have ended: use it to clean up what a
  // service keeps for each client. Several functions run in reverse order. What one of them throws
  // is logged.
  //   Requires   that everything it refers to outlives the connection.
  void at_end(std::function<void()> function) { at_end_.push_back(std::move(function)); }

  // Waits until the client has read its replies, except for 64 KiB or one reply. Every call does
  // this before it begins. A method that waits for something and then builds a large result should
  // call it again just before it builds the result. Otherwise the replies to a client that does not
  // read pile up, at the expense of other clients.
  //   Canceled   throws.
  [[nodiscard]] Task<> caught_up();
  [[nodiscard]] virtual bool is_behind() const { return false; }

  // From now on its messages do not count against the memory budgets, so they never wait for other
  // clients, and are never refused. For the few callers that the service itself depends on.
  virtual void trust() {}

  // Lets its messages, in both directions, have at least this size, and lets at least so many of
  // its calls be in progress, whatever the server's options say. For the same callers.
  virtual void raise_limits(std::size_t /*message_bytes_max*/, std::size_t /*calls_max*/) {}

  // A large call on a slow network holds up all later ones, and both sides hear nothing meanwhile.
  // From now on, while such a call arrives, at most every 5 ms: watch_progress() has `observer`
  // called; report_progress() sends the client the notification `coracle.progress`, without
  // parameters. Use that only if the client expects it (RpcClient::on_progress()).
  //   Requires   that everything that `observer` refers to outlives the connection.
  virtual void watch_progress(const std::function<void()>& /*observer*/) {}
  virtual void report_progress() {}

  // Mechanism, for RpcReply -----------------------------------------------------------------------

  RpcPeer(const RpcPeer&) = delete;
  RpcPeer& operator=(const RpcPeer&) = delete;

  // Sends a message to it.
  //   Borrows    `message` until it returns.
  [[nodiscard]] virtual Task<> write(const PooledBuffer& message) = 0;
  // Counts a reply as unread.
  //   Returns    an error text to reply with instead if there is no room for it; else an empty
  //              string, and remove_unread() must follow.
  [[nodiscard]] virtual std::string add_unread(std::size_t /*bytes*/) { return {}; }
  virtual void remove_unread(std::size_t /*bytes*/) {}
  // Returns    where to reserve room for a large reply before it is made; nullptr for a datagram.
  [[nodiscard]] virtual HeldBytes::Share* room_for_replies() { return nullptr; }
  // Counts the lists and maps in the parameters of a call, until call_ended().
  virtual void add_decoded(std::size_t /*bytes*/) {}
  // Returns    whether there is no memory for its latest call, which is counted with this size.
  [[nodiscard]] virtual bool refuses(std::size_t /*bytes*/) { return false; }
  // One of its calls has been answered or canceled.
  virtual void call_ended(std::size_t bytes) = 0;
  virtual void notification_ended(std::size_t bytes) { call_ended(bytes); }
  // Counts a log line about this client. Only some of them are written (runtime/log_throttle.h),
  // because there may be many.
  //   Returns    the count if this line should be written, else 0.
  [[nodiscard]] virtual std::uint64_t count_complaint() = 0;
  [[nodiscard]] PooledBuffer take_buffer() { return buffers_.take(); }
  [[nodiscard]] std::size_t message_bytes_max() const { return message_bytes_max_; }

 protected:
  explicit RpcPeer(std::size_t message_bytes_max) : message_bytes_max_(message_bytes_max) {}
  virtual ~RpcPeer() = default;

  void set_number(std::uint64_t number) { number_ = number; }
  void set_message_bytes_max(std::size_t bytes) { message_bytes_max_ = bytes; }
  // Runs the functions given to at_end(). Derived classes must call it first in their destructor.
  void end();
  // The client has read more. Wakes the fibers in caught_up() if it has caught up.
  void has_read();

 private:
  BufferPool buffers_;
  std::size_t message_bytes_max_;
  std::uint64_t number_ = 0;
  std::vector<std::function<void()>> at_end_;
  Condition read_;
};

}  // namespace coracle::net
