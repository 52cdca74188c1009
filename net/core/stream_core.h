// The part of every stream that does not depend on the back end: buffering, order of writes,
// persistent errors, linger. A back end derives from StreamCore and implements its few virtual
// functions. Mechanism; users read stream.h.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <coracle/net/segment_counts.h>
#include <coracle/runtime/core/forks.h>
#include <coracle/runtime/core/leaf.h>
#include <coracle/runtime/core/timer_heap.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/time.h>

namespace coracle {
class Event;
class File;
}  // namespace coracle

namespace coracle::net {

struct Statistics;
class Stream;
class StreamCore;
class StreamLayer;

class [[nodiscard]] ReadOperation final : public runtime_detail::Leaf {
 public:
  static constexpr bool kSelectable = true;
  static constexpr bool kIsPolled = true;

  ReadOperation(StreamCore& core, std::span<std::byte> buffer) : core_(&core), buffer_(buffer) {}

  bool try_complete();
  void start();
  [[nodiscard]] std::size_t take() const;
  void on_cancel() override;
  void on_tear_down() override;
  [[nodiscard]] const char* waits_for() const override { return "bytes to read"; }

 private:
  friend class StreamCore;

  StreamCore* core_;
  std::span<std::byte> buffer_;  // in the end, the part of it that was filled
};

class [[nodiscard]] WriteOperation final : public runtime_detail::Leaf {
 public:
  WriteOperation(StreamCore& core, std::span<const std::byte> bytes)
      : core_(&core), bytes_(bytes) {}

  bool try_complete();
  void start();
  void take() const;
  void canceled_at_once();
  void on_cancel() override;
  void on_tear_down() override;
  [[nodiscard]] const char* waits_for() const override { return "room to write"; }

 private:
  friend class StreamCore;

  bool failed_ = false;  // first, because there is room for it after the members of Leaf
  StreamCore* core_;
  std::span<const std::byte> bytes_;  // those that are left
};

class [[nodiscard]] FinishOperation final : public runtime_detail::Leaf,
                                            private runtime_detail::TimerNode {
 public:
  explicit FinishOperation(StreamCore& core) : core_(&core) {}
  FinishOperation(FinishOperation&& other) noexcept : core_(other.core_) {}
  FinishOperation& operator=(FinishOperation&&) = delete;

  bool try_complete();
  void start();
  void take() const;
  void canceled_at_once();
  void on_cancel() override;
  void on_tear_down() override;
  [[nodiscard]] const char* waits_for() const override {
    return "the peer to acknowledge everything";
  }

 private:
  friend class StreamCore;

  // Checks whether the peer has acknowledged everything; if not, checks again later.
  void look();
  void end();
  void stop();
  void expired() override { look(); }

  StreamCore* core_;
  Duration pause_{};
};

// One connection. Made by a back end; owned by the one Stream that refers to it, and after that by
// itself, until its handle is closed.
class StreamCore {
 public:
  // The most bytes that the stream buffers before the user has read them, or the kernel has taken
  // them (not counting canceled writes).
  static constexpr std::size_t kReadBufferBytes = 64 * 1024;
  static constexpr std::size_t kHighWaterBytes = 64 * 1024;

