// How RpcTransport answers peers: who may call, and on which connection.
#include <chrono>
#include <cstddef>
#include <utility>
#include <variant>

#include <coracle/raft/advice/program_name.h>
#include <coracle/raft/events.h>
#include <coracle/raft/log/version_rules.h>
#include <coracle/raft/transport/rpc_link.h>
#include <coracle/raft/transport/wire.h>
#include <coracle/runtime/timeout.h>

namespace coracle::raft {
namespace {

// For a process that runs, though it may be busy.
constexpr Duration kAnswersWithin = std::chrono::milliseconds(300);

net::RpcError not_introduced() {
  return {std::string(kNotIntroduced),
          "only members of the cluster may call this: call hello first, on the newest connection"};
}

}  // namespace

void RpcTransport::serve_peers() {
  const auto hello = [this](net::RpcPeer& connection,
                            OnWire<Hello> request) -> Task<OnWire<HelloReply>> {
    HelloReply reply = co_await answer_hello(connection, request.message);
    co_return OnWire<HelloReply>{std::move(reply)};
  };
  handle<Hello>(hello, [this](const net::RpcPeer& caller) { check_certificate(caller); });
  for_each_request([this]<class Request>(const Request&) { serve_method<Request>(); });
}

// Images of machines are started while the machines run. The process that peers are in touch with
// is the original, so before they believe that it has been restarted, they ask it. The original
// then makes a checkpoint, which the copy will always lack. (D12)
Task<bool> RpcTransport::still_runs(const Hello& successor) {
  const auto link = links_.find(successor.header.from);
  if (link == links_.end() || link->second->client == nullptr) co_return false;
  const std::shared_ptr<Link> kept = link->second;  // its client reports to it
  const std::shared_ptr<net::RpcClient> client = kept->client;
  const std::string_view method = method_for<Hello>();
  Hello hello = handler_->make_hello(successor.header.from);
  hello.has_copy = true;
  const OnWire<const Hello&> sent{hello};
  std::optional<OnWire<HelloReply>> answer;
  try {
    answer = co_await try_for(kAnswersWithin, client->call<OnWire<HelloReply>>(method, sent));
  } catch (const Error&) {
    co_return false;  // as when the process has ended
  }
  co_return answer && answer->message.header.incarnation != successor.header.incarnation;
}

// Connections are numbered, and only a peer's newest one is accepted, so that late requests on an
// earlier connection are not mistaken for new ones. (N3)
Task<HelloReply> RpcTransport::answer_hello(net::RpcPeer& connection, const Hello& request) {
  const ServerId id = request.header.from;
  const auto is_superseded = [&] {
    const auto heard = heard_.find(id);
    return heard != heard_.end() && connection.number() < heard->second.number;
  };
  if (is_superseded()) throw not_introduced();
  std::optional<HelloReply> reply;
  const bool is_copy = handler_->announces_restart(request) && co_await still_runs(request);
  if (is_copy) {
    reply = handler_->refuse_copy(request);
  } else {
    reply = co_await handler_->answer(request);
  }
  const bool is_new = request.header.cluster == 0;  // and waits to be added
  if (!reply) {
    if (is_too_old(request.knows))
      throw net::RpcError("too_old", "server " + std::to_string(id) + " " + std::string(kTooOld));
    const bool is_misdirected =
        handler_->why_ignored(request.header).starts_with(to_string(MessageFault::wrong_addressee));
    if (is_new && !is_misdirected) redial(id);  // a leader may be looking for it
    const bool seeks_original = id == request.header.to;
    const bool is_stranger = !seeks_original && (is_new || !links_.contains(id));
    throw is_stranger && !is_misdirected ? not_a_member(id, is_new) : ignored(request.header);
  }
  // Not after a refusal: two servers that refuse each other would dial without a pause.
  if (reply->status == HelloStatus::member || reply->status == HelloStatus::new_server) redial(id);
  if (reply->status != HelloStatus::member) co_return std::move(*reply);
  const ServerId speaker = speaker_on(connection);
  if (speaker != kNobody && speaker != id) {
    throw net::RpcError("ignored", "this connection belongs to server " + std::to_string(speaker));
  }
  if (is_superseded()) throw not_introduced();
  if (speaker == kNobody) {
    connection.at_end([this, &connection] {
      for (auto& [peer, heard] : heard_) {
        if (heard.connection == &connection) heard.connection = nullptr;
      }
    });
  }
  heard_[id] = {
      .number = connection.number(), .name = connection.name(), .connection = &connection};
  is_no_client(connection.name());
  connection.trust();
  connection.raise_limits(kPeerMessageBytesMax, kPeerCallsMax);
  connection.watch_progress([this, id, &connection] {
    if (speaker_on(connection) == id) handler_->transfer_progresses(id);
  });
  connection.report_progress();
  co_return std::move(*reply);
}

// Nobody becomes a member by saying so.
void RpcTransport::check_certificate(const net::RpcPeer& caller) {
  if (options_.encryption == nullptr || caller.proves_name(options_.member_name)) return;
  const std::string advice = std::string(kNoMembersCertificate) +
                             ": it must contain the DNS name " + std::string(options_.member_name);
  if (const std::uint64_t count = strangers_.count()) {
    log_warn("caller={} event=refused_stranger count={} reason=\"{}\"", caller.name(), count,
             advice);
  }
  throw net::RpcError("not_a_member", advice);
}

net::RpcError RpcTransport::not_a_member(ServerId id, bool is_new) {
  const std::string advice =
      "server " + std::to_string(id) +
      named(
          " is not a member of this cluster: add it (`coracle add`), or compare "
          "the members that both servers were started with, and their cluster "
          "ids (`coracle status`)");
  if (const std::uint64_t count = is_new ? newcomers_.count() : 0) {
    log_info(
        "peer={} event=met_new_server count={} note=\"it is no member until it joins by "
        "itself, or an operator adds it\"",
        id, count);
  }
  if (const std::uint64_t count = is_new ? 0 : strangers_.count()) {
    log_warn("peer={} event=refused_stranger count={} reason=\"{}\"", id, count, advice);
  }
  return {"not_a_member", advice};
}

// Returns the peer that has introduced itself on this connection, unless it has done so on a newer
// one; else kNobody.
ServerId RpcTransport::speaker_on(const net::RpcPeer& connection) const {
  for (const auto& [id, heard] : heard_) {
    if (heard.number == connection.number()) return id;
  }
  return kNobody;
}

net::RpcError RpcTransport::ignored(const RequestHeader& header) const {
  const std::string why = handler_->why_ignored(header);
  return {"ignored", why.empty() ? "the message cannot be true: see the receiver's log" : why};
}

template <class Request>
void RpcTransport::serve_method() {
  using ReplyMessage = typename Request::Reply;
  const auto members_only = [this](const net::RpcPeer& caller) {
    if (speaker_on(caller) == kNobody) throw not_introduced();
  };
  const auto answer = [this](net::RpcPeer& connection,
                             OnWire<Request> received) -> Task<OnWire<ReplyMessage>> {
    const Request& request = received.message;
    if (speaker_on(connection) != request.header.from) throw not_introduced();
    std::optional<AnyReply> reply = co_await handler_->answer_any(&request);
    if (!reply) throw ignored(request.header);
    co_return OnWire<ReplyMessage>{std::get<ReplyMessage>(*std::move(reply))};
  };
  handle<Request>(answer, members_only);
}

template <class Request, class Handler>
void RpcTransport::handle(Handler handler, net::RpcGuard guard) {
  server_.handle_reserved({.name = to_string(Request::kKind), .has_short_label = true},
                          std::move(handler), std::move(guard));
}

}  // namespace coracle::raft
