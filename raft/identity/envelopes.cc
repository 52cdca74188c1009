#include <coracle/raft/identity/envelopes.h>

#include <coracle/runtime/check.h>

namespace coracle::raft {

RequestHeader Envelopes::header_to(ServerId peer) {
  CORACLE_CHECK(peer != identity_.self, "a server must not send messages to itself");
  return {.cluster = identity_.cluster,
          .from = identity_.self,
          .to = peer,
          .incarnation = identity_.incarnation,
          .request = ++last_request_};
}

ReplyHeader Envelopes::answer_to(const RequestHeader& request) const {
  return {.cluster = identity_.cluster,
          .from = identity_.self,
          .to = request.from,
          .incarnation = identity_.incarnation,
          .request = request.request,
          .asker = request.incarnation};
}

MessageFault Envelopes::fault_of(const RequestHeader& header) const {
  if (configurations_.empty()) return MessageFault::no_configuration;
  if (header.cluster != identity_.cluster) return MessageFault::wrong_cluster;
  if (header.from == identity_.self || header.from == kNobody) return MessageFault::own_id;
  if (header.to != identity_.self) return MessageFault::wrong_addressee;
  return fault_of_incarnation(header.from, header.incarnation);
}

// Only the data directory named in the configuration knows what its server has promised.
MessageFault Envelopes::fault_of_incarnation(ServerId server,
                                             const Incarnation& incarnation) const {
  const Peer* const known = peers_.find(server);
  if (known == nullptr) return MessageFault::none;
  if (incarnation.directory != known->directory) {
    const bool is_newer = peers_.is_expected(server, incarnation.directory);
    return is_newer ? MessageFault::none : MessageFault::lost_directory;
  }
  return incarnation.start < known->incarnation ? MessageFault::earlier_incarnation
                                                : MessageFault::none;
}

MessageFault Envelopes::fault_of(const RequestHeader& request, const ReplyHeader& reply) const {
  if (reply.cluster != identity_.cluster) return MessageFault::wrong_cluster;
  const MessageFault fault = fault_of_answer(request, reply);
  if (fault != MessageFault::none) return fault;
  return fault_of_incarnation(reply.from, reply.incarnation);
}

// A reply must come from the server that was asked, and answer this request of this
// incarnation. (T5, N1)
MessageFault Envelopes::fault_of_answer(const RequestHeader& request,
                                        const ReplyHeader& reply) const {
  if (reply.to != identity_.self || reply.asker != identity_.incarnation) {
    return MessageFault::wrong_addressee;
  }
  const bool answers = reply.from == request.to && reply.request == request.request;
  return answers ? MessageFault::none : MessageFault::wrong_request;
}

bool Envelopes::announces_restart(const Hello& request) const {
  const Peer* const peer = peers_.find(request.header.from);
  const Incarnation& sender = request.header.incarnation;
  return peer != nullptr && request.header.cluster == identity_.cluster &&
         sender.directory == peer->directory && peer->incarnation != 0 &&
         sender.start != peer->incarnation;
}

}  // namespace coracle::raft
