// Sits between a node and its transport, without either of them noticing. Sees each message at both
// ends, and can lose, delay or repeat it.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include <coracle/raft/sim/facts.h>
#include <coracle/raft/sim/message.h>
#include <coracle/raft/sim/message_faults.h>
#include <coracle/raft/transport/transport_wrapper.h>
#include <coracle/runtime/condition.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/task_group.h>

namespace coracle::raft::sim {

// A request that was handled.
struct Handled {
  Message request;
  Message reply;
  Facts before;  // just before the node got it
  Facts after;
  bool at_once = false;  // whether no other fiber of this server ran in between
};

// Is notified of messages, inside the process of the server `self`.
class WireObserver {
 public:
  // Returns    the state of the server's node.
  [[nodiscard]] virtual Facts facts(ServerId self) = 0;
  // Returns    the generator that decides the fate of messages.
  [[nodiscard]] virtual Random& chances() = 0;

  virtual void sends(ServerId self, const Message& message) = 0;     // before it is sent
  virtual void receives(ServerId self, const Message& message) = 0;  // before the server gets it
  virtual void loses(ServerId self, const Message& message) = 0;     // instead of getting it
  virtual void handled(ServerId self, const Handled& handled) = 0;   // before the reply is sent
  // The connection on which this peer sends its requests has ended.
  virtual void connection_ended(ServerId self, ServerId peer) = 0;
  // The server begins to knock.
  virtual void knocks(ServerId /*self*/) {}
  // A large message to or from this peer makes progress.
  virtual void transfer_progresses(ServerId /*self*/, ServerId /*peer*/) {}

 protected:
  ~WireObserver() = default;
};

class WireTap final : public TransportWrapper {
 public:
  // Borrows all three for its lifetime.
  WireTap(ServerId self, Transport& inner, MessageFaults& faults, WireObserver& observer)
      : TransportWrapper(inner), self_(self), faults_(faults), observer_(observer) {}

  // Passes a request to the node, as if a peer had sent it. The reply is dropped.
  //   Requires   the loop of its process as the current one.
  void post(AnyRequest request);

  // Returns    whether run() has ended. The port is closed then, though the process may still wait
  //            for its disk.
  [[nodiscard]] bool has_ended() const { return has_ended_; }

  // As in transport.h.
  [[nodiscard]] Task<> run(MessageHandler& handler) override;
  [[nodiscard]] Task<Knock> knock(ServerId peer, Duration step) override {
    observer_.knocks(self_);
    return TransportWrapper::knock(peer, step);
  }
  [[nodiscard]] Task<std::optional<AnyReply>> call_any(RequestRef request,
                                                       TimePoint deadline) override;

 private:
  struct HeldReply;

  Task<std::optional<AnyReply>> take(AnyReply reply, TimePoint deadline);
  Task<std::optional<AnyReply>> hand_over(RequestRef request);
  Task<> hand_over_posted(TaskGroup& group);
  Task<> answer_posted(AnyRequest request);

  Task<std::optional<AnyReply>> answer_any(RequestRef request) override;
  void connection_ended(ServerId peer) override {
    observer_.connection_ended(self_, peer);
    TransportWrapper::connection_ended(peer);
  }
  void transfer_progresses(ServerId peer) override {
    observer_.transfer_progresses(self_, peer);
    TransportWrapper::transfer_progresses(peer);
  }

  const ServerId self_;
  MessageFaults& faults_;
  WireObserver& observer_;
  std::map<RequestId, HeldReply*> held_;  // replies that will be repeated
  std::vector<AnyRequest> posted_;
  Condition something_posted_;
  bool has_ended_ = false;
};

}  // namespace coracle::raft::sim
