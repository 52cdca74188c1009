// Descriptor: waiting for a file descriptor, to run another library on this loop.
// docs/guide/c-libraries.md explains how.
//
//   Descriptor socket = Descriptor::borrow(PQsocket(connection));
//   while (PQisBusy(connection)) {
//     co_await socket.readable();
//     PQconsumeInput(connection);
//   }
#pragma once

#include <memory>
#include <utility>

#include <coracle/runtime/core/watched_descriptor.h>

namespace coracle {

// A socket, a pipe, or anything else that poll() can wait for. It only waits: reading and writing
// is up to you, or to the library that has opened it. One task may wait until it is readable, and
// another one until it is writable. Belongs to one loop, must be destroyed before that loop ends,
// and is not available in a simulation.
class Descriptor {
 public:
  // Not open.
  Descriptor() = default;

  // Takes over an open descriptor: makes it non-blocking, and closes it in the end.
  //   Throws     Error, after closing it, if it never blocks (a file: EPERM) or is not open
  //              (EBADF). If this loop watches the same number already (EEXIST), that owner keeps
  //              it.
  //   Requires   a current loop.
  [[nodiscard]] static Descriptor own(int number);

  // Watches a descriptor that somebody else closes, and leaves its flags as they are. It holds a
  // duplicate. So the connection of a socket ends only when both the library and this object have
  // closed it.
  //   Throws     Error if it never blocks (a file: EPERM) or is not open (EBADF).
  //   Borrows    the descriptor, until this object is closed or destroyed. Many libraries open a
  //              new socket when they connect again: after each call that may have done so, borrow
  //              again.
  //   Requires   a current loop.
  [[nodiscard]] static Descriptor borrow(int number);

  // Waits until a read would not block: there is something to read, or the end, or an error. Can
  // return without a reason, as poll() can, so the next read must not block.
  //   Canceled   loses nothing.
  //   Borrows    the descriptor until it returns; this object may be moved.
  //   Requires   that no other task waits for the same.
  [[nodiscard]] DescriptorWait readable() { return wait_until(DescriptorWait::For::readable); }

  // The same for writing: there is room, or an error.
  [[nodiscard]] DescriptorWait writable() { return wait_until(DescriptorWait::For::writable); }

  // Stops watching it, and closes it if it is owned. Has no effect if it is not open. The
  // destructor does the same.
  //   Requires   that no task waits for it.
  void close() { watched_.reset(); }

  [[nodiscard]] bool is_open() const { return watched_ != nullptr; }
  // Returns    the number that it was made from; -1 if it is not open.
  [[nodiscard]] int number() const { return is_open() ? watched_->number() : -1; }

 private:
  explicit Descriptor(std::unique_ptr<runtime_detail::WatchedDescriptor> watched)
      : watched_(std::move(watched)) {}

  [[nodiscard]] DescriptorWait wait_until(DescriptorWait::For what);

  std::unique_ptr<runtime_detail::WatchedDescriptor> watched_;
};

}  // namespace coracle
