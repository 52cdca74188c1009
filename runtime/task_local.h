// Task-local values: what a task and its children know without a parameter, such as the id of the
// request that they serve.
//
//   const TaskLocal<std::string> request_id("request");  // a global
//   request_id.set("4711");
//   log_info("paid");                                    // task=main request="4711" paid
//   if (const std::string* id = request_id.get()) ...
#pragma once

#include <memory>
#include <string>
#include <utility>

#include <spdlog/fmt/fmt.h>

#include <coracle/runtime/core/local_values.h>

namespace coracle {

// The name of a value, of which each spawned task has its own; the coroutines that a task awaits
// share that value. A child begins with the values of the task that has called spawn(), as of that
// call. The branches of when_all() and when_any() are children. Other threads inherit nothing.
//
// It must outlive the tasks that use it, and may be used by any number of loops.
template <class T>
class TaskLocal {
 public:
  constexpr TaskLocal() = default;
  // Each log line of a task with a value shows `log_name="value"`: escaped, and cut after about 128
  // bytes.
  //   Requires   a literal; a T that fmt can format.
  constexpr explicit TaskLocal(const char* log_name)
      : key_{log_name,
             [](const void* value) { return fmt::to_string(*static_cast<const T*>(value)); }} {}
  TaskLocal(const TaskLocal&) = delete;
  TaskLocal& operator=(const TaskLocal&) = delete;

  // Gives the running task this value, until that task or its innermost TaskLocalScope ends. HTTP,
  // gRPC and RPC servers have such a scope around each request, with its middleware.
  //   Requires   a running task.
  void set(T value) const { key_.bind(std::make_shared<const T>(std::move(value))); }

  // Returns    the running task's value, which stays valid as long as it is that; nullptr if there
  //            is no value, or no running task.
  [[nodiscard]] const T* get() const { return static_cast<const T*>(key_.find()); }

 private:
  local_detail::Key key_{};
};

// A local variable. At its end, the running task gets back the values that it had at its beginning.
class TaskLocalScope {
 public:
  //   Requires   a running task.
  TaskLocalScope() : values_(local_detail::running_values()), saved_(values_) {}
  TaskLocalScope(const TaskLocalScope&) = delete;
  TaskLocalScope& operator=(const TaskLocalScope&) = delete;
  ~TaskLocalScope() { values_.swap(saved_); }

 private:
  local_detail::Values& values_;
  local_detail::Values saved_;
};

}  // namespace coracle
