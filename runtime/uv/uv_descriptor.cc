// Descriptors of other libraries.
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <set>
#include <string>
#include <utility>

#include <coracle/runtime/check.h>
#include <coracle/runtime/core/watched_descriptor.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/uv/poll.h>
#include <coracle/runtime/uv/uv_back_end.h>

namespace coracle::runtime_detail::uv {
namespace {

// What identifies an open file, as long as somebody has it open.
std::pair<dev_t, ino_t> identify(int descriptor) {
  struct stat file{};
  if (::fstat(descriptor, &file) != 0) return {};
  return {file.st_dev, file.st_ino};
}

class UvDescriptor final : public WatchedDescriptor, private PollSink {
 public:
  // `poll` watches the descriptor `number` or a duplicate. `watched` lists what such objects watch.
  UvDescriptor(int number, DescriptorOwner owner, Poll poll, std::set<int>& watched)
      : WatchedDescriptor(number),
        owner_(owner),
        poll_(std::move(poll)),
        file_(identify(number)),
        watched_(watched) {
    poll_.set_sink(*this);
    watched_.insert(poll_.descriptor());
  }
  ~UvDescriptor() override {
    watched_.erase(poll_.descriptor());
    poll_.close();
    if (owner_ == DescriptorOwner::us) ::close(number());
  }

 private:
  void ready(bool readable, bool writable) override { report(readable, writable); }
  [[nodiscard]] std::string describe() const override {
    return "the Descriptor " + std::to_string(number());
  }
  void watch(bool readable, bool writable) override { poll_.watch(readable, writable); }
  [[nodiscard]] bool is_still_open() const override { return identify(number()) == file_; }

  const DescriptorOwner owner_;
  Poll poll_;
  const std::pair<dev_t, ino_t> file_;
  std::set<int>& watched_;
};

[[noreturn]] void refuse(int error, int number) {
  std::string subject = "descriptor " + std::to_string(number);
  if (error == EPERM) subject += ", which never blocks";
  if (error == EEXIST) subject += ", which this loop watches already";
  throw Error(error, "watch", subject);
}

// Watches a descriptor that nobody else closes.
Poll watch_ours(Polls& polls, int number) {
  Poll poll;
  const int error = poll.open(polls, number, Poll::Owner::somebody_else);
  if (error == 0) return poll;
  if (error != EEXIST) ::close(number);
  refuse(error, number);
}

// Watches a duplicate, so that libuv and epoll never know a number that somebody else may close:
// the next file gets the same one, and may be a socket of this loop.
Poll watch_duplicate(Polls& polls, int number) {
  const int flags = ::fcntl(number, F_GETFL);
  const int duplicate = ::fcntl(number, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
  if (duplicate < 0) refuse(errno, number);
  Poll poll;
  const int error = poll.open(polls, duplicate);
  if (error != 0) refuse(error, number);
  // That made it non-blocking, also for its owner.
  CORACLE_CHECK((flags & O_NONBLOCK) != 0 || ::fcntl(number, F_SETFL, flags) == 0,
                "restoring a descriptor's flags must succeed");
  return poll;
}

}  // namespace

std::unique_ptr<WatchedDescriptor> UvBackEnd::watch_descriptor(int number, DescriptorOwner owner) {
  const bool is_ours = owner == DescriptorOwner::us;
  // libuv would notice that only while somebody waits.
  if (is_ours && descriptors_.contains(number)) refuse(EEXIST, number);
  Poll poll = is_ours ? watch_ours(polls_, number) : watch_duplicate(polls_, number);
  return std::make_unique<UvDescriptor>(number, owner, std::move(poll), descriptors_);
}

}  // namespace coracle::runtime_detail::uv
