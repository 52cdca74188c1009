// Byte streams: what TCP connections, Unix sockets and TLS sessions have in common.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include <coracle/net/core/stream_core.h>
#include <coracle/runtime/core/leaf.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/time.h>

namespace coracle::net {

template <class StreamType>
class AcceptOperation;

// How long the loop keeps sending the bytes that a destroyed stream had accepted.
inline constexpr Duration kLinger = std::chrono::seconds(5);

// One connected byte stream. Belongs to one loop and is used on its thread only. At most one read
// at a time; any number of writes; they may overlap each other. May be moved while an operation is
// pending; destroying it then fails a check.
//
// Destroying it closes the connection. The loop still sends the bytes that write() has accepted,
// for at most `linger`. finish() waits for them; reset() drops them.
class Stream {
 public:
  // Not connected: every operation fails a check.
  Stream() = default;
  Stream(Stream&& other) noexcept : core_(std::exchange(other.core_, nullptr)) {}
  Stream& operator=(Stream&& other) noexcept {
    if (this != &other) {
      close();
      core_ = std::exchange(other.core_, nullptr);
    }
    return *this;
  }
  Stream(const Stream&) = delete;
  Stream& operator=(const Stream&) = delete;
  ~Stream() { close(); }

  // Reads at least one byte, at most `buffer.size()`.
  //   Returns    how many bytes arrived; 0 once the peer has finished sending, and from then on.
  //   Throws     Error when the connection broke, and from then on.
  //   Canceled   loses nothing: the next read returns the bytes that had arrived.
  //   Borrows    `buffer` until it returns.
  //   Requires   a non-empty buffer; no other read in progress.
  [[nodiscard]] ReadOperation read(std::span<std::byte> buffer) {
    return ReadOperation(core(), buffer);
  }

  // Writes all of `bytes`, in the order of the calls. Waits while more than the high-water mark
  // (64 KiB) is unsent: a peer that does not read blocks its writers, and memory stays bounded.
  //   Returns    once the kernel or the stream has accepted all bytes. This does not mean that the
  //              peer has them: only finish() or a reply shows that.
  //   Throws     Error when the connection is known to be broken, or after finish().
  //   Canceled   all bytes are still accepted (the rest is copied), so that no message is cut off;
  //              the call throws.
  //   Borrows    `bytes` until it returns.
  [[nodiscard]] WriteOperation write(std::span<const std::byte> bytes) {
    return WriteOperation(core(), bytes);
  }
  [[nodiscard]] WriteOperation write(std::string_view text) {
    return WriteOperation(core(), std::as_bytes(std::span(text)));
  }

  // Writes the next piece of a file: at most `bytes` bytes from `offset`. If the file is open only
  // for reading, and without encryption, the kernel sends what it has in its cache by itself
  // (sendfile). Then the peer may see later changes: replace such files instead of changing them.
  //   Returns    how many bytes were accepted; 0 at the end of the file.
  //   Throws     as write(), and as File::read_at().
  //   Canceled   throws; the piece may have been accepted.
  //   Borrows    `file` until it returns.
  //   Requires   no other file in progress.
  [[nodiscard]] Task<std::size_t> write_file(File& file, std::uint64_t offset,
                                             std::uint64_t bytes) {
    return core().write_file(file, offset, bytes);
  }

  // Sends all unsent bytes, then the end of the stream (the peer's read returns 0). Reads continue.
  //   Returns    once the peer's machine has acknowledged everything.
  //   Throws     Error when the connection breaks before that.
  //   Canceled   the unsent bytes and the end of the stream are still sent.
  //   Requires   no other finish in progress.
  [[nodiscard]] FinishOperation finish() { return FinishOperation(core()); }

  // Closes at once and drops unsent bytes; the peer sees a reset connection, even after finish().
  //   Requires   no operation in progress. Afterwards the stream is as if moved from.
  void reset();

  // Gives up sending: drops unsent bytes, and makes every current and future write throw `error`,
  // an errno value.
  void stop_sending(int error) { core().stop_sending(error); }

  // From now on no read waits: the current one, and every later one that finds no bytes, returns 0,
  // as if the peer had finished sending.
  void stop_receiving() { core().stop_receiving(); }

  // How long a destroyed stream may continue to send; kLinger by default. 0 drops unsent bytes.
  void set_linger(TimeSpan linger) { core().set_linger(linger); }

  // Breaks a TCP connection (ETIMEDOUT) if the peer has not accepted sent data for `span`, because
  // it has vanished or does not read. By default the kernel retransmits to a vanished peer for 15
  // minutes, and waits forever for one that does not read. No effect on Unix sockets.
  void set_user_timeout(TimeSpan span) { core().set_user_timeout(span); }

