// Carries the messages of an RpcClient, over a stream or as datagrams. Mechanism.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <system_error>

#include <coracle/net/message_limits.h>
#include <coracle/net/rpc/rpc_message.h>
#include <coracle/net/stream.h>
#include <coracle/net/udp.h>
#include <coracle/runtime/task.h>

namespace coracle::net {

enum class Received : std::uint8_t {
  message,
  end,        // the peer has finished sending, after a complete message
  malformed,  // not valid MessagePack-RPC, or cut off inside a message: malformed() says why
  refused,    // a sent message did not reach the peer, see refusal(); later ones may
};

class RpcLink {
 public:
  RpcLink() = default;
  RpcLink(const RpcLink&) = delete;
  RpcLink& operator=(const RpcLink&) = delete;
  virtual ~RpcLink() = default;

  // Sends a message, or leaves it to another fiber that is about to send (message_writer.h).
  //   Throws     Error when it cannot be sent. If another fiber was to send it, it is lost
  //   silently. Canceled   may throw; the message was accepted whole, or not at all. Borrows
  //   `message` until it returns.
  [[nodiscard]] virtual Task<> send(std::span<const std::byte> message) = 0;

  // Waits for the next message.
  //   Returns    message, and `message` is valid until the next call; or why there is none.
  //   Throws     Error when the connection broke.
  //   Canceled   loses nothing: the next call continues where this one stopped.
  //   Borrows    `message` until it returns.
  [[nodiscard]] virtual Task<Received> next(RpcMessage& message) = 0;

  // Tells the server, without waiting, that nobody waits for its replies any more.
  virtual void say_goodbye() {}
  // Returns    whether it belongs to the process that has forked this one.
  [[nodiscard]] virtual bool is_inherited() const = 0;
  // Returns    whether the server has closed the connection, although nobody has read up to there.
  [[nodiscard]] virtual bool has_ended(bool /*may_have_input*/) { return false; }

  // From now on calls `observer` whenever a part of a message arrives.
  virtual void on_progress(const std::function<void()>& /*observer*/) {}

  [[nodiscard]] virtual SegmentCounts segment_counts() const { return {}; }
  [[nodiscard]] virtual const std::string& malformed() const = 0;
  [[nodiscard]] virtual std::error_code refusal() const = 0;
  [[nodiscard]] virtual const std::string& peer_name() const = 0;
  // Returns    the largest size of a message in bytes.
  [[nodiscard]] virtual std::size_t message_bytes_max() const = 0;
  // Returns    whether a message can get lost or duplicated although the link still works.
  [[nodiscard]] virtual bool loses_messages() const = 0;
};

[[nodiscard]] std::unique_ptr<RpcLink> link_over(Stream stream, const MessageLimits& limits);
//   Requires   a connected socket.
[[nodiscard]] std::unique_ptr<RpcLink> link_over(UdpSocket socket, const MessageLimits& limits);

}  // namespace coracle::net
