// A simulated connection between Unix sockets, as seen by the kernel. Mechanism.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include <coracle/net/sim/byte_queue.h>
#include <coracle/net/sim/stream_end.h>
#include <coracle/runtime/core/ring_buffer.h>
#include <coracle/runtime/sim/agenda.h>
#include <coracle/runtime/time.h>

namespace coracle::net::sim {

class Kernel;
class LocalConnection;
class LocalListener;

// One end of a connection. Nothing is lost between the two: written bytes are in the other end's
// queue at once, as in Linux, and its process is notified within 10 to 30 us.
class LocalEnd final : public StreamEnd {
 public:
  static constexpr std::size_t kQueueBytes = 208 * 1024;

  LocalEnd(LocalConnection& connection, int pid) : connection_(connection), pid_(pid) {}
  ~LocalEnd();

  // The process that owns this end, or that was listening for it.
  [[nodiscard]] int pid() const { return pid_; }
  [[nodiscard]] LocalConnection& connection() const { return connection_; }
  [[nodiscard]] LocalEnd& peer() const;

  // ---- Its process ----
  void attach(SocketEvents& socket) override { socket_ = &socket; }
  [[nodiscard]] bool readable() const override;
  std::ptrdiff_t read(std::span<std::byte> into) override;
  [[nodiscard]] bool writable() override;
  void await_room(bool on) override { awaits_room_ = on; }
  std::ptrdiff_t write(std::span<const std::byte> bytes) override;
  int shut_down() override;
  // Always 0 or an error: bytes that the kernel has taken are already on the peer's machine.
  [[nodiscard]] std::ptrdiff_t unacknowledged() override;
  // The peer sees a reset only if this end leaves bytes unread.
  void close(bool with_reset) override;

  // ---- Its listener ----
  // Begins to connect; the listener is notified after a short delay.
  void begin(LocalListener& listener);
  // True once the listener's process can see the connection.
  [[nodiscard]] bool arrived() const { return arrived_in_queue_; }
  void leave_listener() { listener_ = nullptr; }
  // The listener was closed before it was accepted. May destroy the connection.
  void abandon_in_queue();

  [[nodiscard]] bool closed() const { return closed_; }

 private:
  using Position = std::uint64_t;

  // A notification on its way to this end's process: of bytes up to `end`, or of the end of the
  // stream.
  struct Parcel {
    Position end;
    TimePoint arrival;
    bool is_last;
  };
  class Arrival final : public coracle::sim::Happening {
   public:
    explicit Arrival(LocalEnd& end) : end_(end) {}

   private:
    void expired() override { end_.arrive(); }
    LocalEnd& end_;
  };

  [[nodiscard]] int take_error();
  [[nodiscard]] std::size_t room() const { return kQueueBytes - queue_.size(); }
  void expect(std::size_t bytes, bool is_last);
  void arrive();
  void end_here(int error_of_peer);
  void trace(std::string_view event, std::size_t bytes) const;

  LocalConnection& connection_;
  const int pid_;
  SocketEvents* socket_ = nullptr;
  LocalListener* listener_ = nullptr;  // set while it waits in the listener's queue
  bool arrived_in_queue_ = false;

  ByteQueue queue_;  // bytes from the peer that were not read yet
  runtime_detail::RingBuffer<Parcel> parcels_;
  Arrival arrival_{*this};
  Position written_ = 0;
  Position delivered_ = 0;
  Position read_ = 0;
  bool at_end_ = false;  // the peer has finished, and the process has been notified

  bool awaits_room_ = false;
  bool finished_ = false;  // does not send any more
  bool closed_ = false;
  int error_ = 0;  // reported once
};

class LocalConnection {
 public:
  LocalConnection(Kernel& kernel, std::string path, int client_pid, int server_pid)
      : kernel_(kernel),
        path_(std::move(path)),
        client_(*this, client_pid),
        server_(*this, server_pid) {}
  LocalConnection(const LocalConnection&) = delete;
  LocalConnection& operator=(const LocalConnection&) = delete;

  [[nodiscard]] Kernel& kernel() const { return kernel_; }
  [[nodiscard]] const std::string& path() const { return path_; }
  [[nodiscard]] LocalEnd& client() { return client_; }
  [[nodiscard]] LocalEnd& server() { return server_; }

  // Must be called last whenever an end was closed: destroys the connection if both are.
  void settle();

 private:
  friend class LocalNames;

  Kernel& kernel_;
  const std::string path_;
  LocalEnd client_;
  LocalEnd server_;
  std::list<std::unique_ptr<LocalConnection>>::iterator place_;
};

}  // namespace coracle::net::sim
