// The leaf in which every file operation waits. Internal to file.h and directory_lock.h.
#pragma once

#include <coracle/runtime/core/file_request.h>
#include <coracle/runtime/core/leaf.h>

namespace coracle {

// The result, and the action that it belongs to: a write may have been followed by a datasync.
struct FileOutcome {
  runtime_detail::FileResult result;
  FileAction action;
};

// Performs one file operation on the back end. Does not throw errors: they are part of the result.
class [[nodiscard]] FileOperation final : public runtime_detail::Leaf,
                                          private runtime_detail::FileRequest {
 public:
  explicit FileOperation(const FileCall& asked)
      : runtime_detail::FileRequest(asked), first_(asked.action) {}

  // Refuses a path with a zero byte: the system would see only what is in front of it.
  bool try_complete();
  void start();
  [[nodiscard]] FileOutcome take() const { return {.result = result, .action = call.action}; }
  void on_cancel() override;
  void on_tear_down() override;
  [[nodiscard]] const char* waits_for() const override { return "a file operation"; }

 private:
  void ended(bool ran) override;

  FileAction first_;  // `call` may have become the datasync after it
};

// Closes a descriptor that the current loop's back end has opened.
void close_file(int descriptor) noexcept;

}  // namespace coracle
