// Watches a descriptor with libuv: the one way in which sockets, pipes and the descriptors of other
// libraries wait. Included only within uv/ folders.
#pragma once

#include <uv.h>

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <coracle/runtime/core/forks.h>
#include <coracle/runtime/core/loop.h>

namespace coracle::runtime_detail::uv {

// Makes sure that libuv no longer waits for a descriptor whose handle was stopped or closed. Must
// be called before the descriptor is closed.
void leave_epoll(const uv_loop_t& uv, int descriptor);

// Is told when a watched descriptor is ready.
class PollSink {
 public:
  // Called on the loop's thread. After an error both are true: the next system call says what is
  // wrong. The loop then runs the fibers that have become ready.
  virtual void ready(bool readable, bool writable) = 0;
  // Called after close_later(), when nothing else on the stack uses the sink.
  virtual void closed() {}
  // Called after a fork(), in the new process, if it is being watched.
  virtual void forked() {}
  // Returns    what a user would call its object: "the connection 127.0.0.1:7000".
  [[nodiscard]] virtual std::string describe() const = 0;

 protected:
  PollSink() = default;
  PollSink(const PollSink&) = default;
  PollSink& operator=(const PollSink&) = default;
  ~PollSink() = default;
};

struct PollHandle;

// What all watches of a loop share.
class Polls {
 public:
  explicit Polls(uv_loop_t& uv) : uv_(uv) {}

  void serve(Loop& loop) {
    loop_ = &loop;
    uv_.data = this;
  }
  // Calls closed() where it is due. Must be called before each poll, which must not wait if this
  // returns true.
  bool report_closed();
  // Tells the sinks of a fork().
  void report_fork();
  // Returns    the sink of this handle of libuv; nullptr unless it is that of an open Poll.
  [[nodiscard]] const PollSink* sink_of(const uv_handle_t& any) const;
  // Closes the handles that are kept. libuv must run once more afterwards.
  //   Requires   that nothing is watched any more: libuv removes the number of each handle from
  //              epoll, whoever has it now.
  void close_kept();

 private:
  friend class Poll;
  friend struct PollHandle;

  uv_loop_t& uv_;
  Loop* loop_ = nullptr;
  unsigned forks_ = forks();  // that the sinks know of
  std::vector<PollSink*> closed_;
  // Handles of sockets that are closed now, by descriptor. Making one costs four system calls, and
  // the next socket usually gets the same number.
  std::vector<PollHandle*> kept_;
};

// The libuv handle of one descriptor. Lives until libuv has closed it. Each connection has one, so
// it is small: libuv stores the pointers to its PollSink and to Polls.
struct PollHandle {
  uv_poll_t poll{};  // first, so that its address is that of the handle
  int descriptor = -1;
  std::uint8_t events = 0;  // those that are wanted
  bool owns_descriptor = false;
  bool is_kept = false;  // for the next socket with this number

  [[nodiscard]] PollSink& sink() const { return *static_cast<PollSink*>(poll.data); }
  [[nodiscard]] Polls& polls() const { return *static_cast<Polls*>(poll.loop->data); }
  void start();
  void close();
  static void on_ready(uv_poll_t* poll, int status, int ready);
};

// An open descriptor that a loop watches.
class Poll {
 public:
  enum class Owner : bool { poll, somebody_else };

  Poll() = default;
  Poll(Poll&& other) noexcept : handle_(std::exchange(other.handle_, nullptr)) {}
  Poll& operator=(Poll&& other) noexcept {
    std::swap(handle_, other.handle_);
    return *this;
  }
  ~Poll() { close(); }

  // Begins to watch a descriptor, and makes it non-blocking.
  //   Returns    0, or an errno value: EPERM if it never blocks (a file). Then the descriptor is
  //              closed, unless somebody else owns it.
  [[nodiscard]] int open(Polls& polls, int descriptor, Owner owner = Owner::poll);
  // The same for a new socket, which must be non-blocking already.
  [[nodiscard]] int open_socket(Polls& polls, int descriptor);
  [[nodiscard]] bool is_open() const { return handle_ != nullptr; }
  // Returns    -1 after close().
  [[nodiscard]] int descriptor() const { return is_open() ? handle_->descriptor : -1; }

  // Whom to tell. Must be set before the first watch().
  void set_sink(PollSink& sink);
  // Reports each pass of the loop in which the descriptor is ready in one of these ways, until the
  // next call. A change costs system calls, so leave on what will be needed again. Has no effect
  // after close().
  void watch(bool readable, bool writable);

  // Closes the descriptor. The sink can be destroyed at once.
  void close();
  // The same, and later calls the sink's closed().
  void close_later();

 private:
  PollHandle* handle_ = nullptr;
};

}  // namespace coracle::runtime_detail::uv
