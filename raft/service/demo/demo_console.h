// The commands of the demo, which come from the terminal or from its page in the browser. To add
// one, write a function for it and list it in the table at the end of demo_console.cc.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include <coracle/raft/service/demo/demo_cluster.h>
#include <coracle/raft/service/demo/demo_log.h>
#include <coracle/raft/service/typed/definition.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/task_group.h>

namespace coracle::raft::service_detail {

class DemoConsole {
 public:
  // Passes each line of an answer to `answer`, and starts servers in `group`.
  //   Borrows    everything for its lifetime.
  DemoConsole(const Definition& service, DemoCluster& cluster, DemoLog& log, TaskGroup& group,
              std::function<void(std::string_view line)> answer);

  // Returns    the commands, one per line, each with what it does.
  [[nodiscard]] static std::string help(const Definition& service);

  // Starts every server.
  void start_all();

  // Reads commands from standard input until `quit` or its end.
  [[nodiscard]] Task<> read_commands();

  // Executes one line. Ignores empty lines and lines that start with `#`.
  //   Returns    false after `quit`.
  //   Borrows    `line` until it returns.
  [[nodiscard]] Task<bool> execute(std::string_view line);

 private:
  using Arguments = std::span<const std::string_view>;  // their number fits the command's usage
  struct Command;
  static std::vector<Command> commands(const Definition& service);

  [[nodiscard]] Task<> show_status(Arguments none);
  [[nodiscard]] Task<> wait_leader(Arguments timeout);
  [[nodiscard]] Task<> kill(Arguments which);
  [[nodiscard]] Task<> stop(Arguments which);
  [[nodiscard]] Task<> start(Arguments number);
  [[nodiscard]] Task<> add(Arguments none);
  [[nodiscard]] Task<> remove(Arguments which);
  [[nodiscard]] Task<> transfer(Arguments number);
  [[nodiscard]] Task<> pause(Arguments which);
  [[nodiscard]] Task<> resume(Arguments number);
  [[nodiscard]] Task<> stall_disk(Arguments which);
  [[nodiscard]] Task<> stall_apply(Arguments which);
  [[nodiscard]] Task<> unstall(Arguments which);
  [[nodiscard]] Task<> cut(Arguments two_servers);
  [[nodiscard]] Task<> slow(Arguments two_servers_and_delay);
  [[nodiscard]] Task<> heal(Arguments two_servers_or_none);
  [[nodiscard]] Task<> set_timing(Arguments election_timeout);
  [[nodiscard]] Task<> run_trials(Arguments count);
  [[nodiscard]] Task<> show_tasks(Arguments number);
  [[nodiscard]] Task<> call(Arguments method_and_request);
  [[nodiscard]] Task<> run_own(const DemoCommand& command, Arguments arguments);
  [[nodiscard]] Task<> set_load(Arguments on_or_off);
  [[nodiscard]] Task<> set_log(Arguments detail);
  [[nodiscard]] Task<> show_help(Arguments none);
  [[nodiscard]] Task<> quit(Arguments none);

  // Returns    the server with this number, or the leader for `leader`; nullptr if there is none,
  //            after printing that.
  [[nodiscard]] DemoServer* find(std::uint64_t number) const;
  [[nodiscard]] Task<DemoServer*> find_or_leader(std::string_view which);

  // Stalls a server's disk or its apply(), or ends that; nothing leaves it as it is.
  [[nodiscard]] Task<> stall(std::string_view which, std::optional<bool> disk,
                             std::optional<bool> apply);

  // Runs an operator's command, and prints its answer, or why it failed.
  template <class Act>
  Task<bool> operate(Act act);
  // Prints the server's state: after a change, or because the command does not fit it.
  void show(const DemoServer& server, std::string_view note = {}) const;
  // Gives `fault` to the link between the first two of `ends`, and answers with its `state`.
  [[nodiscard]] Task<> set_link(Arguments ends, LinkFault fault, std::string state);

  const Definition& service_;
  DemoCluster& cluster_;
  DemoLog& log_;
  TaskGroup& group_;
  const std::function<void(std::string_view line)> answer_;
  bool quit_ = false;
};

}  // namespace coracle::raft::service_detail
