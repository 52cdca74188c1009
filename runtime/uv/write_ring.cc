#include <coracle/runtime/uv/write_ring.h>

#if defined(CORACLE_HAS_LIBURING)

#include <dlfcn.h>
#include <liburing.h>
#include <poll.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <optional>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include <coracle/runtime/log.h>

namespace coracle::uv {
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

class KernelRing final : public WriteRing, private PollSink {
 public:
  explicit KernelRing(WorkerThreads& threads) : threads_(threads) {}
  ~KernelRing() override {
    poll_.close();
    if (is_open_) liburing().exit(&ring_);
  }

  // Returns    0, or an errno value.
  int start(Polls& polls) {
    if (const int code = liburing().init(kWritesMax, &ring_, 0); code < 0) return -code;
    is_open_ = true;
    if ((ring_.features & IORING_FEAT_NATIVE_WORKERS) == 0) return ENOSYS;  // before Linux 5.12
    if (const int error = poll_.open(polls, ring_.ring_fd, Poll::Owner::somebody_else))
      return error;
    poll_.set_sink(*this);
    poll_.watch(/*readable=*/true, /*writable=*/false);
    return 0;
  }

  void perform(FileRequest& request) override {
    if (is_refused_ || forks() != forks_ || writes_.size() == kWritesMax)
      return threads_.perform(request);
    writes_.push_back({.request = &request, .began = now()});
    request.ticket = static_cast<WriteRing*>(this);
    const FileCall& call = request.call;
    io_uring_sqe* const entry = io_uring_get_sqe(&ring_);
    io_uring_prep_write(entry, call.descriptor, call.from.data(),
                        static_cast<unsigned>(call.from.size()), call.offset);
    entry->rw_flags = RWF_DSYNC;
    // Otherwise the write begins on this thread, where ext4 updates the file's times. That waits
    // for the journal, as long as the disk stalls.
    io_uring_sqe_set_flags(entry, IOSQE_ASYNC);
    io_uring_sqe_set_data(entry, &request);
    ++unsubmitted_;
    submit();
  }

  bool abandon(Request& request) override {
    const auto write = std::ranges::find(writes_, &request, &Write::request);
    while (!write->result && forks() == forks_) {
      submit();
      pollfd completions{.fd = ring_.ring_fd, .events = POLLIN, .revents = 0};
      ::poll(&completions, 1, 1);
      collect();
    }
    writes_.erase(write);
    return true;
  }

  bool retry() override {
    submit();
    return report() || unsubmitted_ > 0;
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

  void ready(bool /*readable*/, bool /*writable*/) override {
    collect();
    report();
  }

  void submit() {
    if (unsubmitted_ == 0) return;
    const int count = liburing().submit(&ring_);
    if (count >= 0) {
      unsubmitted_ -= static_cast<std::size_t>(count);
    } else if (count != -EAGAIN && count != -EINTR) {
      give_up(-count);
      for (Write& write : std::span(writes_).last(std::exchange(unsubmitted_, 0)))
        write.result = -ECANCELED;
    }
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

  // Returns    whether any has ended.
  bool report() {
    for (bool any = false;; any = true) {
      const auto place =
          std::ranges::find_if(writes_, [](const Write& each) { return each.result.has_value(); });
      if (place == writes_.end()) return any;
      const Write write = *place;
      writes_.erase(place);
      finish(*write.request, write.result.value_or(0), now() - write.began);
    }
  }

  void finish(FileRequest& request, int result, Duration took) {
    if (result == -ECANCELED || result == -EAGAIN) {  // not begun: the kernel got no thread, say
      give_up(-result);
      threads_.perform(request);
      return;
    }
    const bool is_short = result >= 0 && result != std::ssize(request.call.from);
    request.result = {.error = is_short ? EIO : std::max(-result, 0), .took = took};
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
  std::size_t unsubmitted_ = 0;  // the last of them
};

}  // namespace

std::unique_ptr<WriteRing> WriteRing::open(Polls& polls, WorkerThreads& threads,
                                           std::string& obstacle) {
  const char* const setting = std::getenv("CORACLE_IO_URING");
  auto ring = std::make_unique<KernelRing>(threads);
  if (setting != nullptr && std::string_view(setting) == "0") {
    obstacle = "CORACLE_IO_URING is 0";
  } else if (liburing().init == nullptr) {
    obstacle = "liburing.so.2 is not installed";
  } else if (const int error = ring->start(polls)) {
    obstacle = "io_uring_setup: " + std::generic_category().message(error);
  } else {
    return ring;
  }
  return nullptr;
}

}  // namespace coracle::uv

#else

std::unique_ptr<coracle::uv::WriteRing> coracle::uv::WriteRing::open(Polls& /*polls*/,
                                                                     WorkerThreads& /*threads*/,
                                                                     std::string& obstacle) {
  obstacle = "this program was built without liburing";
  return nullptr;
}

#endif
