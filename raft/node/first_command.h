// A command with which the log of a new cluster begins.
#pragma once

#include <coracle/raft/shared_bytes.h>

namespace coracle::raft {

class Node;

class FirstCommand {
 public:
  // If this server is elected with an empty log, it appends `command` in place of its no-op. So no
  // other command and no linearizable read comes before it.
  static void set(Node& node, SharedBytes command);
};

}  // namespace coracle::raft
