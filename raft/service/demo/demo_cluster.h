// The servers of the demo, and queries to all of them at once.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coracle/raft/client.h>
#include <coracle/raft/service/demo/demo_client.h>
#include <coracle/raft/service/demo/demo_server.h>
#include <coracle/raft/service/demo/free_ports.h>
#include <coracle/raft/service/demo/trial_series.h>
#include <coracle/raft/service/flags/members_flag.h>
#include <coracle/raft/service/view/live_view.h>
#include <coracle/raft/timing_flags.h>

namespace coracle::raft::service_detail {

// The leader, according to a majority of the servers that are up.
struct LeaderView {
  std::uint64_t leader = 0;
  std::uint64_t term = 0;
};

struct LinkFault {
  bool cut = false;
  Duration delay{};  // of each message
};

class DemoCluster {
 public:
  // Returns    more flags for `serve`.
  using FlagsOf = std::function<std::vector<std::string>(std::uint64_t id)>;

  // `program` is the path of the binary. Each server has its own data directory in `directory`.
  //   Borrows    `log` for its lifetime.
  DemoCluster(const std::string& program, const Members& members, const TimingFlags& timing,
              const std::string& directory, DemoLog& log, FlagsOf flags_of = {});

  [[nodiscard]] const std::vector<std::unique_ptr<DemoServer>>& servers() const { return servers_; }

  // Returns    the servers' addresses.
  [[nodiscard]] std::vector<net::HostPort> addresses() const;

  // Returns    the server with that number; nullptr if there is none.
  [[nodiscard]] DemoServer* find(std::uint64_t id) const;

  // What the page shows; it learns everything that is done to the servers.
  [[nodiscard]] LiveView& view() { return view_; }

  [[nodiscard]] DemoClient& client() { return client_; }
  // Starts or ends a second client, which writes steadily.
  void set_load(const Definition& service, bool is_on, TaskGroup& group);

  // Cuts the link between two servers, delays their messages, or, with neither, mends it.
  //   Requires   two different servers of this cluster.
  [[nodiscard]] Task<> break_link(std::uint64_t one, std::uint64_t other, const LinkFault& fault);
  // Mends all links.
  [[nodiscard]] Task<> mend_links();

  // Ends the trials, and restarts all servers that are up, with these times.
  //   Requires   valid times (raft::validate()).
  [[nodiscard]] Task<> restart_with(const Timing& timing, TaskGroup& group);

  // Start a server, or let a paused one continue, and tell it which of its links are broken.
  //   Requires   as DemoServer::start() and resume().
  void start(DemoServer& server, TaskGroup& group);
  void resume(DemoServer& server, TaskGroup& group);

  [[nodiscard]] TrialSeries& trials() { return trials_; }

  // Stops an only server once it leads, and lists the next server in its --members. Other
  // servers can be added after its next start.
  [[nodiscard]] Task<> prepare_growth();
  // Prepares a new server with the next number, which waits to be added when it starts.
  [[nodiscard]] DemoServer& prepare_server();

  // Kills all processes. Once it returns, nothing writes to the directory any longer.
  //   Requires   the task groups that servers were started in have ended.
  [[nodiscard]] Task<> shut_down();

  // Asks all servers at once.
  //   Returns    the answer of each, in order; nullopt if a server is not up or does not answer.
  [[nodiscard]] Task<std::vector<std::optional<ServerStatus>>> ask_all();

  // Asks until there is a leader.
  //   Returns    the leader; nullopt if `timeout` expires first.
  [[nodiscard]] Task<std::optional<LeaderView>> wait_leader(Duration timeout);

 private:
  // Asks all servers who leads.
  //   Returns    the leader if a majority of the servers that are up agrees on it in the same term,
  //              and it is up and agrees itself; otherwise nullopt.
  [[nodiscard]] Task<std::optional<LeaderView>> find_leader();
  [[nodiscard]] Task<LeaderView> keep_asking();
  void make_server(std::uint64_t id, const std::vector<std::string>& more);
  [[nodiscard]] Task<> tell_links(std::uint64_t id);
  [[nodiscard]] Task<> set_links(const DemoServer& server);

  const std::string program_;
  TimingFlags timing_;
  const std::string directory_;
  DemoLog& log_;
  const FlagsOf flags_of_;
  Members members_;                            // of all servers that there have been
  std::optional<net::HostPort> next_address_;  // that prepare_growth() has listed
  FreePorts ports_;                            // of the servers that were added
  Condition news_;
  LiveView view_;
  std::map<std::pair<std::uint64_t, std::uint64_t>, LinkFault> broken_;  // the lower id first
  TrialSeries trials_;
  DemoClient client_{members_, view_};
  std::shared_ptr<coracle::Event> load_ends_;
  std::vector<std::unique_ptr<DemoServer>> servers_;
};

}  // namespace coracle::raft::service_detail
