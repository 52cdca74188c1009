// Runs the tasks of Node::while_leading(), and cancels them when the leadership ends. (R6)
#pragma once

#include <functional>
#include <list>

#include <coracle/raft/leadership.h>
#include <coracle/raft/node/core.h>
#include <coracle/raft/node/proposer.h>
#include <coracle/runtime/condition.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/task_group.h>

namespace coracle::raft {

class LeaderTasks {
 public:
  using Function = std::function<Task<>(Leadership)>;

  LeaderTasks(NodeCore& node, Proposer& proposer) : node_(node), proposer_(proposer) {}

  // See Node::while_leading().
  [[nodiscard]] Task<> run(Function task);

  // To be called when the role or the applied index may have changed, and when the node has ended.
  void update();

 private:
  [[nodiscard]] Task<> run_once(const Function& task, Term term);

  NodeCore& node_;
  Proposer& proposer_;
  Term term_ = 0;             // in which tasks may run; 0 for none
  LogIndex first_index_ = 0;  // of that term
  Condition changed_;
  std::list<TaskGroup*> running_;
};

}  // namespace coracle::raft
