#include <coracle/runtime/uv/write_ring.h>

#if defined(CORACLE_HAS_LIBURING)

#include <dlfcn.h>
#include <liburing.h>
#include <poll.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <optional>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include <coracle/runtime/log.h>

namespace coracle::runtime_detail::uv {
namespace {

// Loaded at run time, so that programs link and start without it. As with a linked library, a
// function of the program or of LD_PRELOAD comes first, so tests can inject faults.
struct Liburing {
  template <class Function>
  Function* find(const char* name) const {
    if (library == nullptr) return nullptr;
    void* const own = ::dlsym(RTLD_DEFAULT, name);
    return reinterpret_cast<Function*>(own != nullptr ? own : ::dlsym(library, name));
  }

  [[nodiscard]] bool is_complete() const {
    return init != nullptr && exit != nullptr && submit != nullptr && peek != nullptr;
  }

  void* library = ::dlopen("liburing.so.2", RTLD_NOW);
  decltype(io_uring_queue_init)* init = find<decltype(io_uring_queue_init)>("io_uring_queue_init");
  decltype(io_uring_queue_exit)* exit = find<decltype(io_uring_queue_exit)>("io_uring_queue_exit");
  decltype(io_uring_submit)* submit = find<decltype(io_uring_submit)>("io_uring_submit");
  decltype(io_uring_peek_batch_cqe)* peek =
      find<decltype(io_uring_peek_batch_cqe)>("io_uring_peek_batch_cqe");
};

const Liburing& liburing() {
  static const Liburing loaded;
  return loaded;
}

// With these, the kernel, a security module or a sandbox refuses a request; they report no failure
// of a disk. A thread then makes the whole direct write again, and finds any error that lasts.
bool is_of_the_ring(int error) {
  constexpr std::array kErrors{EACCES, EAGAIN, EBADF,  EBUSY,  ECANCELED,  EFAULT,
                               EINTR,  EINVAL, ENOMEM, ENOSYS, EOPNOTSUPP, EPERM};
  return std::ranges::count(kErrors, error) > 0;
}

class KernelRing final : public WriteRing, private PollSink {
 public:
  explicit KernelRing(WorkerThreads& threads) : threads_(threads) {}
  ~KernelRing() override {
    poll_.close();
    if (is_open_) liburing().exit(&ring_);
  }

  // Returns    the obstacle; empty if there is none.
  std::string start(Polls& polls) {
    if (const int code = liburing().init(kWritesMax, &ring_, 0); code < 0)
      return "io_uring_setup: " + std::generic_category().message(-code);
    is_open_ = true;
    if ((ring_.features & IORING_FEAT_NATIVE_WORKERS) == 0) return "Linux is older than 5.12";
    // The inline functions read fields that the library fills only from that version on.
    if (io_uring_sq_space_left(&ring_) == 0) return "liburing.so.2 is older than 2.3";
    if (const int error = poll_.open(polls, ring_.ring_fd, Poll::Owner::somebody_else))
      return "poll an io_uring: " + std::generic_category().message(error);
    poll_.set_sink(*this);
    poll_.watch(/*readable=*/true, /*writable=*/false);
    return {};
  }

  void perform(FileRequest& request) override {
    if (is_refused_ || forks() != forks_ || writes_.size() == kWritesMax)
      return threads_.perform(request);
    const FileCall& call = request.call;
    io_uring_sqe* const entry = io_uring_get_sqe(&ring_);
    io_uring_prep_write(entry, call.descriptor, call.from.data(),
                        static_cast<unsigned>(call.from.size()), call.offset);
    entry->rw_flags = RWF_DSYNC;
    // Otherwise the write begins on this thread, where ext4 updates the file's times. That waits
    // for the journal, as long as the disk stalls.
    io_uring_sqe_set_flags(entry, IOSQE_ASYNC);
    io_uring_sqe_set_data(entry, &request);
    const TimePoint began = now();
    if (const int count = liburing().submit(&ring_); count != 1) {
      give_up(count < 0 ? -count : EAGAIN);  // so no later call submits this entry
      return threads_.perform(request);
    }
    writes_.push_back({.request = &request, .began = began});
    request.ticket = static_cast<WriteRing*>(this);
  }

