#include <string>

#include <coracle/runtime/uv/signal_actions.h>
#include <coracle/runtime/uv/uv_back_end.h>

namespace coracle::runtime_detail::uv {
namespace {

// Outlives the watch until libuv has closed the handle.
struct SignalHandle {
  uv_signal_t handle{};
  SignalSink* sink = nullptr;
  Loop* loop = nullptr;
};

class DefaultAction final : public SignalWatch {
 public:
  explicit DefaultAction(int number) : earlier_(number) {}

 private:
  const EarlierAction earlier_;
};

class UvSignalWatch final : public SignalWatch {
 public:
  UvSignalWatch(SignalHandle* signal, int number) : signal_(signal), earlier_(number) {}
  ~UvSignalWatch() override {
    signal_->sink = nullptr;
    earlier_.stop_and_end(signal_->handle);
    uv_close(reinterpret_cast<uv_handle_t*>(&signal_->handle),
             [](uv_handle_t* handle) { delete static_cast<SignalHandle*>(handle->data); });
  }

  [[nodiscard]] int start() { return earlier_.start(signal_->handle, on_signal); }

 private:
  static void on_signal(uv_signal_t* handle, int number) {
    auto* self = static_cast<SignalHandle*>(handle->data);
    Loop& loop = *self->loop;
    if (self->sink != nullptr) self->sink->signaled(number);
    loop.run_ready();
  }

  [[nodiscard]] std::unique_ptr<SignalWatch> keep_default_action() const override {
    return std::make_unique<DefaultAction>(signal_->handle.signum);
  }

  SignalHandle* signal_;
  EarlierAction earlier_;
};

}  // namespace

std::unique_ptr<SignalWatch> UvBackEnd::watch_signal(int number, SignalSink& sink) {
  auto* signal = new SignalHandle;
  signal->handle.data = signal;
  signal->sink = &sink;
  signal->loop = loop_;
  uv_signal_init(&uv_loop_, &signal->handle);  // fails only on systems without signals
  auto watch = std::make_unique<UvSignalWatch>(signal, number);
  throw_on_error(watch->start(), "watch signal", std::to_string(number));
  return watch;
}

}  // namespace coracle::runtime_detail::uv
