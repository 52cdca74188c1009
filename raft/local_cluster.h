// Servers on this machine, each a process of this program (program.h): those of `demo`, or of a
// test with real processes.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include <coracle/raft/client.h>
#include <coracle/raft/server_status.h>
#include <coracle/raft/timing_flags.h>
#include <coracle/runtime/task_group.h>

namespace coracle::raft::service_detail {
class DemoCluster;
}

namespace coracle::raft {

// Its servers have the ids 1 to size(), and each function requires one of these.
class LocalCluster {
 public:
  // Runs `use` with a new cluster in a temporary directory. No server runs yet.
  //   Returns    when `use` has, the processes are killed, and the directory is removed.
  //   Throws     what `use` throws; Error when there are no free ports, or the disk fails.
  //   Canceled   cleans up, and throws.
  //   Requires   with GCC 12, a function that owns nothing.
  [[nodiscard]] static Task<> with(std::size_t servers, TimingFlags timing,
                                   std::function<Task<>(LocalCluster&)> use);

  [[nodiscard]] std::size_t size() const;
  [[nodiscard]] net::HostPort address(ServerId server) const;
  [[nodiscard]] std::vector<net::HostPort> addresses() const;
  // Returns    whether its process runs, and is not paused.
  [[nodiscard]] bool is_up(ServerId server) const;
  // Returns    a client of all servers that there are now.
  [[nodiscard]] std::shared_ptr<Client> client() const;

  // Returns    the id of one more server. Once started, it waits for Client::add_server().
  [[nodiscard]] ServerId prepare_server();
  // Start its process, unless it runs; and end it with SIGKILL, if it runs.
  void start(ServerId server);
  [[nodiscard]] Task<> kill(ServerId server);

  // Returns    nothing if it does not answer.
  [[nodiscard]] Task<std::optional<ServerStatus>> status(ServerId server);
  // Returns    `leader` and `term`, once a majority of the running servers agree; nothing after the
  //            timeout.
  [[nodiscard]] Task<std::optional<LeaderInfo>> wait_for_leader(Duration timeout);

  // Adds a sentence about a client to the timeline of the web UI.
  void note(std::string_view sentence);

  // Mechanism.
  LocalCluster(service_detail::DemoCluster& cluster, TaskGroup& group)
      : cluster_(cluster), group_(group) {}

 private:
  service_detail::DemoCluster& cluster_;
  TaskGroup& group_;
};

// Returns    the first line that the command `status` prints.
[[nodiscard]] std::string status_line(const ServerStatus& status);

}  // namespace coracle::raft