  bool abandon(Request& request) override {
    const auto write = std::ranges::find(writes_, &request, &Write::request);
    while (!write->result && forks() == forks_) {
      pollfd completions{.fd = ring_.ring_fd, .events = POLLIN, .revents = 0};
      ::poll(&completions, 1, 1);
      collect();
    }
    writes_.erase(write);
    return true;
  }

  bool report() override {
    for (bool any = false;; any = true) {
      const auto place =
          std::ranges::find_if(writes_, [](const Write& each) { return each.result.has_value(); });
      if (place == writes_.end()) return any;
      const Write write = *place;
      writes_.erase(place);
      finish(*write.request, write.result.value_or(0), now() - write.began);
    }
  }

  std::size_t lose_all() override {
    for (const Write& write : writes_) {
      write.request->lost();
      write.request->ended(/*ran=*/true);
    }
    return std::exchange(writes_, {}).size();
  }

 private:
  static constexpr unsigned kWritesMax = 64;

  struct Write {
    FileRequest* request;
    TimePoint began;
    std::optional<int> result{};
  };

  [[nodiscard]] std::string describe() const override { return "an io_uring"; }
  void ready(bool /*readable*/, bool /*writable*/) override {
    collect();
    report();
  }

  // For good: each further attempt to start a thread would take the kernel 80 ms.
  void give_up(int error) {
    if (std::exchange(is_refused_, true)) return;
    log_warn("event=gives_up_io_uring reason=\"{}\"", error == ECANCELED
                                                          ? "the kernel cannot start a thread"
                                                          : std::generic_category().message(error));
  }

  void collect() {
    for (io_uring_cqe* ended = nullptr; liburing().peek(&ring_, &ended, 1) == 1;) {
      auto* const request = static_cast<FileRequest*>(io_uring_cqe_get_data(ended));
      std::ranges::find(writes_, request, &Write::request)->result = ended->res;
      io_uring_cqe_seen(&ring_, ended);
    }
  }

  void finish(FileRequest& request, int result, Duration took) {
    if (is_of_the_ring(-result)) {
      give_up(-result);
      threads_.perform(request);
      return;
    }
    // A short write is no failure. The threads write all of it, or learn why that is not possible.
    if (result > 0 && result != std::ssize(request.call.from)) return threads_.perform(request);
    const bool wrote_nothing = result == 0 && !request.call.from.empty();
    request.result = {.error = wrote_nothing ? EIO : std::max(-result, 0), .took = took};
    static_cast<void>(request.goes_on());  // so that it counts as a sync, too
    request.ended(/*ran=*/true);
  }

  WorkerThreads& threads_;
  const unsigned forks_ = forks();
  io_uring ring_{};
  bool is_open_ = false;
  bool is_refused_ = false;
  Poll poll_;
  std::vector<Write> writes_;
};

}  // namespace

std::unique_ptr<WriteRing> WriteRing::open(Polls& polls, WorkerThreads& threads,
                                           std::string& obstacle) {
  const char* const setting = std::getenv("CORACLE_IO_URING");
  auto ring = std::make_unique<KernelRing>(threads);
  if (setting != nullptr && std::string_view(setting) == "0") {
    obstacle = "CORACLE_IO_URING is 0";
  } else if (liburing().library == nullptr) {
    obstacle = "liburing.so.2 is not installed, or cannot be loaded";
  } else if (!liburing().is_complete()) {
    obstacle = "liburing.so.2 lacks a function";
  } else {
    obstacle = ring->start(polls);
  }
  return obstacle.empty() ? std::move(ring) : nullptr;
}

}  // namespace coracle::runtime_detail::uv

#else

std::unique_ptr<coracle::runtime_detail::uv::WriteRing>
coracle::runtime_detail::uv::WriteRing::open(Polls& /*polls*/, WorkerThreads& /*threads*/,
                                             std::string& obstacle) {
  obstacle = "this program was built without liburing";
  return nullptr;
}

#endif
