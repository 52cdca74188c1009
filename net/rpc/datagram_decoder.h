// Decodes datagrams that each carry one message of MessagePack-RPC.
#pragma once

#include <cstddef>
#include <span>
#include <string>

#include <coracle/net/message_limits.h>
#include <coracle/net/msgpack/value_scanner.h>
#include <coracle/net/rpc/message_frame.h>

namespace coracle::net {

class DatagramDecoder {
 public:
  explicit DatagramDecoder(MessageLimits limits) : scanner_(limits) {}

  // Reads a datagram, which must hold exactly one message.
  //   Returns    true, and `message` is valid as long as `bytes` are; or false, and malformed()
  //              says why.
  [[nodiscard]] bool read(std::span<const std::byte> bytes, RpcMessage& message);

  // Returns what was wrong with the last datagram:
  // "byte 17 of the datagram: 0xc1 cannot begin a value".
  [[nodiscard]] const std::string& malformed() const { return malformed_; }

 private:
  ValueScanner scanner_;
  std::string malformed_;
};

}  // namespace coracle::net
