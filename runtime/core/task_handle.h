// Owns the frame of a task. Internal to task.h.
#pragma once

#include <utility>

#include <coracle/runtime/core/fiber.h>

namespace coracle::runtime_detail {

// The part of a Task that does not depend on its type: it owns the frame.
class TaskHandle {
 public:
  TaskHandle() = default;
  explicit TaskHandle(FrameLink* frame) : frame_(frame) {}
  TaskHandle(TaskHandle&& other) noexcept : frame_(std::exchange(other.frame_, nullptr)) {}
  TaskHandle& operator=(TaskHandle&& other) noexcept {
    if (this != &other) {
      drop();
      frame_ = std::exchange(other.frame_, nullptr);
    }
    return *this;
  }
  TaskHandle(const TaskHandle&) = delete;
  TaskHandle& operator=(const TaskHandle&) = delete;
  ~TaskHandle() { drop(); }

  // Destroys a frame that has ended, or that is being torn down, before its Task is destroyed.
  static void destroy(FrameLink& frame) {
    frame.owner->frame_ = nullptr;
    frame.handle.destroy();
  }

 protected:
  [[nodiscard]] FrameLink* frame() const { return frame_; }

 private:
  void drop() noexcept {
    if (frame_ != nullptr) drop_unbegun();
  }
  void drop_unbegun() noexcept;

  FrameLink* frame_ = nullptr;
};

}  // namespace coracle::runtime_detail
