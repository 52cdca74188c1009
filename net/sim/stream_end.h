// The kernel's part of a simulated stream socket, and the interface for notifying its process.
// Mechanism.
#pragma once

#include <cstddef>
#include <span>

#include <coracle/net/segment_counts.h>

namespace coracle::net::sim {

// Notifies a process about a socket.
class SocketEvents {
 public:
  // The socket may have become readable, writable, connected or broken, or can accept a connection.
  virtual void ready() = 0;

 protected:
  ~SocketEvents() = default;
};

// One end of a stream. Its functions correspond to system calls, and return -errno for an error;
// -EAGAIN means "not now".
class StreamEnd {
 public:
  StreamEnd() = default;
  StreamEnd(const StreamEnd&) = delete;
  StreamEnd& operator=(const StreamEnd&) = delete;

  virtual void attach(SocketEvents& socket) = 0;
  [[nodiscard]] virtual bool readable() const = 0;
  virtual std::ptrdiff_t read(std::span<std::byte> into) = 0;
  // True if a good part of the buffer is free, or if a write would fail.
  [[nodiscard]] virtual bool writable() = 0;
  // Turns calls of SocketEvents::ready() on or off, which happen when it becomes writable.
  virtual void await_room(bool on) = 0;
  // Returns    how many bytes it took; 0 means "not now".
  virtual std::ptrdiff_t write(std::span<const std::byte> bytes) = 0;
  // Returns    0 or -errno.
  virtual int shut_down() = 0;
  // Returns    how many octets the peer's machine has not acknowledged; but first the error of the
  //            connection, if there is one, as SO_ERROR does.
  [[nodiscard]] virtual std::ptrdiff_t unacknowledged() = 0;
  [[nodiscard]] virtual SegmentCounts segment_counts() const { return {}; }
  // Closes the descriptor. May destroy the connection, and this object with it.
  virtual void close(bool with_reset) = 0;

 protected:
  ~StreamEnd() = default;
};

}  // namespace coracle::net::sim
