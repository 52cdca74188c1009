// Generates random scripts: clients write and read while faults come and go. Then everything is
// repaired, and the cluster must agree on a leader, keep it, and have lost nothing. The whole
// script is drawn from one seed before anything runs, so single faults can be left out without
// changing the rest.
//
// Many faults come with a burst or a stream of writes, because some bugs need load together with
// slowness. Some clusters are founded first, while servers crash and lose their disks. Members are
// replaced while they run or after a crash, some of them several times. Most snapshots are so small
// that a transfer takes longer than the time until the next one. Some clusters begin with the data
// and the programs of an earlier release: then servers get newer programs one by one, and some go
// back, until at the end all have the newest one, and the cluster must go on to its release.
//
// The operator is careless. Servers and clones that were refused are started again. An image of a
// running server is put back. A restore is not told about new addresses, is started with an older
// binary, or comes after the empty servers have started. Servers crash during a restore, and while
// they catch up in an upgrade that replaces all of them.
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
#include <coracle/raft/types.h>
#include <coracle/runtime/time.h>

namespace coracle::raft::sim {

enum class FaultKind : std::uint8_t {
  crash,        // of a process
  machine,      // a machine loses power
  pause,        // a process is paused
  clock,        // runs too fast or too slow, stops, or jumps; or the time of day is set
  partition,    // the cables between two sides are cut
  cut,          // single cables are cut, some only one way
  connections,  // are reset, or refused by a firewall
  links,        // are slow, lose packets, or duplicate them
  messages,     // some are lost, late or repeated
  disk,         // slow, hanging, full, or failing once
  flip,         // of one bit in a record that has a copy
  damage,       // a failed datasync: the server stops for good
  lost,         // a lost data directory: the server stops for good
  copy,         // an old copy of a data directory is restored: the server stops for good
  members,      // a start with the wrong members
  strangers,    // another cluster lists the address of one of our servers
  clients,      // the cables between clients and some servers are cut
  stop,         // a process is told to stop, which is not a fault: a leader hands over
  replace,      // a lost disk: the server is replaced by a new one under its id
  transfer,     // an operator has another server lead, which is not a fault either
  load,         // many writes at once, which is not a fault either
  distance,     // one server is far away from the others, for long
  moment,       // a process or machine crashes at a certain event, or a few disk operations later
  behind,       // a server misses several snapshots, and perhaps crashes while it receives one
  upgrade,      // the data is from an earlier release; a server gets a newer program, or goes back
  restore,      // at the end the cluster is restored, while clients of the old one live on
  clone,        // images of one server, or of all, are started while the originals run
  image,        // after the repair, a minute-old image of a running server is put back for a while
};
inline constexpr std::size_t kFaultKinds = 28;

// Returns    "crash,machine,...": the names of all kinds.
[[nodiscard]] std::string all_fault_names();
// Reads `all`, `none`, or names with commas between them.
//   Returns    nothing if one of the names is not the name of a fault.
[[nodiscard]] std::optional<std::set<FaultKind>> parse_fault_kinds(std::string_view text);
// Returns    what parse_fault_kinds() reads.
[[nodiscard]] std::string print_fault_kinds(const std::set<FaultKind>& kinds);

struct RandomSetup {
  std::uint64_t seed = 1;
  std::size_t servers = 3;
  Duration time = std::chrono::seconds(60);  // during which faults come and go
  std::set<FaultKind> kinds;
  double operations_per_second = 20;  // of all clients, at most; 0 for no clients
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
    ServerId hides = kNobody;   // after the repair, it gets a clone that cannot reach it
    ServerId imaged = kNobody;  // after the repair, an image of it is taken, and put back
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

  [[nodiscard]] std::string upgrade_all(const std::string& limit) const;
  [[nodiscard]] std::string put_back_image(ServerId server, const std::string& limit) const;
  [[nodiscard]] std::string restore_all(const std::string& limit) const;
  [[nodiscard]] std::string restore_carelessly() const;

  std::uint64_t seed_;
  std::size_t servers_;
  std::vector<ServerId> all_;
  Duration time_;
  Options options_;
  bool is_new_ = false;                     // the servers have not met before
  std::uint64_t release_ = kNewestRelease;  // that the data is from
  std::size_t clients_ = 0;
  double operations_per_second_ = 0;
  bool falls_silent_ = false;  // clients stop before the repair, so no write helps a stuck server
  std::vector<Fault> faults_;  // in the order in which they begin; then clones, then a restore
  Restore restore_;
  // Statements that upgrade the cluster by replacing each server. Empty: it restarts each server.
  std::string replacements_;
  // Cables that stay cut for a while after the repair; a majority of servers can reach each other.
  std::vector<std::string> cut_longer_;
};

}  // namespace coracle::raft::sim
