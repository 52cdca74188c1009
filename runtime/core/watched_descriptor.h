// The part of a Descriptor that does not depend on the back end: who waits for it, and what must be
// watched. Internal; users read descriptor.h.
#pragma once

#include <coracle/runtime/core/home.h>
#include <coracle/runtime/core/leaf.h>

namespace coracle {

namespace runtime_detail {

class WatchedDescriptor;

// Who closes a descriptor in the end.
enum class DescriptorOwner : bool { us, somebody_else };

}  // namespace runtime_detail

// What Descriptor::readable() and writable() return; await it.
class [[nodiscard]] DescriptorWait final : public runtime_detail::Leaf {
 public:
  enum class For : bool { readable, writable };

  DescriptorWait(runtime_detail::WatchedDescriptor& descriptor, For what)
      : descriptor_(descriptor), what_(what) {}

  bool try_complete();
  void start();
  void take() const {}
  void on_cancel() override;
  void on_tear_down() override;
  [[nodiscard]] const char* waits_for() const override;

 private:
  friend class runtime_detail::WatchedDescriptor;

  runtime_detail::WatchedDescriptor& descriptor_;
  For what_;
};

namespace runtime_detail {

// One descriptor that a loop can watch. Destroying it ends that.
class WatchedDescriptor {
 public:
  explicit WatchedDescriptor(int number) : number_(number) {}
  WatchedDescriptor(const WatchedDescriptor&) = delete;
  WatchedDescriptor& operator=(const WatchedDescriptor&) = delete;
  virtual ~WatchedDescriptor();

  // As the user knows it.
  [[nodiscard]] int number() const { return number_; }
  // Fails a check on any thread but that of the loop.
  void check_thread() const { home_.check("a Descriptor"); }

 protected:
  // --- called by the back end --------------------------------------------------------------
  // It is ready in one of these ways, or both. The waiting fibers run later.
  void report(bool readable, bool writable);

  // --- implemented by the back end ----------------------------------------------------------
  // Calls report() in each pass of the loop in which it is ready in one of these ways, until the
  // next call.
  virtual void watch(bool readable, bool writable) = 0;
  // Returns    whether its number still stands for the same open file.
  [[nodiscard]] virtual bool is_still_open() const = 0;

 private:
  friend class coracle::DescriptorWait;

  struct Way {
    DescriptorWait* waiter = nullptr;
    bool watched = false;
  };

  void wait(DescriptorWait& waiter);
  void stop_waiting(DescriptorWait& waiter) { way_of(waiter).waiter = nullptr; }
  [[nodiscard]] Way& way_of(const DescriptorWait& waiter) {
    return waiter.what_ == DescriptorWait::For::readable ? reading_ : writing_;
  }

  const int number_;
  const Home home_ = Home(Loop::current_or_null());
  Way reading_;
  Way writing_;
};

}  // namespace runtime_detail
}  // namespace coracle
