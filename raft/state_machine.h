// What a cluster replicates: the interface that a service implements.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include <coracle/raft/command.h>
#include <coracle/raft/log/data_layout.h>
#include <coracle/raft/shared_bytes.h>
#include <coracle/raft/snapshot.h>
#include <coracle/raft/types.h>
#include <coracle/runtime/task.h>

namespace coracle::raft {

class DurableStateMachine;  // durable_state_machine.h

// Each server applies the same commands in the same order. Results must depend on nothing else: no
// clock, no random number, no memory address, no iteration order of an unordered container.
class StateMachine {
 public:
  virtual ~StateMachine() = default;

  // Applies commands in order. After a restart it first gets the latest snapshot, by restore(), and
  // then the commands after it; without snapshots, all commands of the log again. A call has only a
  // few commands, however many are committed (docs/reference/limits.md).
  //   Returns    one result for each command, which goes to the caller that proposed it.
  //   Throws     only when this replica cannot continue, e.g. because its disk failed: the node
  //              ends with an Error that names the entries. A command must never make it throw,
  //              whatever its bytes are: every server has the command in its log, so all of them
  //              would end, and again at each restart. Answer an invalid command with a result that
  //              says so.
  //   Canceled   may throw: the process ends.
  //   Borrows    `commands` until it returns.
  [[nodiscard]] virtual Task<std::vector<SharedBytes>> apply(std::span<const Command> commands) = 0;

  // ---- Snapshots ----
  // A snapshot replaces the log up to its last entry. Without these two functions the log grows
  // without limit, and every start applies all of it again.

  // Returns    the state as of now, which later calls of apply() must not change. It is written to
  //            disk, and sent to other servers, while further commands are applied. Only apply()
  //            waits for this call, so share a large state instead of copying it (copy on write).
  //            Nothing, the default, means that there are no snapshots.
  //   Throws     when there can be no image now. The node logs a warning, and tries again later.
  [[nodiscard]] virtual Task<std::unique_ptr<StateImage>> image() { co_return nullptr; }

  // Replaces the whole state with what StateImage::write() wrote, whatever the state was before. It
  // may have been written by an earlier version of your program.
  //   Throws     Error of `in`. Anything else ends the node, as apply() does.
  //   Canceled   may throw: the process ends.
  //   Borrows    `in` until it returns.
  [[nodiscard]] virtual Task<> restore(SnapshotReader& in);
  // Returns    whether restore() may be called again after `in` has thrown. Then a server that
  //            starts gives up loading its own snapshot once the leader has sent a newer one.
  //            Ignored for a DurableStateMachine.
  [[nodiscard]] virtual bool can_abandon_restore() const { return false; }

  // ---- Upgrades (docs/guide/versioning-your-service.md) ----
  // Returns    the newest version of its rules that this binary knows. When you change what a
  //            command does, or what a snapshot looks like, return the next number, and keep the
  //            earlier rules for commands of a lower Command::behaviour. The upgrade is finalized
  //            once all members know the new version. Snapshots record their version:
  //            SnapshotWriter::behaviour(), SnapshotReader::behaviour().
  [[nodiscard]] virtual std::uint64_t newest_behaviour() const { return 1; }

  // Returns    a name for your service that never changes, of at most 255 bytes. The cluster
  //            records it, also in snapshots and backups, and a server with another name can
  //            neither join nor start on that data. Empty, the default, is a name like any other,
  //            except that a later version may replace it, if it also raises newest_behaviour().
  [[nodiscard]] virtual std::string state_machine_name() const { return {}; }

  // Returns    this object, if it is a DurableStateMachine. Only a state machine that wraps another
  //            needs to override this.
  [[nodiscard]] virtual DurableStateMachine* as_durable() { return nullptr; }
  // Mechanism: the cluster records it beside the name. A wrapper passes it on, too.
  [[nodiscard]] virtual StateMachineKind state_machine_kind() const {
    return StateMachineKind::custom;
  }
  // Mechanism: likewise.
  [[nodiscard]] virtual LayoutRules layout_rules() const { return {}; }
};

}  // namespace coracle::raft
