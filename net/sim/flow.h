// One direction of a simulated TCP connection: its bytes, which of them are on the wire, which have
// arrived, and which of those the sender knows about. Mechanism.
//
// Positions count the octets of the stream like TCP's sequence numbers: 0 is the SYN, the bytes
// start at 1, and the FIN comes last.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include <coracle/net/sim/byte_queue.h>
#include <coracle/runtime/core/ring_buffer.h>
#include <coracle/runtime/sim/agenda.h>
#include <coracle/runtime/time.h>

namespace coracle::net::sim {

class Connection;
class Endpoint;
class Path;

using Position = std::uint64_t;

// Usually a segment costs only one Happening, its arrival. Acknowledgements, which also carry the
// end of the receiver's window, are stored with their time of arrival. They are processed only when
// the sender needs them: when it wants to write, or waits for them (is_awaiting_acks). The
// retransmission timer runs only after something was lost in one of the two directions.
class Flow {
 public:
  static constexpr std::size_t kSendBufferBytes = 256 * 1024;  // unacknowledged bytes included
  static constexpr std::size_t kReceiveBufferBytes = 256 * 1024;

  // `there` carries the segments, `back` the acknowledgements.
  Flow(Connection& connection, Endpoint& sender, Endpoint& receiver, Path& there, Path& back);
  Flow(const Flow&) = delete;
  Flow& operator=(const Flow&) = delete;
  ~Flow();

  // ---- The sender's kernel ----
  // Sends the SYN, or the SYN that answers one.
  void open() { transmit(); }
  // Takes as many bytes as fit into the send buffer, and returns how many.
  std::size_t write(std::span<const std::byte> bytes);
  // Sends the FIN after all bytes.
  void finish();
  [[nodiscard]] bool finished() const { return fin_; }
  // Returns    how many bytes fit into the send buffer.
  [[nodiscard]] std::size_t room();
  // Turns calls of Endpoint::made_room() on or off, which happen when acknowledgements arrive.
  void await_room(bool on);
  // Returns    how many octets (bytes and FIN) are not known to have arrived.
  [[nodiscard]] Position unacknowledged();
  [[nodiscard]] bool opened() const { return acknowledged_ > 0; }
  // Sends a reset after everything that is on the wire.
  void reset();
  // The sender's end is gone: nothing more is sent, but segments on the wire still arrive.
  void stop();
  // Sends everything that may be sent now. Must be called when the sender's phase has changed.
  void transmit();

  // ---- The receiver's kernel ----
  [[nodiscard]] std::size_t readable() const;
  [[nodiscard]] bool at_end() const { return fin_ && delivered_ == end(); }
  //   Requires   into.size() <= readable().
  void read(std::span<std::byte> into);

  // ---- Faults ----
  // `there` was cut: segments on the wire are lost. `back` was cut: acknowledgements are lost.
  void lose_segments();
  void lose_acks();
  // The receiver may have forgotten the connection without notifying the sender, which therefore
  // sends unacknowledged segments again.
  void suspect();

  [[nodiscard]] const Path& there() const { return there_; }

 private:
  struct Segment {
    Position begin;
    Position end;
    Position ack;   // acknowledges the other direction, as in every segment
    Position edge;  // the end of the other direction's window
    TimePoint arrival;
    bool is_reset;
  };
  struct Ack {
    Position position;
    Position edge;
    TimePoint arrival;
  };
  // After a loss nothing is sent until the timer has expired (lost), and then one segment at a time
  // until one is acknowledged (probing).
  enum class Recovery : std::uint8_t { none, lost, probing };

  class Arrival final : public coracle::sim::Happening {
   public:
    explicit Arrival(Flow& flow) : flow_(flow) {}

   private:
    void expired() override { flow_.arrive(); }
    Flow& flow_;
  };
  class Look final : public coracle::sim::Happening {
   public:
    explicit Look(Flow& flow) : flow_(flow) {}

   private:
    void expired() override { flow_.look(); }
    Flow& flow_;
  };

  [[nodiscard]] TimePoint now() const;
  [[nodiscard]] Position end() const { return written_ + (fin_ ? 1 : 0); }
  [[nodiscard]] Position limit() const;
  [[nodiscard]] Position window_edge() const { return read_ + kReceiveBufferBytes; }
  [[nodiscard]] std::size_t bytes_between(Position begin, Position end) const;
  [[nodiscard]] Flow& other() const;

  bool send(Position begin, Position end, bool is_reset);
  void launch(const Segment& segment);
  void lose(Position begin);
  void arrive();
  void receive(const Segment& segment);
  void deliver(const Segment& segment);
  void send_ack();
  void ack_lost();
  void settle();
  void acknowledge(Position position, Position edge);
  [[nodiscard]] bool is_awaiting_acks() const;
  void plan_look();
  void look();
  void start_timer();
  void retransmit();
  [[nodiscard]] Duration timeout() const;
  [[nodiscard]] int retries_max() const;
  void trace(std::string_view event, std::size_t bytes) const;
  void note_drop(std::string_view why, Position begin, Position end) const;

  Connection& connection_;
  Endpoint& sender_;
  Endpoint& receiver_;
  Path& there_;
  Path& back_;

  // The bytes from read_ on. Earlier ones are no longer needed, even if not yet acknowledged.
  ByteQueue bytes_;
  bool fin_ = false;
  Position written_ = 1;
  Position transmitted_ = 0;  // where to continue sending; goes back after a loss
  Position sent_ = 0;         // the highest position ever sent
  Position acknowledged_ = 0;
  Position edge_ = 1 + kReceiveBufferBytes;
  bool awaits_room_ = false;

  runtime_detail::RingBuffer<Segment> segments_;  // in transit, in the order of sending
  runtime_detail::RingBuffer<Ack> acks_;
  Arrival arrival_{*this};

  Position delivered_ = 0;
  Position read_ = 1;
  Position advertised_ = 1 + kReceiveBufferBytes;

  Recovery recovery_ = Recovery::none;
  bool timer_runs_ = false;
  int retries_ = 0;
  TimePoint retransmit_at_{};
  Look look_{*this};
};

}  // namespace coracle::net::sim
