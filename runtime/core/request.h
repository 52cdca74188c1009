// Requests that a loop sends to its back end: blocking calls, and file operations (file_request.h).
// Internal; users include run_blocking.h and file.h.
#pragma once

#include <cstddef>
#include <cstdint>

namespace coracle::runtime_detail {

// One request. It must not be moved or destroyed, nor the memory that it refers to, until ended()
// was called or BackEnd::abandon() has returned.
class Request {
 public:
  // Called once, on the loop's thread, when the request was performed, or (if `ran` is false) was
  // canceled before it had begun.
  virtual void ended(bool ran) = 0;

  // Makes its result an error. Called before ended(true) if the program has called fork() while
  // another thread performed the request: the new process does not have that thread.
  virtual void lost() noexcept = 0;

  // For the back end's own data while the request is in progress.
  void* ticket = nullptr;

 protected:
  Request() = default;
  Request(const Request&) = default;
  Request& operator=(const Request&) = default;
  ~Request() = default;
};

// Each kind of blocking work has threads of its own, so that no kind waits for another.
enum class WorkerPool : std::uint8_t {
  program,   // run_blocking()
  messages,  // encoding and compressing, of which clients can cause any amount
  state,     // what a replicated state needs to make progress
};
inline constexpr std::size_t kWorkerPools = 3;

// A call that may block. It stores its own result.
class BlockingRequest : public Request {
 public:
  // Called once, on a thread that may block (in a simulation: the loop's).
  virtual void perform() noexcept = 0;

  WorkerPool pool = WorkerPool::program;

 protected:
  BlockingRequest() = default;
  BlockingRequest(const BlockingRequest&) = default;
  BlockingRequest& operator=(const BlockingRequest&) = default;
  ~BlockingRequest() = default;
};

}  // namespace coracle::runtime_detail
