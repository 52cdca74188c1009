// The state shared by all calls of an RpcClient: the connection, the waiting fibers, and which of
// them reads.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <system_error>
#include <vector>

#include <coracle/net/rpc/buffer_pool.h>
#include <coracle/net/rpc/rpc_call.h>
#include <coracle/net/rpc/rpc_link.h>
#include <coracle/net/rpc_client.h>
#include <coracle/runtime/log_throttle.h>
#include <coracle/runtime/semaphore.h>

namespace coracle::net {

class RpcClientCore {
 public:
  RpcClientCore(std::unique_ptr<RpcLink> link, const RpcClientOptions& options);
  RpcClientCore(const RpcClientCore&) = delete;
  RpcClientCore& operator=(const RpcClientCore&) = delete;
  ~RpcClientCore();

  // See the functions in rpc_call.h and RpcClient.
  Task<> exchange(RpcCall& call, PooledBuffer& request);
  Task<> send(PooledBuffer notification);
  Task<std::string> closed();
  void on_progress(std::function<void()> observer);

  [[nodiscard]] BufferPool& buffers() { return buffers_; }
  [[nodiscard]] bool is_open() const { return !end_ && !link_->is_inherited(); }
  // Returns    whether the server has closed it while no call was there to notice that.
  [[nodiscard]] bool has_ended_unseen() const {
    return !reading_ && permits_.available() == options_.calls_max &&
           link_->has_ended(unanswered_ > 0);
  }
  [[nodiscard]] const std::string& peer_name() const { return link_->peer_name(); }
  [[nodiscard]] SegmentCounts segment_counts() const { return link_->segment_counts(); }

 private:
  // Why the connection has ended.
  struct End {
    std::error_code code;
    std::string why;
  };
  class InFlight;
  class ReaderTurn;
  class Waiting;

  Task<> send_and_wait(RpcCall& call, PooledBuffer& request);
  Task<> send_request(RpcCall& call, PooledBuffer& request);
  Task<> wait_and_repeat(RpcCall& call, PooledBuffer& request);
  Task<> wait_for(RpcWaiter& waiter);
  void pass_turn();
  Task<> read_until_done(RpcWaiter& waiter);
  void dispatch(const RpcMessage& message);
  void enlist(RpcCall& call);
  void stray(const RpcMessage& message);
  void refuse_calls(std::error_code code);
  void end(std::error_code code, std::string why);
  void check_open(const PooledBuffer& message) const;
  [[nodiscard]] std::string describe(const PooledBuffer& message) const;
  [[nodiscard]] RpcCall*& slot(std::uint32_t id) { return slots_[id % slots_.size()]; }

  RpcClientOptions options_;
  const std::unique_ptr<RpcLink> link_;
  BufferPool buffers_;
  Semaphore permits_;
  std::vector<RpcCall*> slots_;  // calls in flight, each at its id modulo the size
  std::uint32_t next_id_;
  const std::uint32_t first_id_;
  runtime_detail::WaitList<RpcWaiter> waiting_;  // fibers that wait while another one reads
  bool reading_ = false;
  std::uint64_t unanswered_ = 0;  // requests, also those that were given up
  LogThrottle strays_;
  std::function<void()> on_progress_;
  std::optional<End> end_;
};

}  // namespace coracle::net
