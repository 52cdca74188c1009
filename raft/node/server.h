// Node::Server is in node_server.h, which is not installed. Programs that were written for a
// release may rely on these includes.
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include <coracle/raft/disk/entry_reader.h>
#include <coracle/raft/node.h>
#include <coracle/raft/node/apply_loop.h>
#include <coracle/raft/node/clients.h>
#include <coracle/raft/node/core.h>
#include <coracle/raft/node/leader_tasks.h>
#include <coracle/raft/node/members.h>
#include <coracle/raft/node/snapshot_sender.h>
#include <coracle/raft/node/snapshots.h>
#include <coracle/raft/node/transfer.h>
#include <coracle/raft/node/watches.h>
#include <coracle/raft/state/state.h>
#include <coracle/raft/transport.h>
#include <coracle/runtime/condition.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/task_group.h>
