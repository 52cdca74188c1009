// The kinds of faults in random runs (random_script.h), and their names.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace coracle::raft::sim {

enum class FaultKind : std::uint8_t {
  crash,        // of a process
  machine,      // a machine loses power
  pause,        // a process is paused
  clock,        // runs too fast or too slow, stops, or jumps; or the time of day is set
  partition,    // the links between two sides are cut
  cut,          // single links are cut, some only one way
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
  clients,      // the links between clients and some servers are cut; hosts outside fail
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
  apply,        // a state machine is slow, or hangs
  priority,     // servers have different priorities, which is not a fault
  slowness,     // at the end, disks, links and state machines are slow, and writes must succeed
  service,      // keys expire, leaders decide and a client watches, while wall clocks are set
  database,     // servers keep their state in databases, which are lost or set back
  overload,     // more commands arrive than the state machines can apply
  readers,      // a client asks for much more than it reads
  space,        // at the end, disks are as small as the manual allows, and a slow follower returns
  network,      // at the end, DNS fails, addresses and timeouts change, and links half work
};
inline constexpr std::size_t kFaultKinds = 37;

// Returns    "crash,machine,...": the names of all kinds.
[[nodiscard]] std::string all_fault_names();
// Reads `all`, `none`, or names with commas between them.
//   Returns    nothing if one of the names is not the name of a fault.
[[nodiscard]] std::optional<std::set<FaultKind>> parse_fault_kinds(std::string_view text);
// Returns    what parse_fault_kinds() reads.
[[nodiscard]] std::string print_fault_kinds(const std::set<FaultKind>& kinds);

}  // namespace coracle::raft::sim