  // Returns    false for a stream that was moved from or reset.
  [[nodiscard]] bool connected() const { return core_ != nullptr; }

  // Returns    the peer's address, for logs: `10.0.0.7:7000`.
  [[nodiscard]] const std::string& peer_name() const { return core().name(); }

  // Returns    the socket's file descriptor, for options that have no function here; -1 in a
  //            simulation. It belongs to this stream: do not close it, read from it or write to it.
  [[nodiscard]] int descriptor() const { return core().transport().socket_descriptor(); }

  [[nodiscard]] bool is_encrypted() const { return &core().transport() != core_; }
  // Returns    what both sides have chosen from TlsOptions::protocols (ALPN); empty if nothing.
  [[nodiscard]] std::string protocol() const { return core().protocol(); }

  // Returns    whether the peer has proved with a certificate that it may use this DNS name. Always
  //            false without encryption, and if nobody asked for its certificate.
  [[nodiscard]] bool proves_name(std::string_view name) const { return core().proves_name(name); }

  // Returns    whom the peer's certificate was issued for, as a text such as
  //            `CN=client-1,O=example`; empty if it has sent none.
  [[nodiscard]] std::string peer_subject() const { return core().peer_subject(); }

  // An encrypted stream that ends between two records counts as finished from now on, also without
  // TLS's close_notify (see TlsStream). Many servers do not send it.
  void accept_end_without_mark() { core().accept_end_without_mark(); }

  // Returns    how many accepted bytes the kernel has not taken yet.
  [[nodiscard]] std::size_t unsent_bytes() const { return core().unsent_bytes(); }

  // Returns    how many accepted bytes the peer's machine has not acknowledged; the end of the
  //            stream counts as one byte. While this number falls, the peer is alive, however
  //            slowly it reads. 0 once the connection is broken. For a Unix socket: how many bytes
  //            the kernel has not taken.
  [[nodiscard]] std::size_t unacknowledged_bytes() { return core().unacknowledged_bytes(); }
  // Returns    what the kernel has sent and received; zeros unless this is a TCP connection.
  [[nodiscard]] SegmentCounts segment_counts() const { return core().transport().segment_counts(); }

  // After a fork(), both processes have this connection. With this, it is broken (ECANCELED) in the
  // new process, where nothing then disturbs the old one. The connections of HTTP and RPC are such.
  // A new process that begins a session at once, as daemon() does, keeps them.
  void leave_to_parent_after_fork() { core().leave_to_parent_after_fork(); }
  // Returns    whether it was made before a fork(), and this is the new process, which has not
  //            taken it over by using it. Destroying it then sends nothing.
  [[nodiscard]] bool is_inherited() const { return core().is_inherited(); }

  // Mechanism: accepts a short message without waiting, as a canceled write() does.
  void write_now(std::span<const std::byte> bytes) { core().write_now(bytes); }
  // Mechanism: begins to load into the processor's cache what a write will need.
  void prefetch() const {
    for (std::size_t at = 0; at < sizeof(StreamCore) + 64; at += 64)
      __builtin_prefetch(reinterpret_cast<const char*>(core_) + std::min(at, sizeof(StreamCore)));
  }
  // Mechanism: grows with each byte that arrives or is acknowledged, and begins again after 2^32.
  // It falls a little while the kernel has taken only a part of a write.
  [[nodiscard]] std::uint32_t traffic() { return core().transport().traffic(); }

  // Mechanism: asks the kernel whether the peer has finished sending, or the connection broke,
  // however much is unread. Always false in a simulation.
  [[nodiscard]] bool is_end_behind_input() { return core().transport().is_end_behind_input(); }

  // Mechanism: sets `event` when the peer has finished sending or the connection broke, even if
  // nobody reads then. Works until 64 KiB are unread: call it again when they have been read.
  //   Borrows    `event` until this is called with nullptr, which must be before the stream ends.
  void report_end_to(Event* event) { core().transport().report_end_to(event); }

  // Mechanism: gives the connection to a protocol above it (StreamLayer in core/stream_core.h).
  //   Requires   no operation in progress. Afterwards the stream is as if moved from.
  [[nodiscard]] StreamCore& give_core() {
    StreamCore& given = core();
    core_ = nullptr;
    return given;
  }

 protected:
  // Takes over the one reference to a back end's core.
  explicit Stream(StreamCore& core) : core_(&core) {}

  [[nodiscard]] StreamCore& core() const {
    CORACLE_CHECK(core_ != nullptr,
                  "a stream must be connected: this stream was moved from or reset");
    return *core_;
  }

 private:
  friend class AcceptOperation<Stream>;

  void close();

  StreamCore* core_ = nullptr;
};

}  // namespace coracle::net
