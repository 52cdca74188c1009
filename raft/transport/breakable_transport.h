// Sits between a node and its transport, and can break this server's links to others: for demos,
// tests and benchmarks.
//
//   raft::BreakableTransport transport(rpc);
//   raft::Node node(storage, members, transport, machine);
//   transport.cut(3);  // now nothing from or to server 3 arrives
//
// A link that is cut behaves like a cable that is pulled out: connections stay open, so that nobody
// is told, and what was sent arrives once the link is mended.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include <coracle/raft/transport/transport_wrapper.h>
#include <coracle/runtime/condition.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/time.h>

namespace coracle::raft {

class BreakableTransport final : public TransportWrapper {
 public:
  // How many messages of each kind have passed, by the number of the kind.
  using Counts =
      std::array<std::uint64_t, static_cast<std::size_t>(MessageKind::propose_reply) + 1>;

  struct Link {
    bool is_cut = false;
    Duration delay{};           // of each message that this server sends
    Counts counts{};            // requests to that server, and its replies
    std::uint64_t entries = 0;  // of the log, in those requests
    bool ended = false;         // what the handler will be told once the link is mended
    bool refused = false;
  };

  // A request that this server has sent, and the reply; none if it was lost.
  struct Exchange {
    RequestRef request;
    const AnyReply* reply = nullptr;
    TimePoint sent;
  };
  using Observer = std::function<void(const Exchange& exchange)>;

  // Calls `observer` at the end of each exchange; it must not call the node.
  //   Borrows    `inner` for its lifetime.
  explicit BreakableTransport(Transport& inner, Observer observer = {})
      : TransportWrapper(inner), observer_(std::move(observer)) {}

  // Cuts the link to one server; delays what this server sends to it; ends both.
  void cut(ServerId peer);
  void slow_down(ServerId peer, Duration delay);
  void mend(ServerId peer);

  // Holds back all messages, as a process does that hangs, and lets them pass again. Unlike a cut,
  // this does not affect knocks.
  void silence() { is_silent_ = true; }
  void speak();

  // Returns    the links that were used or broken.
  [[nodiscard]] const std::map<ServerId, Link>& links() const { return links_; }

  // Waits until this server sends its next heartbeat.
  //   Canceled   throws.
  //   Borrows    this transport.
  [[nodiscard]] Condition::Wait heartbeat_sent() { return heartbeat_sent_.wait(); }

  // As in transport.h.
  [[nodiscard]] Task<Knock> knock(ServerId peer, Duration step) override;
  [[nodiscard]] Task<std::optional<AnyReply>> call_any(RequestRef request,
                                                       TimePoint deadline) override;

 private:
  // Most links work: only others cost a coroutine for each message.
  [[nodiscard]] bool is_cut(ServerId peer) const;
  [[nodiscard]] Duration delay_to(ServerId peer) const;
  [[nodiscard]] Task<bool> mended(ServerId peer, TimePoint deadline);
  void tell_what_was_hidden();

  Task<std::optional<AnyReply>> answer_any(RequestRef request) override;
  Task<std::optional<HelloReply>> answer(const Hello& request) override;
  void connection_ended(ServerId peer) override;
  void connection_refused(ServerId peer) override;
  void transfer_progresses(ServerId peer) override {
    if (!is_cut(peer)) node().transfer_progresses(peer);
  }

  const Observer observer_;
  std::map<ServerId, Link> links_;
  bool is_silent_ = false;
  Condition mended_;
  Condition heartbeat_sent_;
};

}  // namespace coracle::raft
