#include <coracle/runtime/sim/sim_pipe.h>

#include <algorithm>
#include <cerrno>
#include <deque>

#include <coracle/runtime/check.h>

namespace coracle::sim {

using runtime_detail::PipeEnd;
using runtime_detail::PipeResult;
using runtime_detail::PipeSink;

namespace {

constexpr std::size_t kPipeBytes = 64 * 1024;

class SimPipeEnd;

// Exists as long as one of its ends.
struct Pipe {
  std::deque<std::byte> bytes;
  SimPipeEnd* reading = nullptr;
  SimPipeEnd* writing = nullptr;
};

class SimPipeEnd final : public PipeEnd, private Notice {
 public:
  SimPipeEnd(std::shared_ptr<Pipe> pipe, SimBackEnd& back_end, bool reads, std::string_view name)
      : PipeEnd(name), pipe_(std::move(pipe)), back_end_(back_end), reads_(reads) {
    (reads ? pipe_->reading : pipe_->writing) = this;
  }
  ~SimPipeEnd() override {
    CORACLE_CHECK(sink_ == nullptr, "a pipe must not be closed while a task waits for it");
    back_end_.withdraw(*this);
    (reads_ ? pipe_->reading : pipe_->writing) = nullptr;
    tell(reads_ ? pipe_->writing : pipe_->reading);
  }

  PipeResult read(std::span<std::byte> buffer) override {
    const std::size_t count = std::min(buffer.size(), pipe_->bytes.size());
    if (count == 0) return {.blocked = pipe_->writing != nullptr};
    const auto end = pipe_->bytes.begin() + static_cast<std::ptrdiff_t>(count);
    std::copy(pipe_->bytes.begin(), end, buffer.begin());
    pipe_->bytes.erase(pipe_->bytes.begin(), end);
    tell(pipe_->writing);
    return {.bytes = count};
  }

  PipeResult write(std::span<const std::byte> bytes) override {
    if (pipe_->reading == nullptr) return {.error = EPIPE};
    const std::size_t count = std::min(bytes.size(), kPipeBytes - pipe_->bytes.size());
    if (count == 0 && !bytes.empty()) return {.blocked = true};
    pipe_->bytes.insert(pipe_->bytes.end(), bytes.begin(),
                        bytes.begin() + static_cast<std::ptrdiff_t>(count));
    tell(pipe_->reading);
    return {.bytes = count};
  }

  void wait(PipeSink& sink) override {
    CORACLE_CHECK(sink_ == nullptr,
                  "two tasks must not use the same end of a pipe at the same time");
    sink_ = &sink;
    if (may_go_on()) back_end_.post(*this);
  }

  void stop_waiting() override {
    sink_ = nullptr;
    back_end_.withdraw(*this);
  }

 private:
  [[nodiscard]] bool may_go_on() const {
    if (reads_) return !pipe_->bytes.empty() || pipe_->writing == nullptr;
    return pipe_->bytes.size() < kPipeBytes || pipe_->reading == nullptr;
  }

  // Wakes the other end, which may be able to continue now.
  static void tell(SimPipeEnd* other) {
    if (other != nullptr && other->sink_ != nullptr) other->back_end_.post(*other);
  }

  void arrived() override {
    if (sink_ != nullptr && may_go_on()) std::exchange(sink_, nullptr)->ready();
  }

  std::shared_ptr<Pipe> pipe_;
  SimBackEnd& back_end_;
  const bool reads_;
  PipeSink* sink_ = nullptr;
};

class SharedEnd final : public PipeEnd {
 public:
  explicit SharedEnd(std::shared_ptr<PipeEnd> end) : PipeEnd(end->name()), end_(std::move(end)) {}

  PipeResult read(std::span<std::byte> buffer) override { return end_->read(buffer); }
  PipeResult write(std::span<const std::byte> bytes) override { return end_->write(bytes); }
  void wait(PipeSink& sink) override { end_->wait(sink); }
  void stop_waiting() override { end_->stop_waiting(); }

 private:
  std::shared_ptr<PipeEnd> end_;
};

// /dev/null
class NullEnd final : public PipeEnd {
 public:
  using PipeEnd::PipeEnd;

  PipeResult read(std::span<std::byte> /*buffer*/) override { return {}; }
  PipeResult write(std::span<const std::byte> bytes) override { return {.bytes = bytes.size()}; }
  void wait(PipeSink& /*sink*/) override {
    CORACLE_CHECK(false, "a task must not wait for /dev/null");
  }
  void stop_waiting() override {}
};

}  // namespace

PipeEnds make_pipe(SimBackEnd& reader, SimBackEnd& writer, std::string_view name) {
  const auto pipe = std::make_shared<Pipe>();
  PipeEnds ends;
  ends.reading = std::make_unique<SimPipeEnd>(pipe, reader, /*reads=*/true, name);
  ends.writing = std::make_unique<SimPipeEnd>(pipe, writer, /*reads=*/false, name);
  return ends;
}

std::unique_ptr<PipeEnd> share_end(std::shared_ptr<PipeEnd> end) {
  return std::make_unique<SharedEnd>(std::move(end));
}

std::unique_ptr<PipeEnd> make_null_end(std::string_view name) {
  return std::make_unique<NullEnd>(name);
}

}  // namespace coracle::sim
