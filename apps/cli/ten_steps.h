// A demonstration of log replication with real processes and kill -9. The leader dies, the others
// elect a new one that has all the data, and the old leader comes back and catches up. Twice.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <coracle/raft/local_cluster.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/task_group.h>
#include "apps/cli/map/map_client.h"

namespace coracle::app {

class TenSteps {
 public:
  // `cluster` has one server, which has never run.
  //   Borrows    it for its own life.
  explicit TenSteps(raft::LocalCluster& cluster);

  // Runs the steps. Prints for each one what it does and observes, and PASS or FAIL. Stops at the
  // first failure.
  //   Returns    whether all passed.
  [[nodiscard]] Task<bool> play();

 private:
  Task<> begin_with_one();
  Task<> kill_the_first_leader();
  Task<> elect_one_of_two();
  Task<> read_from_the_new_leader();
  Task<> replicate_to_the_follower();
  Task<> restart_the_first_leader();
  Task<> kill_the_second_leader();
  Task<> elect_again();
  Task<> replicate_again();
  Task<> restart_the_second_leader();

  // Each waits for something and prints it. The step fails if it does not happen in time.
  Task<> see_leader();
  Task<> see_follower(raft::ServerId server);
  Task<> see_held(raft::ServerId server);
  Task<> see_read_through(raft::ServerId server);

  Task<> write(std::string key, std::string value);
  Task<> append(std::string key, std::string value);
  Task<> add_server();
  Task<> kill_leader();
  Task<> restart_killed();
  [[nodiscard]] raft::ServerId leader() const { return leader_.leader; }
  [[nodiscard]] raft::ServerId other_that_is_up() const;

  raft::LocalCluster& cluster_;
  std::optional<MapClient> client_;
  MapPairs written_;  // all acknowledged writes
  raft::LeaderInfo leader_;
  std::uint64_t killed_ = 0;
};

}  // namespace coracle::app