  explicit StreamCore(std::string name);
  StreamCore(const StreamCore&) = delete;
  StreamCore& operator=(const StreamCore&) = delete;

  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] std::size_t unsent_bytes() const;
  [[nodiscard]] std::size_t unacknowledged_bytes();
  void set_linger(Duration linger) { linger_max_ = linger; }
  // For TCP only (RFC 5482).
  virtual void set_user_timeout(Duration /*span*/) {}
  // For TCP only: acknowledges what has arrived, without waiting for an answer to carry that.
  virtual void acknowledge_now() {}
  [[nodiscard]] virtual SegmentCounts segment_counts() const { return {}; }
  // The core that has the socket: another one if this one encrypts.
  [[nodiscard]] virtual StreamCore& transport() { return *this; }
  // As Stream::proves_name().
  [[nodiscard]] virtual bool proves_name(std::string_view /*name*/) const { return false; }
  // As in Stream.
  [[nodiscard]] virtual std::string peer_subject() const { return {}; }
  [[nodiscard]] virtual std::string protocol() const { return {}; }
  virtual void accept_end_without_mark() {}
  void report_end_to(Event* event);
  [[nodiscard]] Task<std::size_t> write_file(File& file, std::uint64_t offset, std::uint64_t bytes);
  void stop_sending(int error) {
    if (write_error_ == 0) fail_sending(error);
  }
  void stop_receiving();
  void leave_to_parent_after_fork();
  [[nodiscard]] bool is_inherited() const { return forks() > 0 && lineage_ != lineage(); }
  void write_now(std::span<const std::byte> bytes);
  [[nodiscard]] std::uint32_t traffic();
  [[nodiscard]] virtual bool is_end_behind_input() const { return false; }

  // The Stream was destroyed: continues to send for at most the linger time, then closes.
  void release();
  // Closes at once, with a reset.
  void abort();

 protected:
  virtual ~StreamCore();

  // Includes this stream and its bytes in the loop's statistics. For a connection of the kernel,
  // but not for a stream on top of another one, such as an encrypted one.
  void count_as_connection(Statistics& statistics);

  [[nodiscard]] Loop& loop() const { return loop_; }

  // --- called by the back end --------------------------------------------------------------
  // Returns where to put the next bytes: the waiting reader's buffer, else the stream's own. Empty
  // if the reader was served in this pass and has not come back: ask again in the next pass.
  [[nodiscard]] std::span<std::byte> provide_buffer();
  // `bytes` bytes were put into the buffer from provide_buffer().
  void received(std::size_t bytes);
  // The peer has finished (0), or the connection broke (an errno value).
  void ended(int error);
  // The bytes given to flush(), until flushed() is called; then empty.
  [[nodiscard]] std::span<const std::byte> in_flush() const {
    if (!flushing_) return {};
    return {outgoing_->chunk.get(), outgoing_->chunk_bytes};
  }
  // The kernel has taken the bytes given to flush() (0), or the connection broke (an errno value).
  void flushed(int error);
  // shut_down() has finished.
  void shut_down_done(int error);
  // The kernel has room, and nothing is in flush().
  //   Returns    whether a file has waited for that.
  bool has_room_for_file();
  // The loop goes on in a new process.
  void go_on_after_fork();

  // --- implemented by the back end ----------------------------------------------------------
  virtual void start_reading() = 0;
  virtual void stop_reading() = 0;
  // Offers bytes to the kernel. Returns how many it took (0 when it is full), or -errno.
  virtual std::ptrdiff_t try_write(std::span<const std::byte> bytes) = 0;
  // Writes all of `bytes`, which stay valid until it calls flushed().
  virtual void flush(std::span<const std::byte> bytes) = 0;
  // Sends the end of the stream, then calls shut_down_done().
  virtual void shut_down() = 0;
  // How many sent bytes the peer's machine has not acknowledged, or -errno.
  virtual std::ptrdiff_t unacknowledged() = 0;
  // Closes the connection, normally or with a reset, and deletes this when the handle is closed.
  virtual void close(bool with_reset) = 0;
  // From now on the loop must not end before this stream is closed.
  virtual void linger_begins() = 0;
  // Whether shut_down() must run before a close: to the peer, the end of a connection is not
  // enough.
  [[nodiscard]] virtual bool must_send_end() const { return false; }
  // How many accepted bytes the back end itself has buffered.
  [[nodiscard]] virtual std::size_t buffered_below() const { return 0; }
  // For a back end whose kernel can send files: asks for a call of has_room_for_file().
  //   Returns    false if it cannot.
  [[nodiscard]] virtual bool await_room_for_file() { return false; }
  // Has the kernel send a part of a file, unless that would wait for a disk.
  //   Returns    how many bytes it took; 0 for any kind of failure.
  virtual std::size_t try_write_file(int /*file*/, std::uint64_t /*offset*/,
                                     std::size_t /*bytes*/) {
    return 0;
  }

