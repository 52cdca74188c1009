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
#include <coracle/runtime/event.h>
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
  [[nodiscard]] std::string subject() const override { return stream_.peer_subject(); }
  [[nodiscard]] SegmentCounts segment_counts() const override { return stream_.segment_counts(); }
  [[nodiscard]] bool proves_name(std::string_view dns_name) const override {
    return stream_.proves_name(dns_name);
  }
  [[nodiscard]] Task<> write(const PooledBuffer& message) override;
  [[nodiscard]] std::string add_unread(std::size_t bytes) override;
  void remove_unread(std::size_t bytes) override;
  [[nodiscard]] HeldBytes::Share* room_for_replies() override { return &reserved_; }
  [[nodiscard]] bool is_behind() const override;
  void trust() override {
    for (HeldBytes::Share* share : {&unread_, &reserved_, &partial_, &running_}) share->exempt();
  }
  void raise_limits(std::size_t bytes_max, std::size_t calls_max) override;
  void watch_progress(const std::function<void()>& observer) override { on_progress_ = observer; }
  void report_progress() override { reports_progress_ = true; }
  void add_decoded(std::size_t bytes) override { running_.hold(running_.bytes() + bytes); }
  [[nodiscard]] bool refuses(std::size_t bytes) override;
  [[nodiscard]] static RpcFault lack_of_memory();
  void call_ended(std::size_t bytes) override;
  void notification_ended(std::size_t bytes) override {
    notified_bytes_ -= bytes;
    call_ended(bytes);
  }
  [[nodiscard]] std::uint64_t count_complaint() override { return complaints_.count(); }

  // See RpcServer::serve().
  [[nodiscard]] Task<> run(Event& stopping);

 private:
  // Reads calls and starts them, until the client has finished sending or a message is malformed.
  [[nodiscard]] Task<> read_calls();
  [[nodiscard]] Task<> read_until_stop(Event& stopping);
  [[nodiscard]] Task<> await_stop(Event& stopping);
  [[nodiscard]] Task<> watch_client();
  // The reader is about to wait for calls to end, and so would not see the client leave.
  void watch_while_blocked();
  void finish_watching();
  // If read_calls() ended with a malformed request, replies with the reason.
  [[nodiscard]] Task<> answer_malformed();
  [[nodiscard]] Task<> refuse_and_finish(std::uint32_t request);
  void ignore(const RpcMessage& message);
  void give_up_silent();
  void give_up() {
    if (group_ != nullptr) group_->cancel();
  }
  void call_progresses();
  [[nodiscard]] Task<> send_progress();
  [[nodiscard]] std::size_t counted(std::size_t reply_bytes) const;
  [[nodiscard]] Task<std::optional<Semaphore::Permit>> await_permit(const RpcMessage& call);
  [[nodiscard]] bool runs_too_much() const {
    return notified_bytes_ > HeldBytes::kFreeBytes && running_.is_room_lacking();
  }
  [[nodiscard]] Task<> await_own_calls();

  RpcServer& server_;
  const Duration silence_max_;
  Stream stream_;
  // Set while the groups exist. Notifications are carried out even if their client has left, so
  // requests have a group of their own, inside the other.
  TaskGroup* group_ = nullptr;
  TaskGroup* requests_ = nullptr;
  Event client_finished_;  // sending; it may have left
  Event needs_watching_;
  Event has_called_;  // and all that it sent with its first call has begun
  Event reading_ended_;
  HeldBytes::Share unread_;
  HeldBytes::Share reserved_;  // apart from `unread_`, which holds up further calls
  HeldBytes::Share partial_;
  HeldBytes::Share running_;
  MessageReader reader_;
  MessageWriter writer_;
  bool takes_requests_ = true;
  bool has_failed_ = false;
  Semaphore permits_;
  std::size_t calls_max_;
  std::function<void()> on_progress_;
  bool reports_progress_ = false;
  TimePoint next_progress_{};
  std::size_t notified_bytes_ = 0;  // the part of `running_` that notifications have
  Condition call_ended_;
  std::uint64_t calls_ = 0;
  LogThrottle complaints_;
};

}  // namespace coracle::net
