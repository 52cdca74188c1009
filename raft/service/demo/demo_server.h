// One server of the demo: a separate process with its own port and data directory.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <coracle/net/host_port.h>
#include <coracle/raft/service/ask/server_status.h>
#include <coracle/raft/service/demo/demo_log.h>
#include <coracle/raft/service/view/live_view.h>
#include <coracle/runtime/condition.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/process.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/task_group.h>

namespace coracle::raft::service_detail {

class DemoServer {
 public:
  enum class State : std::uint8_t { up, down, paused };

  // `program` is the path of `coracle`, `arguments` are those of `coracle serve` for this server.
  // `news` is notified whenever the process logs something, or ends. `view` learns what happens to
  // it.
  //   Borrows    `log`, `view` and `news` for its lifetime.
  DemoServer(std::uint64_t id, const net::HostPort& address, std::string program,
             std::vector<std::string> arguments, DemoLog& log, LiveView& view, Condition& news)
      : id_(id),
        address_(address),
        program_(std::move(program)),
        arguments_(std::move(arguments)),
        log_(log),
        view_(view),
        news_(news) {}
  DemoServer(const DemoServer&) = delete;
  DemoServer& operator=(const DemoServer&) = delete;

  [[nodiscard]] std::uint64_t id() const { return id_; }
  [[nodiscard]] const net::HostPort& address() const { return address_; }
  [[nodiscard]] State state() const { return state_; }

  // Arguments for its next starts, in addition to those above.
  void set_timing(std::vector<std::string> timing) { timing_ = std::move(timing); }
  void replace_argument(const std::string& old, const std::string& next) {
    std::ranges::replace(arguments_, old, next);
  }

  // Starts the process, and a task in `group` that prints its log until the process ends.
  //   Throws     Error when the process cannot be started.
  //   Requires   state() == down; a group that ends before this server.
  void start(TaskGroup& group);

  // Sends SIGKILL, and returns once the process has ended.
  //   Requires   state() != down.
  [[nodiscard]] Task<> kill();

  // The same, for use after the group that the server was started in has ended. Does nothing if the
  // server is down.
  [[nodiscard]] Task<> shut_down();

  // Sends SIGTERM, and returns once the process has ended: a leader hands over first.
  //   Requires   state() == up.
  [[nodiscard]] Task<> stop();

  // Send SIGSTOP and SIGCONT.
  //   Requires   state() == up for pause(), state() == paused for resume().
  void pause();
  void resume();

  // Returns    `node=1 pid=123 state=up`: only what is known without asking the server.
  [[nodiscard]] std::string describe() const;

  // Asks the process for its status.
  //   Returns    nullopt if it is not up, or does not answer.
  [[nodiscard]] Task<std::optional<ServerStatus>> status();

 private:
  [[nodiscard]] Task<> watch();

  std::uint64_t id_;
  net::HostPort address_;
  std::string program_;
  std::vector<std::string> arguments_;
  std::vector<std::string> timing_;
  DemoLog& log_;
  LiveView& view_;
  Condition& news_;
  State state_ = State::down;
  bool killed_ = false;
  std::optional<Process> process_;
  coracle::Event ended_;
};

}  // namespace coracle::raft::service_detail
