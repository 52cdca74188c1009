// Performs the direct writes of a loop (FileWay::direct) through io_uring. The kernel writes and
// syncs in one request, and wakes the loop itself.
#pragma once

#include <memory>
#include <string>

#include <coracle/runtime/core/file_request.h>
#include <coracle/runtime/uv/poll.h>
#include <coracle/runtime/uv/worker_threads.h>

namespace coracle::runtime_detail::uv {

class WriteRing {
 public:
  // `threads` get the writes that the ring cannot perform.
  //   Returns    nullptr if there is no io_uring, and then `obstacle` says why.
  [[nodiscard]] static std::unique_ptr<WriteRing> open(Polls& polls, WorkerThreads& threads,
                                                       std::string& obstacle);
  WriteRing() = default;
  WriteRing(const WriteRing&) = delete;
  WriteRing& operator=(const WriteRing&) = delete;
  virtual ~WriteRing() = default;

  // As in BackEnd. While the ring has a request, it is its ticket. None can be canceled.
  virtual void perform(FileRequest& request) = 0;
  virtual bool abandon(Request& request) = 0;
  // Ends the requests whose results abandon() has come across.
  //   Returns    whether there were any.
  virtual bool report() = 0;
  // After a fork(): ends the requests of the parent process as lost. Then it can only be destroyed.
  //   Returns    how many there were.
  virtual std::size_t lose_all() = 0;
};

}  // namespace coracle::runtime_detail::uv
