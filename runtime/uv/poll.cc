#include <coracle/runtime/uv/poll.h>

#include <unistd.h>

#if defined(__linux__)
#include <sys/epoll.h>
#endif

#include <memory>

#include <coracle/runtime/check.h>

namespace coracle::runtime_detail::uv {

// Those versions put the removal off until the callback has ended (libuv#4323). By then the
// descriptor is closed. If a duplicate or another process keeps its file open, epoll would report
// it forever.
void leave_epoll([[maybe_unused]] const uv_loop_t& uv, [[maybe_unused]] int descriptor) {
#if defined(__linux__)
  constexpr unsigned kFirstLate = 0x012d00;  // 1.45.0
  constexpr unsigned kMended = 0x013100;     // 1.49.0
  if (uv_version() < kFirstLate || uv_version() >= kMended) return;
  ::epoll_ctl(uv_backend_fd(&uv), EPOLL_CTL_DEL, descriptor, nullptr);
#endif
}

void PollHandle::start() {
  const int code = uv_poll_start(&poll, events, on_ready);
  CORACLE_CHECK(code == 0, "uv_poll_start() must succeed on an open descriptor");
}

void PollHandle::close() {
  uv_close(reinterpret_cast<uv_handle_t*>(&poll),
           [](uv_handle_t* closed) { delete reinterpret_cast<PollHandle*>(closed); });
}

// libuv stops watching at an error, and reports it even if there are bytes to read before it.
[[gnu::hot]] void PollHandle::on_ready(uv_poll_t* poll, int status, int ready) {
  auto& handle = *reinterpret_cast<PollHandle*>(poll);
  Loop& loop = *handle.polls().loop_;
  const bool failed = status < 0;
  // After a fork(), the rest of this poll may be the old process's. The next reports what is ours.
  if (forks() == handle.polls().forks_) [[likely]] {
    handle.sink().ready(failed || (ready & UV_READABLE) != 0, failed || (ready & UV_WRITABLE) != 0);
  }
  if (failed && handle.events != 0 && uv_is_active(reinterpret_cast<uv_handle_t*>(poll)) == 0) {
    handle.start();
  }
  loop.run_ready();
}

bool Polls::report_closed() {
  if (closed_.empty()) return false;
  for (PollSink* sink : std::exchange(closed_, {})) sink->closed();
  return true;
}

void Polls::report_fork() {
  forks_ = forks();
  const auto report = [](uv_handle_t* any, void* /*unused*/) {
    if (any->type != UV_POLL || uv_is_active(any) == 0) return;
    auto* poll = reinterpret_cast<uv_poll_t*>(any);
    if (poll->poll_cb == PollHandle::on_ready) reinterpret_cast<PollHandle*>(poll)->sink().forked();
  };
  uv_walk(&uv_, report, nullptr);
}

const PollSink* Polls::sink_of(const uv_handle_t& any) const {
  if (any.type != UV_POLL) return nullptr;
  const uv_poll_cb callback = reinterpret_cast<const uv_poll_t&>(any).poll_cb;
  if (callback != nullptr && callback != PollHandle::on_ready)
    return nullptr;  // null: never watched
  const auto& handle = reinterpret_cast<const PollHandle&>(any);
  const auto number = static_cast<std::size_t>(handle.descriptor);
  return number < kept_.size() && kept_[number] == &handle ? nullptr : &handle.sink();
}

void Polls::close_kept() {
  for (PollHandle* handle : std::exchange(kept_, {})) {
    if (handle != nullptr) handle->close();
  }
}

int Poll::open(Polls& polls, int descriptor, Owner owner) {
  auto handle = std::make_unique<PollHandle>();
  handle->descriptor = descriptor;
  handle->owns_descriptor = owner == Owner::poll;
  const int code = uv_poll_init(&polls.uv_, &handle->poll, descriptor);
  if (code == 0) {
    handle_ = handle.release();
  } else if (owner == Owner::poll) {
    ::close(descriptor);
  }
  return -code;
}

int Poll::open_socket(Polls& polls, int descriptor) {
  const auto number = static_cast<std::size_t>(descriptor);
  if (number < polls.kept_.size()) handle_ = std::exchange(polls.kept_[number], nullptr);
  if (handle_ != nullptr) return 0;
  const int error = open(polls, descriptor);
  if (error == 0) handle_->is_kept = true;
  return error;
}

void Poll::set_sink(PollSink& sink) { handle_->poll.data = &sink; }

void Poll::watch(bool readable, bool writable) {
  if (handle_ == nullptr) return;
  const std::uint8_t events = (readable ? UV_READABLE : 0) | (writable ? UV_WRITABLE : 0);
  if (std::exchange(handle_->events, events) == events) return;
  events == 0 ? static_cast<void>(uv_poll_stop(&handle_->poll)) : handle_->start();
}

void Poll::close() {
  if (handle_ == nullptr) return;
  PollHandle& handle = *std::exchange(handle_, nullptr);
  const bool is_watched = std::exchange(handle.events, 0) != 0;
  if (handle.is_kept) {
    if (is_watched) uv_poll_stop(&handle.poll);
    std::vector<PollHandle*>& kept = handle.polls().kept_;
    const auto number = static_cast<std::size_t>(handle.descriptor);
    if (number >= kept.size()) kept.resize(number + 1);
    kept[number] = &handle;
  } else {
    handle.close();
  }
  leave_epoll(*handle.poll.loop, handle.descriptor);
  if (handle.owns_descriptor) ::close(handle.descriptor);
}

void Poll::close_later() {
  handle_->polls().closed_.push_back(&handle_->sink());
  close();
}

}  // namespace coracle::runtime_detail::uv
