// A state machine whose state is in a database of its own, and so is not restored at each start.
// docs/guide/state-in-a-database.md has an example.
#pragma once

#include <vector>

#include <coracle/raft/shared_bytes.h>
#include <coracle/raft/state_machine.h>
#include <coracle/raft/types.h>
#include <coracle/runtime/task.h>

namespace coracle::raft {

// What the node needs to continue with a database: how far the log is applied, the results that
// sessions may ask for again, the timers, and the latest events.
struct ApplyProgress {
  // Opaque records. Store them after those that are stored already.
  std::vector<SharedBytes> records{};
  // Delete all stored records first.
  bool replaces = false;
  // The last log entry that the database includes with this commit; 0 around a restore(). Only for
  // your information.
  LogIndex index = 0;
};

// apply() writes into a transaction, and commit() ends it. So a crash leaves the database with a
// state and the records of exactly that state. A commit need not be synced: the log has the
// commands of any transactions that a power loss undoes.
//
// A start applies no command that the database includes. restore() is called only if the log no
// longer reaches back to the records. It may commit in between, and commit() follows; after a
// crash, it is called again. image() is called between transactions. Both leave the records alone.
//
// A database belongs to one data directory. With any other, as after `coracle restore` or `coracle
// replace`, Node::run() throws MustNotRun, and changes nothing in it. An empty database always
// works.
class DurableStateMachine : public StateMachine {
 public:
  // Called once, when the node starts, before any other call that waits.
  //   Returns    all stored records, in order; none for an empty database.
  //   Throws     when the database fails: the node ends.
  [[nodiscard]] virtual Task<std::vector<SharedBytes>> load_progress() = 0;

  // Stores `progress`, atomically with the changes of all calls of apply() since the last commit;
  // there may have been none. Clients and watches learn of these commands only afterwards.
  //   Throws     when the database fails: the node ends.
  //   Canceled   may throw: the node ends.
  //   Borrows    `progress` until it returns.
  [[nodiscard]] virtual Task<> commit(const ApplyProgress& progress) = 0;

  [[nodiscard]] DurableStateMachine* as_durable() override { return this; }
};

}  // namespace coracle::raft
