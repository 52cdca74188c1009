// A child that would begin by waiting for an event. Internal, for servers with many connections.
#pragma once

#include <coracle/runtime/core/loop.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/task_group.h>

namespace coracle {

// Spawns `owner.*function` once the event is set, unless this object is gone by then. A fiber that
// waits takes 700 bytes, and an exception to end it; this takes 48. The child has the task-local
// values of whoever sets the event.
//   Requires   to be a local of the group's body.
template <class Owner, Task<> (Owner::*function)()>
class SpawnWhenSet final : private Event::Observer {
 public:
  SpawnWhenSet(Event& event, TaskGroup& group, const char* name, Owner& owner)
      : Observer(event), group_(group), name_(name), owner_(owner) {
    if (event.is_set()) became_set();
  }

 private:
  void became_set() override {
    Loop& loop = group_.opener().loop();
    const runtime_detail::CurrentLoop current(loop);  // in a simulation, anybody may set the event
    if (!loop.tearing_down()) group_.spawn(name_, function, &owner_);
  }

  TaskGroup& group_;
  const char* const name_;
  Owner& owner_;
};

}  // namespace coracle
