// A stream of the real network: the common part of TCP connections and Unix sockets.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <utility>

#include <coracle/net/core/stream_core.h>
#include <coracle/net/uv/uv_net.h>
#include <coracle/runtime/uv/poll.h>

namespace coracle::net::uv {

// Returns the error that broke the connection, or the attempt to connect, but only once; otherwise
// 0.
[[nodiscard]] int take_error_of(int descriptor);

// Uses libuv only to wait: the core decides when to read and write, and libuv's own streams would
// read on while others wait.
class UvStream : public StreamCore, private coracle::runtime_detail::uv::PollSink {
 public:
  // Takes over a connected socket.
  UvStream(UvNet& net, std::string name, coracle::runtime_detail::uv::Poll socket);

 protected:
  ~UvStream() override = default;

  [[nodiscard]] int descriptor() const { return socket_.descriptor(); }
  [[nodiscard]] int take_error() const { return take_error_of(descriptor()); }

  // Translates the errno value of a failed write into the actual reason.
  [[nodiscard]] virtual int error_of_write(int error) { return error; }
  // Makes the next close a reset, if this kind of socket has resets.
  virtual void end_with_reset() {}

 private:
  void start_reading() final;
  void stop_reading() final;
  std::ptrdiff_t try_write(std::span<const std::byte> bytes) final;
  void flush(std::span<const std::byte> bytes) final;
  void shut_down() final;
  bool await_room_for_file() final;
  std::size_t try_write_file(int file, std::uint64_t offset, std::size_t bytes) final;
  void close(bool with_reset) final;
  void linger_begins() final { mark_busy(); }

  void ready(bool readable, bool writable) final;
  void closed() final;
  [[nodiscard]] std::string describe() const final { return "the connection " + name(); }
  [[nodiscard]] int socket_descriptor() const final { return descriptor(); }
  [[nodiscard]] bool is_end_behind_input() const final;
  void forked() final { go_on_after_fork(); }
  void receive();
  void flush_more();
  void mark_busy();
  [[nodiscard]] UvNet& net() const { return static_cast<UvNet&>(*loop().extension()); }

  coracle::runtime_detail::uv::Poll socket_;
  std::uint32_t taken_ = 0;  // of in_flush()
  bool is_reading_ = false;
  bool awaits_room_ = false;
  bool has_answered_ = false;  // sent something since receive() began
  bool is_busy_ = false;
};

}  // namespace coracle::net::uv