  // For a back end that stops reading when a read has got its bytes: the next one starts it again.
  void reading_stopped() { reading_ = false; }
  // The buffer of the waiting read; empty if there is none.
  [[nodiscard]] std::span<std::byte> waiting_buffer() const;
  // Completes the waiting read, whose buffer has got `bytes` bytes. For a core above a connection,
  // which has already counted what arrived; others call received().
  void complete_read(std::size_t bytes);
  // Translates the errno value of a broken connection into an Error.
  [[noreturn]] virtual void throw_broken(int error, const char* operation) const;

 private:
  friend class ReadOperation;
  friend class WriteOperation;
  friend class FinishOperation;
  friend class Stream;
  friend class StreamLayer;

  // Bytes of a write that the kernel has not taken yet.
  struct Unsent {
    std::span<const std::byte> rest;     // of `owned`, or of the writer's own buffer
    std::unique_ptr<std::byte[]> owned;  // set once the stream has accepted the rest
    WriteOperation* writer;              // the waiting write; null once accepted
  };
  // What the kernel has not taken yet. Exists only while there is something.
  struct Outgoing {
    std::vector<Unsent> unsent;
    std::unique_ptr<std::byte[]> chunk;  // the bytes of flush()
    std::size_t chunk_bytes = 0;
  };
  // Bytes that arrived while no fiber was reading.
  struct ReadAhead {
    std::size_t begin = 0;
    std::size_t end = 0;
    std::array<std::byte, kReadBufferBytes> bytes;
  };
  // Sends the rest after the Stream was destroyed.
  struct Linger final : runtime_detail::TimerNode {
    Linger(StreamCore& stream, TimePoint latest) : core(stream), end(latest) {}
    void expired() override { core.linger_expired(); }

    StreamCore& core;
    const TimePoint end;
  };
  enum class Sending : std::uint8_t { open, finishing, shutting_down, shut_down };

  // As Stream::descriptor(), for a core that has the socket.
  [[nodiscard]] virtual int socket_descriptor() const { return -1; }

  [[nodiscard]] bool read_at_once(ReadOperation& reader);
  // Moves bytes that arrived while nobody was reading.
  std::size_t take_buffered(std::span<std::byte> into);
  [[nodiscard]] bool write_at_once(WriteOperation& writer);
  void enqueue(WriteOperation& writer);
  void add_unsent(Unsent unsent);
  [[nodiscard]] bool has_unsent() const {
    return flushing_ || (outgoing_ != nullptr && !outgoing_->unsent.empty());
  }
  void accept_rest(Unsent& unsent);
  // As try_write(), and counts the bytes.
  std::ptrdiff_t send_now(std::span<const std::byte> bytes);
  void count_sent(std::size_t bytes);
  // Takes all of `bytes`: offers them to the kernel, and keeps the rest.
  void accept(std::span<const std::byte> bytes);
  void keep(std::span<const std::byte> bytes);
  void accept_canceled(WriteOperation& writer);
  void forget(const WriteOperation& writer);
  void send_more();
  void flush_chunk();
  void release_writers();
  void begin_finish();
  void begin_linger();
  void linger_on();
  void fail_sending(int error);
  void close_now(bool with_reset);
  void linger_expired();
  // Limits what one read takes, so that no stream keeps the others waiting.
  [[nodiscard]] std::span<std::byte> turn_of(std::span<std::byte> buffer) const;
  void count_input(std::size_t bytes);
  // Offers bytes to the kernel if nothing is waiting before them.
  //   Returns    those that it did not take.
  [[nodiscard]] std::span<const std::byte> offer(std::span<const std::byte> bytes);

