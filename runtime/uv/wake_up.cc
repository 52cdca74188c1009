#include <coracle/runtime/uv/wake_up.h>

#include <fcntl.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <cerrno>
#include <utility>

#include <coracle/runtime/error.h>
#include <coracle/runtime/uv/uv_back_end.h>

namespace coracle::runtime_detail::uv {
namespace {

constexpr std::string_view kCreateWakeUp = "create a loop's wake-up";

int create_eventfd() {
  const int descriptor = ::eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
  if (descriptor < 0) throw Error(errno, kCreateWakeUp);
  return descriptor;
}

}  // namespace

void WakeUp::open(uv_loop_t& loop, std::function<void()> woken) {
  woken_ = std::move(woken);
  descriptor_ = create_eventfd();
  poll_.data = this;
  const auto receive = [](uv_poll_t* poll, int /*status*/, int /*events*/) {
    static_cast<WakeUp*>(poll->data)->receive();
  };
  throw_on_error(uv_poll_init(&loop, &poll_, descriptor_), kCreateWakeUp);
  throw_on_error(uv_poll_start(&poll_, UV_READABLE, receive), kCreateWakeUp);
}

void WakeUp::send() {
  if (!is_pending_.exchange(true)) ::eventfd_write(descriptor_, 1);
}

// The descriptor is emptied before the flag is cleared, or the write of a later send() could be
// lost. An exchange, unlike a store, also sees what senders that found the flag set have done.
void WakeUp::receive() {
  if (forks() != forks_) return;  // a task has forked in this poll: the wake-up is the parent's
  eventfd_t ignored = 0;
  ::eventfd_read(descriptor_, &ignored);
  is_pending_.exchange(false);
  woken_();
}

// The new descriptor keeps its number, which libuv knows.
void WakeUp::renew() {
  const int own = create_eventfd();
  ::dup3(own, descriptor_, O_CLOEXEC);
  ::close(own);
  is_pending_ = false;
  forks_ = forks();
}

void WakeUp::close() {
  uv_close(reinterpret_cast<uv_handle_t*>(&poll_),
           [](uv_handle_t* poll) { ::close(static_cast<WakeUp*>(poll->data)->descriptor_); });
}

}  // namespace coracle::runtime_detail::uv
