#include <coracle/runtime/sim/pool_work.h>

#include <coracle/runtime/core/loop.h>
#include <coracle/runtime/sim/sim_process.h>
#include <coracle/runtime/sim/simulation.h>

namespace coracle::sim {
namespace {

// How long a call of run_blocking() takes.
constexpr Delay kBlockingDelay{.min = std::chrono::microseconds(20),
                               .max = std::chrono::milliseconds(2)};

}  // namespace

PoolWork::PoolWork(SimBackEnd& back_end, runtime_detail::FileRequest& request)
    : back_end_(back_end), request_(request), file_(&request) {
  request.ticket = this;
}

PoolWork::PoolWork(SimBackEnd& back_end, runtime_detail::BlockingRequest& request)
    : back_end_(back_end), request_(request), blocking_(&request) {
  request.ticket = this;
}

PoolWork::~PoolWork() {
  if (gone_ != nullptr) *gone_ = true;
  back_end_.host().world().agenda().cancel(*this);
  back_end_.withdraw(*this);
}

bool PoolWork::begin() {
  bool gone = false;
  gone_ = &gone;
  phase_ = Phase::begun;
  began_ = back_end_.host().world().now();
  Host& host = back_end_.host();
  Simulation& world = host.world();
  const Duration takes =
      file_ != nullptr ? host.disk().begin(file_->call) : kBlockingDelay.draw(world.random());
  if (gone) return false;
  gone_ = nullptr;
  held_ = file_ != nullptr && takes == Disk::kHeld;
  if (!held_) world.agenda().plan(*this, deadline_after(world.now(), takes));
  return true;
}

void PoolWork::release() {
  held_ = false;
  Simulation& world = back_end_.host().world();
  world.agenda().plan(*this, world.now());
}

// If the process is paused, its threads are paused too, but the kernel, which performs the disk
// operations, is not.
void PoolWork::expired() {
  if (file_ != nullptr && back_end_.host().disk().held()) {
    held_ = true;
    return;
  }
  if (file_ != nullptr) {
    Host& host = back_end_.host();
    file_->result = host.disk().perform(file_->call, back_end_.process().pid());
    file_->result.took = host.world().now() - began_;
    trace_file(file_->result);
    if (file_->goes_on()) {
      static_cast<void>(begin());
      return;
    }
  }
  phase_ = Phase::performed;
  back_end_.post(*this);
  back_end_.begin_queued();
}

void PoolWork::cancel() {
  phase_ = Phase::canceled;
  back_end_.post(*this);
}

void PoolWork::arrived() {
  const bool ran = phase_ == Phase::performed;
  if (ran && blocking_ != nullptr) {
    const runtime_detail::NoCurrentLoop none;  // in production, this runs on its own thread
    blocking_->perform();
  }
  const std::unique_ptr<PoolWork> self = back_end_.take(*this);
  request_.ticket = nullptr;
  request_.ended(ran);
}

bool PoolWork::abandon() {
  const std::unique_ptr<PoolWork> self = back_end_.take(*this);
  request_.ticket = nullptr;
  if (phase_ == Phase::performed) return file_ != nullptr;
  if (phase_ == Phase::begun && file_ != nullptr) {
    back_end_.host().disk().interrupt(file_->call, back_end_.process().pid());
    back_end_.host().trace("interrupted_file", {{"action", to_string(file_->call.action)}});
  }
  return false;
}

void PoolWork::trace_file(const runtime_detail::FileResult& result) {
  const FileCall& call = file_->call;
  back_end_.host().trace("file", {{"action", to_string(call.action)},
                                  {"path", call.path == nullptr ? std::string_view() : *call.path},
                                  {"offset", static_cast<std::int64_t>(call.offset)},
                                  {"error", result.error},
                                  {"value", result.value}});
}

}  // namespace coracle::sim