  // Called first by each operation. Fails a check on any thread but that of the loop.
  void begin_operation();
  void use_inherited();

  // The members that each read and write uses come first, close together.
  Loop& loop_;
  std::unique_ptr<StreamLayer> layer_;  // uses this connection instead of a Stream
  ReadOperation* reader_ = nullptr;
  std::uint32_t served_in_pass_ = 0;
  std::uint32_t bytes_in_pass_ = 0;  // received in the pass `served_in_pass_`
  std::unique_ptr<ReadAhead> read_ahead_;
  std::unique_ptr<Outgoing> outgoing_;
  Statistics* statistics_ = nullptr;  // set if it counts as a connection
  int read_error_ = 0;
  int write_error_ = 0;
  std::uint32_t traffic_ = 0;
  unsigned lineage_ = lineage();
  bool read_ended_ = false;
  bool receiving_stopped_ = false;  // reads do not wait any more
  bool reading_ = false;
  bool flushing_ = false;
  bool closed_ = false;
  bool stays_with_parent_ = false;
  Sending sending_ = Sending::open;

  std::string name_;
  FinishOperation* finisher_ = nullptr;
  Event* end_ = nullptr;            // see report_end_to()
  Event* room_for_file_ = nullptr;  // while a file waits
  Duration linger_max_;
  std::unique_ptr<Linger> linger_;  // set once the Stream was destroyed
};

// A protocol between a connection and its Stream, such as TLS: it takes over the connection's core,
// and usually is a StreamCore itself, the one that the new Stream refers to. The connection's core
// owns it, and destroys it when the handle is closed.
class StreamLayer {
 public:
  StreamLayer(const StreamLayer&) = delete;
  StreamLayer& operator=(const StreamLayer&) = delete;
  virtual ~StreamLayer() = default;

 protected:
  // `below` has no operation in progress. Bytes that it has read ahead are left there: see
  // read_ahead().
  explicit StreamLayer(StreamCore& below) : below_(below) {}
  // Must be called once, when the layer is complete: from then on the connection owns it.
  void take_over() { below_.layer_.reset(this); }

  // --- events of the connection, called only between take_over() and close_below() -----------
  // Returns where to put the next bytes. Empty: ask again in the next pass.
  [[nodiscard]] virtual std::span<std::byte> buffer_for_below() = 0;
  // `bytes` bytes were put there.
  virtual void arrived(std::size_t bytes) = 0;
  // The peer has finished (0), or the connection broke (an errno value).
  virtual void ended_below(int error) = 0;
  // The kernel has taken everything that was sent (0), or the connection broke.
  virtual void flushed_below(int error) = 0;
  // finish_below() has sent the end of the stream (0), or the connection broke.
  virtual void finished_below(int error) = 0;

  // --- what it does with the connection ------------------------------------------------------
  // Moves bytes that the connection had read ahead into `into`.
  [[nodiscard]] std::size_t read_ahead(std::span<std::byte> into) {
    return below_.take_buffered(into);
  }
  // If the connection has ended already, reports that again.
  void start_reading_below();
  void stop_reading_below();
  // Sends all of `bytes`; copies what the kernel does not take now.
  //   Returns    0, or an errno value.
  [[nodiscard]] int send_below(std::span<const std::byte> bytes);
  // Returns whether sent bytes still wait for the kernel: flushed_below() will follow.
  [[nodiscard]] bool is_full_below() const;
  void finish_below() { below_.begin_finish(); }
  // As StreamCore::unacknowledged(), with what waits for the kernel.
  [[nodiscard]] std::ptrdiff_t unacknowledged_below();
  void linger_below() { below_.linger_begins(); }
  // Closes the connection, which then destroys this layer.
  void close_below(bool with_reset) { below_.close_now(with_reset); }
  [[nodiscard]] StreamCore& below() const { return below_; }

 private:
  friend class StreamCore;

  StreamCore& below_;
};

}  // namespace coracle::net
