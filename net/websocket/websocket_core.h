// One WebSocket after its handshake, on either side. The handler runs beside one task that reads;
// another task exists only while frames wait.
#pragma once

#include <exception>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <coracle/net/core/held_bytes.h>
#include <coracle/net/stream.h>
#include <coracle/net/websocket.h>
#include <coracle/net/websocket/frames.h>
#include <coracle/net/websocket/handshake.h>
#include <coracle/runtime/condition.h>
#include <coracle/runtime/mutex.h>
#include <coracle/runtime/task_group.h>

namespace coracle::net {

class WebSocketCore final : private runtime_detail::TimerNode {
 public:
  // `early`: what has arrived after the handshake. `held` and `reserved`: for a server; the second
  // is what HttpRequest::reserve_response() gets.
  //   Borrows    `stream`, `options`, `held` and `reserved` for its lifetime.
  WebSocketCore(Stream& stream, std::string early, WebSocketTerms terms,
                const WebSocketOptions& options, HeldShares* held = nullptr,
                HeldBytes::Part* reserved = nullptr);
  ~WebSocketCore();

  // Runs the handler, and closes the WebSocket.
  //   Throws     what the handler throws.
  //   Canceled   sends 1001 without waiting, and throws.
  [[nodiscard]] Task<> run(const WebSocketHandler& handler);

  // Returns    whether this exception is what an operation has thrown because of the peer.
  [[nodiscard]] bool has_caused(const std::exception_ptr& thrown) const {
    return thrown == failure_ || thrown == refusal_;
  }
  // Returns    whether the peer was given up, so that nothing is worth sending.
  [[nodiscard]] bool has_given_up() const { return has_timed_out_ && unacknowledged_ > 0; }

  // See WebSocket.
  [[nodiscard]] Task<std::optional<WebSocketMessage>> receive();
  [[nodiscard]] Task<> send(Opcode opcode, std::string_view payload);
  [[nodiscard]] Task<> send(const WebSocketBroadcast& message);
  bool post(const WebSocketBroadcast& message, bool may_write = true);
  void close(int code, std::string_view reason);

 private:
  friend class WebSocket;
  friend class WebSocketGroup;
  class Sender;
  struct Frame {
    std::shared_ptr<const std::string> bytes{};
    HeldBytes::Part room{};      // in the memory of the server
    std::size_t in_backlog = 0;  // what it counts there
  };

  // Senders that wait queue here for `advanced_`, so that a write wakes only the first.
  struct Queues {
    Mutex for_write;
    Mutex for_memory;
  };

  // websocket_core.cc: the life of the connection
  [[nodiscard]] Task<> end_reading(FrameReader::Found found, std::exception_ptr failure);
  [[nodiscard]] Task<> answer_end(bool is_closed);
  [[nodiscard]] Task<> await_handler();
  [[nodiscard]] Task<> await_end_of_stream();
  void expired() override;
  void look_again();
  void count_held();
  [[nodiscard]] Duration patience_with_handler() const;
  [[nodiscard]] Task<> end_other_tasks();

  // websocket_receiving.cc
  [[nodiscard]] Task<> read_until_end();
  [[nodiscard]] Task<> pause_reading(FrameReader::Found found);
  [[nodiscard]] FrameReader::Found read_frame();
  [[nodiscard]] WebSocketMessage take_from_inbox();
  [[nodiscard]] bool prepare_buffer();
  [[nodiscard]] std::span<std::byte> room() { return std::as_writable_bytes(std::span(buffer_)); }
  [[nodiscard]] Task<> read_while_busy();
  void accept_input(std::size_t bytes);
  [[nodiscard]] Task<> await_room();
  [[nodiscard]] bool needs_room() const;

  // websocket_sending.cc
  [[nodiscard]] std::optional<MaskKey> next_mask();
  [[nodiscard]] Task<> write_backlog();
  [[nodiscard]] Task<> send_pong(std::string_view payload);
  void enqueue(Frame frame, bool is_awaited = false);
  [[nodiscard]] Task<> send_in_turn(Frame frame);
  [[nodiscard]] Task<HeldBytes::Part> await_memory(std::string_view payload);
  [[nodiscard]] Queues& queues();
  [[nodiscard]] Task<> await_closing();
  [[nodiscard]] Task<> await_written(std::uint64_t frame);
  [[nodiscard]] const std::string& bytes_for(const WebSocketBroadcast& message) const;
  [[nodiscard]] std::optional<Frame> frame_for(const WebSocketBroadcast& message);
  void drop_peer(int code, std::string_view reason);
  void write_now(std::string_view frame);
  [[noreturn]] void refuse_to_send();

  // A broadcast touches only these:
  Stream& stream_;
  TaskGroup* group_ = nullptr;
  std::uint64_t written_ = 0;         // since the timer has last looked
  std::uint64_t posted_in_pass_ = 0;  // of the loop
  bool is_closing_ = false;           // nothing more is sent
  bool writes_backlog_ = false;
  const WebSocketTerms terms_;

  HeldShares* const held_;
  HeldBytes::Part* const reservation_;
  const WebSocketOptions& options_;
  runtime_detail::TimerHeap& timers_ = Loop::current().timers();

  FrameReader reader_;
  std::string buffer_;
  std::span<char> input_;  // its unread part
  std::size_t work_ = 0;   // since other tasks had a turn: a few bytes can inflate to many
  std::list<WebSocketMessage> inbox_;
  std::size_t inbox_bytes_ = 0;
  std::size_t handled_bytes_ = 0;  // of the last message, until the handler asks for the next
  std::size_t reserved_ = 0;       // of the memory of the server, for the message that is arriving
  bool was_full_ = false;
  int receivers_ = 0;
  std::uint64_t received_ = 0;  // calls of receive()
  Condition arrived_;           // for receivers
  Condition changed_;           // for the reading task

  std::list<Frame> backlog_;
  std::size_t backlog_bytes_ = 0;
  std::size_t unsent_pongs_ = 0;
  std::vector<MaskKey> masks_;
  std::uint64_t enqueued_ = 0;  // frames of the backlog
  std::uint64_t finished_ = 0;
  std::uint64_t last_kept_ = UINT64_MAX;  // later ones were dropped
  int senders_ = 0;
  Condition advanced_;
  std::unique_ptr<Queues> queues_;  // once a sender has waited

  // Since the timer has last looked:
  std::size_t unacknowledged_ = 0;
  bool has_heard_ = true;
  bool is_paused_ = false;
  int silent_looks_ = 0;
  TimePoint read_at_ = now();  // when the peer was last seen reading, or had nothing to read

  TimePoint closed_at_{};
  bool has_timed_out_ = false;
  bool has_handler_ended_ = false;
  int close_code_ = 0;  // of the peer; then nothing more arrives
  std::string close_reason_;
  std::exception_ptr failure_;
  std::exception_ptr refusal_;
};

struct WebSocketBroadcast::Frames {
  Frames(Opcode kind, std::string_view data)
      : opcode(kind),
        plain(make_frame(kind, data)),
        payload(std::string_view(plain).substr(plain.size() - data.size())) {}

  const Opcode opcode;
  const std::string plain;
  const std::string_view payload;
  std::string compressed;  // once somebody needs it
  std::unique_ptr<Mutex> compressing;
};

}  // namespace coracle::net
