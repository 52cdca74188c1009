// Serves the calls that arrive on one stream.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include <coracle/net/core/held_bytes.h>
#include <coracle/net/core/silent_clients.h>
#include <coracle/net/rpc/message_reader.h>
#include <coracle/net/rpc/message_writer.h>
#include <coracle/net/rpc_peer.h>
#include <coracle/net/rpc_server.h>
#include <coracle/net/stream.h>
#include <coracle/runtime/condition.h>
#include <coracle/runtime/log_throttle.h>
#include <coracle/runtime/semaphore.h>
#include <coracle/runtime/task_group.h>

namespace coracle::net {

class RpcConnection final : public RpcPeer {
 public:
  RpcConnection(RpcServer& server, Stream stream, const RpcServerOptions& options,
                std::uint64_t number);
  ~RpcConnection() override { end(); }

  [[nodiscard]] const std::string& name() const override { return stream_.peer_name(); }
  [[nodiscard]] bool proves_name(std::string_view dns_name) const override {
    return stream_.proves_name(dns_name);
  }
  [[nodiscard]] Task<> write(const PooledBuffer& message) override;
  [[nodiscard]] std::string add_unread(std::size_t bytes) override;
  void remove_unread(std::size_t bytes) override;
  [[nodiscard]] bool is_behind() const override;
  void trust() override {
    partial_.exempt();
    is_trusted_ = true;
  }
  void raise_limits(std::size_t bytes_max, std::size_t calls_max) override;
  void watch_progress(const std::function<void()>& observer) override { on_progress_ = observer; }
  void report_progress() override { reports_progress_ = true; }
  void call_ended(std::size_t bytes) override;
  [[nodiscard]] std::uint64_t count_complaint() override { return complaints_.count(); }

  // Reads calls and starts them in `group`, until the client has finished sending or a message is
  // malformed.
  [[nodiscard]] Task<> read_calls(TaskGroup& group);
  // If read_calls() ended with a malformed request, replies with the reason.
  [[nodiscard]] Task<> answer_malformed();

 private:
  [[nodiscard]] Task<> refuse_and_finish(std::uint32_t request);
  void ignore(const RpcMessage& message);
  void give_up_silent();
  void call_progresses();
  [[nodiscard]] Task<> send_progress();
  [[nodiscard]] std::size_t counted(std::size_t reply_bytes) const;
  [[nodiscard]] bool runs_too_much() const;

  RpcServer& server_;
  const Duration silence_max_;
  Stream stream_;
  TaskGroup* group_ = nullptr;  // set while read_calls() runs
  HeldBytes::Share unread_;
  HeldBytes::Share partial_;
  MessageReader reader_;
  MessageWriter writer_;
  bool has_failed_ = false;
  bool is_trusted_ = false;
  Semaphore permits_;
  std::size_t calls_max_;
  std::function<void()> on_progress_;
  bool reports_progress_ = false;
  TimePoint next_progress_{};
  std::size_t running_bytes_ = 0;
  Condition call_ended_;
  std::uint64_t calls_ = 0;
  LogThrottle complaints_;
};

}  // namespace coracle::net
