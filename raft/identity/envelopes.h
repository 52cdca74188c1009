// The headers of messages: who sends a message to whom, and whether an incoming message is from the
// server that it claims to be from, and meant for this one. (N1, N2, D8, T5)
#pragma once

#include <coracle/raft/events.h>
#include <coracle/raft/log/configurations.h>
#include <coracle/raft/log/messages.h>
#include <coracle/raft/peers/peers.h>
#include <coracle/raft/types.h>

namespace coracle::raft {

class Envelopes {
 public:
  //   Borrows    its arguments for its lifetime.
  Envelopes(const Identity& identity, const Configurations& configurations, const Peers& peers)
      : identity_(identity), configurations_(configurations), peers_(peers) {}

  // ---- Outgoing ----
  // Returns    the header of the next request, which has a higher number than all before.
  //   Requires   another server.
  [[nodiscard]] RequestHeader header_to(ServerId peer);
  [[nodiscard]] RequestId last_request() const { return last_request_; }
  [[nodiscard]] ReplyHeader answer_to(const RequestHeader& request) const;

  // ---- Incoming ----
  // Return     why a request, or the reply to `request`, must be ignored; `none` if it need not.
  [[nodiscard]] MessageFault fault_of(const RequestHeader& header) const;
  [[nodiscard]] MessageFault fault_of(const RequestHeader& request, const ReplyHeader& reply) const;
  // The same for the reply to a hello, whose cluster and directory the Handshake judges.
  [[nodiscard]] MessageFault fault_of_answer(const RequestHeader& request,
                                             const ReplyHeader& reply) const;
  // Returns    whether a hello is from another process of a member than this server met last. (D12)
  [[nodiscard]] bool announces_restart(const Hello& request) const;

 private:
  [[nodiscard]] MessageFault fault_of_incarnation(ServerId server,
                                                  const Incarnation& incarnation) const;

  const Identity& identity_;
  const Configurations& configurations_;
  const Peers& peers_;
  RequestId last_request_ = 0;
};

}  // namespace coracle::raft
