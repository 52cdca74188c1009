// How messages travel between servers: the interface that a node uses.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <coracle/raft/log/messages.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/time.h>

namespace coracle::net {
class Encryption;
}

namespace coracle::raft {

using PeerAddresses = std::map<ServerId, std::vector<std::string>>;

// The server that a transport delivers requests to.
class MessageHandler {
 public:
  // Returns    the reply, once everything it says is durable; nothing if the request was not meant
  //            for this server.
  //   Canceled   throws; changes that the request made stay.
  //   Borrows    the request until it returns.
  [[nodiscard]] virtual Task<std::optional<AnyReply>> answer_any(RequestRef request) = 0;
  template <class Request>
  [[nodiscard]] Task<std::optional<typename Request::Reply>> answer(const Request& request) {
    std::optional<AnyReply> reply = co_await answer_any(&request);
    if (!reply) co_return std::nullopt;
    co_return std::get<typename Request::Reply>(*std::move(reply));
  }

  // The first exchange on each new connection: compose an introduction, answer one (with nothing if
  // the other side is refused, e.g. as part of a foreign cluster), and handle the answer.
  [[nodiscard]] virtual Hello make_hello(ServerId peer) = 0;
  [[nodiscard]] virtual Task<std::optional<HelloReply>> answer(const Hello& request) = 0;
  [[nodiscard]] virtual Task<Meeting> handle_hello_reply(const Hello& request,
                                                         const HelloReply& reply) = 0;

  // Return     whether an introduction says that the peer has restarted since they last met; and
  //            what to answer if the earlier process still runs: then this one is a copy of it.
  [[nodiscard]] virtual bool announces_restart(const Hello& /*request*/) const { return false; }
  [[nodiscard]] virtual std::optional<HelloReply> refuse_copy(const Hello& /*request*/) {
    return std::nullopt;
  }
  // Returns    this server, and the addresses where its peers expect it; nothing if it is not a
  //            member yet. If another process refuses its `hello` there, this one is a copy.
  [[nodiscard]] virtual PeerAddresses own_addresses() const { return {}; }

  // The connection on which a peer has sent its requests has ended, or the one on which it has
  // answered Meeting::waits; and nobody listens at the address of a peer. Together they mean that
  // its process has probably ended.
  virtual void connection_ended(ServerId /*peer*/) {}
  virtual void connection_refused(ServerId /*peer*/) {}
  // The binary of a peer has refused a message with entries, because it cannot read it.
  virtual void entries_unreadable(ServerId /*peer*/) {}
  // A part of a large message has crossed a connection to or from a peer. Without these calls, a
  // message that takes longer than the election timeout causes an election.
  virtual void transfer_progresses(ServerId /*peer*/) {}

  // Returns what is wrong with a request's header, in a word or two; an empty string if nothing is.
  // If a request was ignored although its header is right, its content cannot be true.
  [[nodiscard]] virtual std::string why_ignored(const RequestHeader& header) const = 0;

 protected:
  ~MessageHandler() = default;
};

// Why a server cannot be reached at an address.
struct Unreachable {
  std::string why;
  bool has_no_address = false;  // its name means nothing here, so waiting would not help
};

// What Transport::knock() has found out.
enum class Knock : std::uint8_t { not_tried, answered, unanswered };

// Carries requests to peers, and the peers' requests to the handler. Like a network it may lose
// messages; it never changes one, and never makes up a reply.
class Transport {
 public:
  virtual ~Transport() = default;

  // Says who the other servers are, and at which addresses (HOST:PORT) each may be reached; they
  // are tried in turn. Called before run(), and whenever that changes. Any server that has gone
  // must introduce itself again.
  virtual void set_peers(const PeerAddresses& peers) = 0;

  // Says how large the node's messages may be. Called before run().
  virtual void use_sizes(const Replication& /*sizes*/) {}

  // Repeats the introduction on all open connections to peers, without waiting for it.
  //   Returns    false if this transport cannot do that. Then the image of a running server is only
  //              recognized as old if that server has been restarted since.
  virtual bool introduce_again() { return false; }

  // Connects to the peers and serves their requests.
  //   Returns    never.
  //   Throws     Error when this server cannot be reached at all, but not for trouble with one
  //              peer.
  //   Canceled   ends all connections, then throws.
  //   Borrows    `handler` until it has ended.
  [[nodiscard]] virtual Task<> run(MessageHandler& handler) = 0;

  // Accepts no further requests of clients, if it serves any. For a server that is about to stop:
  // it still takes part in the cluster.
  //   Returns    when all of them in progress are answered, or the deadline has passed.
  //   Canceled   throws.
  [[nodiscard]] virtual Task<> finish_requests(TimePoint /*deadline*/) { co_return; }

  // Waits for a connection to the peer on which both have introduced themselves.
  //   Returns    true, or false if the deadline passed first.
  //   Canceled   throws.
  [[nodiscard]] virtual Task<bool> connected(ServerId peer, TimePoint deadline) = 0;

  // Tries whether the peer can be reached at this address, on a connection of its own.
  //   Returns    why not; nothing if it answers there. A transport that cannot try returns nothing.
  //   Canceled   throws.
  [[nodiscard]] virtual Task<std::optional<Unreachable>> try_address(ServerId /*peer*/,
                                                                     std::string /*address*/,
                                                                     TimePoint /*deadline*/) {
    co_return std::nullopt;
  }

  static constexpr int kKnocks = 3;
  // Finds out whether the machine of a peer still answers, even if the peer's process does not. It
  // tries kKnocks times, at least `step` apart.
  //   Returns    as soon as the machine has answered.
  //   Canceled   throws.
  [[nodiscard]] virtual Task<Knock> knock(ServerId /*peer*/, Duration /*step*/) {
    co_return Knock::not_tried;
  }

  // Counts the packets on each link.
  //   Returns    the counts of each connected peer; none if this transport cannot count.
  [[nodiscard]] virtual std::vector<LinkCount> count_segments(LinkQuestion /*question*/) {
    return {};
  }

  // Returns    what ClientService uses to call another member's RPC methods for an operator;
  //            nullptr without encryption.
  [[nodiscard]] virtual const net::Encryption* member_encryption() const { return nullptr; }

  // Sends a request to its addressee, and waits for the reply.
  //   Returns    the reply, of the type that belongs to the request; nothing if there is no
  //              connection, if it ends first, if the peer ignores the request, or if `deadline`
  //              passes first.
  //   Canceled   throws; the request may have arrived.
  //   Borrows    `request` until it returns.
  [[nodiscard]] virtual Task<std::optional<AnyReply>> call_any(RequestRef request,
                                                               TimePoint deadline) = 0;
  template <class Request>
  [[nodiscard]] Task<std::optional<typename Request::Reply>> call(const Request& request,
                                                                  TimePoint deadline) {
    std::optional<AnyReply> reply = co_await call_any(&request, deadline);
    if (!reply) co_return std::nullopt;
    co_return std::get<typename Request::Reply>(*std::move(reply));
  }
};

}  // namespace coracle::raft
