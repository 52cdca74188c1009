// Generates random scripts: clients write and read while faults come and go. Then everything is
// repaired, and the cluster must agree on a leader, keep it, and have lost nothing. The whole
// script is drawn from one seed before anything runs, so single faults can be left out without
// changing the rest.
//
// Many faults come with a burst or a stream of writes, because some bugs need load together with
// slowness. Some clusters are bootstrapped first, while servers crash and lose their disks. Members
// are replaced while they run or after a crash, some of them several times. Most snapshots are so
// small that a transfer takes longer than the time until the next one. Some clusters begin with the
// data of an earlier cluster version, which their servers pin: then servers get newer programs one
// by one, and some go back, until all have the newest one, and the upgrade must be finalized.
//
// Some new servers replace their former selves without an operator, and some are read replicas
// until the repair. Local reads come to all servers meanwhile.
//
// The operator is careless. Servers and clones that were refused are started again. An image of a
// running server is put back. A restore is not told about new addresses, is started with an older
// binary, or comes after the empty servers have started. Servers crash during a restore, and while
// they catch up in an upgrade that replaces all of them.
//
// Some runs end on slow disks, links and state machines, with commands and results of all sizes:
// as long as a majority can work, however slowly, writes must succeed.
//
//   const RandomScript drawn({.seed = 7, .servers = 5, .kinds = *parse_fault_kinds("all")});
//   const Scenario scenario("seed 7", drawn.text());
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <coracle/raft/options.h>
#include <coracle/raft/sim/fault_kinds.h>
#include <coracle/raft/types.h>
#include <coracle/runtime/random.h>
#include <coracle/runtime/time.h>

namespace coracle::raft::sim {

struct RandomSetup {
  std::uint64_t seed = 1;
  std::size_t servers = 3;
  Duration time = std::chrono::seconds(60);  // during which faults come and go
  std::set<FaultKind> kinds;
  double operations_per_second = 20;  // of all clients, at most; 0 for no clients
  bool is_service = false;            // the servers run a HostedService
  bool has_outside = false;           // which may add hosts
  bool migrates = false;              // its upgrade begins a migration
};

// Returns    how many servers a seed has by default: 3, 5 or 7.
[[nodiscard]] std::size_t servers_of_seed(std::uint64_t seed);

class RandomScript {
 public:
  // Generates the script. Faults never stop more than a minority of the servers for good.
  explicit RandomScript(const RandomSetup& setup);

  // Returns    how many faults were drawn, and the kind of one of them: 0, 1, 2, ...
  [[nodiscard]] std::size_t faults() const { return faults_.size(); }
  [[nodiscard]] FaultKind kind_of(std::size_t fault) const { return faults_[fault].kind; }

  // Returns    the script (script/scenario.h), without some of the faults.
  [[nodiscard]] std::string text(const std::set<std::size_t>& without = {}) const;

 private:
  class FaultDrawer;
  class Planner;

  struct Line {
    Duration at{};
    std::string text;
    ServerId starts =
        kNobody;  // the server that this starts, unless a fault has stopped it for good
  };
  // The statements that begin and end a fault.
  struct Fault {
    FaultKind kind = FaultKind::crash;
    std::vector<Line> lines{};
    ServerId stops = kNobody;  // the server that this stops for good, from `stops_at` on
    Duration stops_at{};
    ServerId pauses = kNobody;
    ServerId hides = kNobody;    // after the repair, it gets a clone that cannot reach it
    ServerId imaged = kNobody;   // after the repair, an image of it is taken, and put back
    std::string preamble{};      // statements for the time before the servers start
    ServerId rejoins = kNobody;  // it must be a member again after the repair, without an operator
    ServerId replica = kNobody;  // it must be a read replica then, and is promoted
    std::string finale{};        // statements for the very end, if no server is lost for good
  };

  // How the cluster is restored.
  struct Restore {
    ServerId from = kNobody;  // the server whose directory is copied
    bool only_snapshot = false;
    std::vector<ServerId> servers{};  // that are restored from it; the others start empty
    ServerId other = kNobody;         // one that is restored from a later copy by mistake
    ServerId renewed = kNobody;       // the last entry of the data makes it a voter
    bool has_moved = false;           // the new cluster has other addresses
    bool tries_older_binary = false;
    bool comes_late = false;  // empty servers have met before
    std::string crashes{};    // statements
  };

  // random_service.cc
  [[nodiscard]] std::vector<Fault> draw_service(Random& random) const;
  [[nodiscard]] std::vector<Fault> draw_outside(Random& random) const;
  [[nodiscard]] Fault draw_databases(Random& random) const;
  [[nodiscard]] Fault draw_overload(Random& random) const;
  [[nodiscard]] Fault draw_reader(Random& random) const;
  [[nodiscard]] Fault draw_local_reads(Random& random) const;

  [[nodiscard]] std::string upgrade_all(const std::string& limit) const;
  [[nodiscard]] std::string put_back_image(ServerId server, const std::string& limit) const;
  [[nodiscard]] std::string restore_all(const std::string& limit) const;
  [[nodiscard]] std::string restore_carelessly() const;

  std::uint64_t seed_;
  std::size_t servers_;
  std::vector<ServerId> all_;
  Duration time_;
  bool is_service_;
  Options options_;
  bool uses_dns_ = false;
  bool is_new_ = false;                     // the servers have not met before
  std::uint64_t release_ = kNewestRelease;  // that the data is from
  std::size_t clients_ = 0;
  double operations_per_second_ = 0;
  bool falls_silent_ = false;  // clients stop before the repair, so no write helps a stuck server
  std::vector<Fault> faults_;  // in the order in which they begin; then clones, then a restore
  Restore restore_;
  // Statements that upgrade the cluster by replacing each server. Empty: it restarts each server.
  std::string replacements_;
  // Links that stay cut for a while after the repair; a majority of servers can reach each other.
  std::vector<std::string> cut_longer_;
};

}  // namespace coracle::raft::sim
