// Event: a flag that fibers can wait for.
#pragma once

#include <coracle/runtime/condition.h>
#include <coracle/runtime/core/wait_list.h>

namespace coracle {

// It stays set until reset(); waiting for a set event returns immediately. Belongs to one loop. No
// fiber may be waiting for it when it is destroyed.
class Event {
 public:
  class Wait;
  class WaitUntil;

  // Internal: see tasks/spawn_when_set.h.
  class Observer : public runtime_detail::WaitLink {
   public:
    static constexpr const char* kObject = "an Event";
    virtual void became_set() = 0;

   protected:
    explicit Observer(Event& event) {
      if (!event.set_) event.observers_.push_back(*this);
    }
    ~Observer() { unlink(); }
  };

  [[nodiscard]] bool is_set() const { return set_; }

  // Sets it and wakes all waiting fibers, in the order in which they began to wait. They run later,
  // not inside this call. Setting it again has no effect.
  void set() {
    set_ = true;
    became_set_.notify_all();
    while (!observers_.empty()) observers_.pop_front()->became_set();
  }

  // Later calls of wait() wait again. Fibers that set() has woken still return, even if they have
  // not run yet.
  void reset() { set_ = false; }

  // Waits until it is set.
  //   Canceled   throws; returns normally if it was set first.
  //   Borrows    this event.
  [[nodiscard]] Wait wait();

  // The same with a deadline, but without an exception or a scope.
  //   Returns    true when it is or was set, false when the deadline came first.
  //   Canceled   as wait().
  //   Borrows    this event.
  [[nodiscard]] WaitUntil wait_until(TimePoint deadline);

 private:
  bool set_ = false;
  Condition became_set_;
  runtime_detail::WaitList<Observer> observers_;
};

class [[nodiscard]] Event::Wait : public Condition::Wait {
 public:
  static constexpr bool kSelectable = true;

  explicit Wait(Event& event) : Condition::Wait(event.became_set_), event_(&event) {}
  [[nodiscard]] bool try_complete() const { return event_->set_; }
  [[nodiscard]] const char* waits_for() const override { return "an event"; }

 private:
  Event* event_;
};

class [[nodiscard]] Event::WaitUntil final : public Condition::WaitUntil {
 public:
  WaitUntil(Event& event, TimePoint deadline)
      : Condition::WaitUntil(event.became_set_, deadline), event_(&event) {}
  [[nodiscard]] bool try_complete() const { return event_->set_; }
  [[nodiscard]] const char* waits_for() const override { return "an event"; }

 private:
  Event* event_;
};

inline Event::Wait Event::wait() { return Wait(*this); }

inline Event::WaitUntil Event::wait_until(TimePoint deadline) { return {*this, deadline}; }

}  // namespace coracle
